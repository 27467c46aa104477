package notify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// A queue is an index of the outbox that says what to send next. It never decides that a notice is done: update derives the tasks
// from the recorded deliveries, and so does the next leader.
type queue struct {
	*Worker
	entries  map[uint64]*entry // pending notices, by Seq
	series   map[seriesKey]*series
	channels map[channel]*channelState
	seen     uint64 // Seq of the newest notice that was read
}

// An entry is a pending notice.
type entry struct {
	seq       uint64
	tasks     []*task
	progress  progress
	problems  map[string]string // the last error of each target that doesn't have the message
	finished  []*attempt        // their results wait to be recorded
	recording bool
}

// load reads the notices that it hasn't seen yet.
func (q *queue) load(ctx context.Context) error {
	for {
		notices, err := q.Outbox.NoticesAfter(q.seen, batch)
		if err != nil || len(notices) == 0 {
			return err
		}
		for _, n := range notices {
			if err := q.update(ctx, n); err != nil {
				return err
			}
			q.seen = n.Seq
		}
	}
}

// update makes the queue agree with a notice. Tasks that are still owed keep their delays.
func (q *queue) update(ctx context.Context, n catalog.Notice) error {
	e := cmp.Or(q.entries[n.Seq], &entry{seq: n.Seq, problems: map[string]string{}})
	j, err := q.plan(ctx, e.progress.addTo(n))
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	for _, target := range j.reached() {
		for _, s := range q.seriesOf(j, target) {
			s.newest = max(s.newest, n.Seq)
		}
	}
	owed := j.owed()
	if n.State == catalog.NoticePending {
		isNewFix := e.progress.fixes == nil && n.Fixes == nil && j.outcome == catalog.OutcomeFixed
		if len(owed) == 0 || isNewFix {
			owed = append(owed, destination{channel: noChannel})
		}
		e.progress.fixes = j.notice.Fixes
	}
	q.setTasks(e, j, owed)
	q.entries[n.Seq] = e
	if len(e.tasks) == 0 {
		delete(q.entries, n.Seq)
	}
	return nil
}

// setTasks gives an entry one task for each destination. A running task stays until its result is recorded.
func (q *queue) setTasks(e *entry, j job, owed []destination) {
	var kept []*task
	for _, t := range e.tasks {
		switch {
		case t.running:
			kept = append(kept, t)
		case slices.Contains(owed, t.destination):
			t.attempts = min(t.attempts, j.notice.Attempts) // a retry starts the count again
			kept = append(kept, t)
		default:
			q.state(t.channel).tasks.remove(t)
			for _, s := range t.series {
				s.tasks.remove(t)
			}
		}
	}
	for _, to := range owed {
		if !slices.ContainsFunc(kept, func(t *task) bool { return t.destination == to }) {
			kept = append(kept, q.addTask(e, j, to))
		}
	}
	e.tasks = kept
}

func (q *queue) addTask(e *entry, j job, to destination) *task {
	n, now := j.notice, time.Now()
	t := &task{destination: to, entry: e, attempts: n.Attempts, queued: n.At}
	if n.At.After(now) { // by the clock of another node
		t.queued = now
	}
	if n.Error != "" || n.Attempts > 1 { // it may have held back its series since then
		t.rejectedSince = t.queued
	}
	if n.Attempts <= 1 && q.entries[n.Seq] == nil { // wait for a rate limit, but repeat a rejection to learn whom it concerns
		t.notBefore = now.Add(time.Duration(n.Next-q.Outbox.ClusterTime()) * time.Millisecond)
	}
	if to.channel != noChannel {
		t.series = q.seriesOf(j, to.target)
	}
	q.state(t.channel).tasks.add(t)
	for _, s := range t.series {
		s.tasks.add(t)
	}
	return t
}

func (q *queue) seriesOf(j job, target string) (all []*series) {
	for _, key := range j.seriesKeys(target) {
		if q.series[key] == nil {
			q.series[key] = &series{}
		}
		all = append(all, q.series[key])
	}
	return all
}

func (q *queue) state(c channel) *channelState {
	if q.channels[c] == nil {
		q.channels[c] = newChannelState(c, q.cfg.Patience)
	}
	return q.channels[c]
}

// prune forgets the series and repositories that no pending notice needs. Labels can name any number of them.
func (q *queue) prune() {
	oldest := uint64(math.MaxUint64)
	for seq := range q.entries {
		oldest = min(oldest, seq)
	}
	maps.DeleteFunc(q.series, func(_ seriesKey, s *series) bool { return len(s.tasks) == 0 && s.newest < oldest })
	maps.DeleteFunc(q.channels, func(c channel, s *channelState) bool { return c.repo != "" && s.works && len(s.tasks) == 0 })
}
