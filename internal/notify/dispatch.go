package notify

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
)

// maxPages bounds the batches of notices that one poll reads.
const maxPages = 100

// A dispatcher decides when to send each notice on each channel, for one term of a leader. Only Run uses it.
type dispatcher struct {
	*Worker
	channels map[channel]*channelState
	rounds   map[uint64]*round                // notices that are being sent, by Seq
	waits    map[uint64]map[channel]time.Time // the channels that a notice still needs, and the earliest time for each
	told     map[uint64][]string              // Mark.Told by Seq; the outbox has it too, from feature level 6 on

	settings catalog.Settings // waits depends on them
	retries  uint64           // Outbox.Retries; waits depends on it, too

	ends chan completion
}

// A round sends one notice on all channels that it needs. If one channel is slow, other channels may join the
// round later. The outcome is recorded when all of them have finished.
type round struct {
	job          job // todo has the finished deliveries, in the order of results
	results      []result
	started      []channel
	running      int
	notification func() (*Notification, error)
}

// recording reports whether all deliveries have finished, so that no other can join the round.
func (r *round) recording() bool { return r.running == 0 }

// A completion reports that one delivery has finished, or that the outcome of a round was recorded.
type completion struct {
	seq    uint64
	part   delivery
	result *result     // nil if the outcome of the round was recorded
	last   *completion // last delivery of a recorded round; its channel stays busy until then

	told  []string // Mark.Told
	waits map[channel]time.Time
}

func newDispatcher(w *Worker) *dispatcher {
	return &dispatcher{
		Worker: w, channels: map[channel]*channelState{}, rounds: map[uint64]*round{}, waits: map[uint64]map[channel]time.Time{}, told: map[uint64][]string{},
		settings: w.Outbox.Settings(), retries: w.Outbox.Retries(), ends: make(chan completion),
	}
}

// stop waits until all running deliveries have finished and are recorded.
func (d *dispatcher) stop(ctx context.Context) {
	for len(d.rounds) > 0 {
		d.complete(ctx, <-d.ends)
	}
}

// poll reads the outbox, and starts the deliveries that are possible now.
func (d *dispatcher) poll(ctx context.Context) error {
	if s, r := d.Outbox.Settings(), d.Outbox.Retries(); r != d.retries || !reflect.DeepEqual(s, d.settings) {
		retried := r != d.retries
		d.settings, d.retries = s, r
		clear(d.waits)
		for _, t := range d.channels {
			t.again = time.Time{}
			if retried {
				t.hold = time.Time{}
			}
		}
	}
	if len(d.rounds) == 0 { // labels can name any number of repositories
		maps.DeleteFunc(d.channels, func(c channel, t *channelState) bool { return c.repo != "" && t.works })
	}
	order := sync.OnceValues(func() (alarmOrder, error) { return d.readAlarmOrder(ctx) })
	for range maxPages {
		notices, err := d.Outbox.Pending(ctx, batch, d.skip)
		if err != nil {
			return err
		}
		if err := d.start(ctx, notices, order); err != nil {
			return err
		}
		if len(notices) < batch {
			break
		}
	}
	return nil
}

// skip reports whether no delivery of a notice can start now.
func (d *dispatcher) skip(seq uint64) bool {
	r := d.rounds[seq]
	if r != nil && r.recording() {
		return true
	}
	waits, known := d.waits[seq]
	if !known {
		return r != nil
	}
	now := time.Now()
	for channel, after := range waits {
		if !now.Before(after) && d.ready(channel, now) {
			return false
		}
	}
	return true
}

func (d *dispatcher) state(c channel) *channelState {
	t := d.channels[c]
	if t == nil {
		t = newChannelState(c, d.cfg.Patience)
		d.channels[c] = t
	}
	return t
}

// ready reports whether next would return a notice.
func (d *dispatcher) ready(c channel, now time.Time) bool {
	return d.state(c).ready(now) && (c.token == "" || d.state(c.shared()).ready(now))
}

// next returns the notices to send on a channel now. due has the notices that are due, sorted by Seq.
func (d *dispatcher) next(c channel, due []uint64) []uint64 {
	switch {
	case c.token == "":
		return d.state(c).next(due)
	case !d.ready(c, time.Now()):
		return nil
	}
	return d.state(c.shared()).next(d.state(c).next(due)) // a repository returns one notice, which the token accepts
}

// start finds the targets of notices, and starts the deliveries for which their channels have room.
func (d *dispatcher) start(ctx context.Context, notices []catalog.Notice, order func() (alarmOrder, error)) error {
	jobs, queues, now := []job{}, map[channel][]uint64{}, time.Now()
	for _, n := range notices {
		if told := d.told[n.Seq]; len(told) > 0 {
			n.Told = told
		}
		j, err := d.plan(ctx, n)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		if err != nil || len(j.todo) == 0 {
			j.todo, j.err = []delivery{{channel: noChannel}}, err
		}
		if r := d.rounds[n.Seq]; r != nil {
			j.todo = slices.DeleteFunc(j.todo, func(part delivery) bool { return part.channel == noChannel || slices.Contains(r.started, part.channel) })
		}
		if isAboutAlarms(n) {
			first, err := order()
			if err != nil {
				return err
			}
			d.postponeOutOfOrder(j, first)
		}
		jobs = append(jobs, j)
		for _, part := range j.todo {
			if !now.Before(d.waits[n.Seq][part.channel]) {
				queues[part.channel] = append(queues[part.channel], n.Seq)
			}
		}
	}
	for channel, queue := range queues {
		queues[channel] = d.next(channel, queue)
	}
	for _, j := range jobs {
		seq, rest := j.notice.Seq, map[channel]time.Time{}
		for _, part := range j.todo {
			if slices.Contains(queues[part.channel], seq) {
				d.startDelivery(ctx, j, part)
			} else {
				rest[part.channel] = d.waits[seq][part.channel]
			}
		}
		d.waits[seq] = rest
	}
	return nil
}

// startDelivery starts a delivery in the round of its notice.
func (d *dispatcher) startDelivery(ctx context.Context, j job, part delivery) {
	r := d.rounds[j.notice.Seq]
	if r == nil {
		r = &round{job: j, notification: sync.OnceValues(func() (*Notification, error) { return d.notification(ctx, j) })}
		r.job.todo = nil
		d.rounds[j.notice.Seq] = r
	}
	r.started = append(r.started, part.channel)
	r.running++
	t := d.state(part.channel)
	part.inOrder = j.notice.Seq > t.newest && j.notice.Error == ""
	t.newest = max(t.newest, j.notice.Seq)
	go func() {
		result := d.deliver(ctx, j, part, r.notification)
		d.ends <- completion{seq: j.notice.Seq, part: part, result: &result}
	}()
}

// complete handles a completion. It returns how long its channel pauses after an error.
func (d *dispatcher) complete(ctx context.Context, e completion) (pause time.Duration) {
	if e.result != nil {
		d.obey(e.seq, e.part.channel, e.result.err)
		r := d.rounds[e.seq]
		r.job.todo, r.results = append(r.job.todo, e.part), append(r.results, *e.result)
		if r.running--; r.running > 0 {
			return d.state(e.part.channel).finished(e.seq, e.result.err, d.pause)
		}
		rest := d.waits[e.seq]
		go func() {
			recorded := d.record(ctx, r.job, r.results, rest)
			recorded.last = &e
			d.ends <- recorded
		}()
		return 0
	}
	delete(d.rounds, e.seq)
	delete(d.waits, e.seq)
	delete(d.told, e.seq)
	if len(e.told) > 0 {
		d.told[e.seq] = e.told
	}
	if len(e.waits) > 0 {
		d.waits[e.seq] = e.waits
	}
	return d.state(e.last.part.channel).finished(e.seq, e.last.result.err, d.pause)
}

// obey applies the answer of a server to a channel and to its token. This cannot wait until the round is recorded,
// because other requests start meanwhile.
func (d *dispatcher) obey(seq uint64, c channel, err error) {
	d.state(c).obey(err)
	if c.token == "" {
		return
	}
	if !isAboutToken(err) {
		err = nil
	}
	token := d.state(c.shared())
	token.obey(err)
	token.finished(seq, err, d.pause)
}
