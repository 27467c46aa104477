package notify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// A dispatcher runs the tasks of a queue, for one term of a leader. Only Run's goroutine uses it.
type dispatcher struct {
	queue
	settings catalog.Settings // those about notifications, as the queue has read them
	retries  uint64           // Outbox.Retries, likewise

	running int         // goroutines
	ended   chan func() // each of them sends what is left to do on Run's goroutine
}

func newDispatcher(w *Worker) *dispatcher {
	q := queue{Worker: w, entries: map[uint64]*entry{}, series: map[seriesKey]*series{}, channels: map[channel]*channelState{}}
	return &dispatcher{queue: q, ended: make(chan func())}
}

// background runs work in a goroutine, and then passes done to Run.
func (d *dispatcher) background(work, done func()) {
	d.running++
	go func() {
		work()
		d.ended <- func() {
			d.running--
			done()
		}
	}()
}

// poll reads the outbox, and starts the attempts that are possible now.
func (d *dispatcher) poll(ctx context.Context) error {
	d.followChanges()
	if err := cmp.Or(d.load(ctx), ctx.Err()); err != nil {
		return err
	}
	now := time.Now()
	for c, state := range d.channels {
		for state.hasRoom(now) && (c.token == "" || d.state(c.shared()).hasRoom(now)) {
			t := state.next(now)
			if t == nil {
				break
			}
			d.start(ctx, t, now)
		}
	}
	return nil
}

// followChanges reads all notices again and makes them due, if an operator has changed the receivers or asked for a retry.
func (d *dispatcher) followChanges() {
	all, retries := d.Outbox.Settings(), d.Outbox.Retries()
	settings := catalog.Settings{MailFrom: all.MailFrom, MailTo: all.MailTo, NotifyRules: all.NotifyRules}
	if retries == d.retries && reflect.DeepEqual(settings, d.settings) {
		return
	}
	for _, state := range d.channels {
		state.again = time.Time{}
		if retries != d.retries {
			state.hold = time.Time{}
		}
		for _, t := range state.tasks {
			t.notBefore = time.Time{}
		}
	}
	d.settings, d.retries, d.seen = settings, retries, 0
}

// start sends a message. An email also goes to the other recipients who are ready for the same text.
func (d *dispatcher) start(ctx context.Context, first *task, now time.Time) {
	e, state := first.entry, d.state(first.channel)
	a := &attempt{
		seq: e.seq, channel: first.channel, progress: e.progress.clone(), earlier: first.attempts,
		overtaken: first.overtaken(), followed: first.isFollowed(), channelWorked: state.works,
	}
	for _, t := range e.tasks {
		if t.channel == a.channel && t.isReady(now) && slices.Equal(t.overtaken(), a.overtaken) {
			t.start()
			a.tasks, a.targets, a.earlier = append(a.tasks, t), append(a.targets, t.target), min(a.earlier, t.attempts)
		}
	}
	state.begin(a.seq, now)
	state.unrecorded++
	if a.channel.token != "" {
		d.state(a.channel.shared()).begin(a.seq, now)
	}
	var r result
	d.background(func() { r = d.deliver(ctx, a) }, func() { d.finish(ctx, e, a, r) })
}

// finish applies the result of an attempt to its channel and its tasks, and has it recorded.
func (d *dispatcher) finish(ctx context.Context, e *entry, a *attempt, r result) {
	if r.err != nil && ctx.Err() != nil { // the term has ended, and the receiver has not caused the error
		return
	}
	now := time.Now()
	if pause := d.state(a.channel).finished(a.seq, r.err, d.pause); pause > 0 {
		d.Log.Warn(a.channel.target+" not sent, will retry", "seq", a.seq, "delay", pause.Round(time.Millisecond), "err", r.err)
	}
	if a.channel.token != "" {
		d.state(a.channel.shared()).finished(a.seq, sharedError(r.err), d.pause)
	}
	for _, t := range a.tasks {
		if r.err != nil {
			d.noteOutage(t, a, r.err, now)
		} else {
			d.noteAnswer(t, r, now)
		}
	}
	e.finished = append(e.finished, a)
	d.startRecording(ctx, e, now)
}

// noteOutage doesn't count the attempt. But if a receiver that works is down for the same message again and again, it rejects it.
func (d *dispatcher) noteOutage(t *task, a *attempt, err error, now time.Time) {
	const suspicious = 3
	t.entry.problems[t.target] = err.Error()
	t.notBefore = now.Add(answerOf(err).wait)
	if !a.channelWorked || answerOf(err).limited || now.Before(t.notBefore) || errors.Is(err, errCatalog) {
		return
	}
	if t.failures++; t.failures >= suspicious {
		t.reject(now, d.backoff(t.failures, d.cfg.MaxPause))
	}
}

func (d *dispatcher) noteAnswer(t *task, r result, now time.Time) {
	e := t.entry
	later, lost := refusalOf(r.later, t.target), refusalOf(r.lost, t.target)
	switch {
	case later != nil:
		e.problems[t.target] = list(later)
		t.reject(now, d.backoff(t.attempts, d.cfg.MaxDelay))
		d.Log.Warn("notification rejected, will retry", "seq", e.seq, "attempt", t.attempts+1, "delay", t.notBefore.Sub(now), "err", list(later))
	case lost != nil:
		e.problems[t.target] = list(lost)
		e.progress.told = append(e.progress.told, catalog.GivenUp+t.target)
	case slices.Contains(r.told, t.target):
		delete(e.problems, t.target)
		e.progress.told = append(e.progress.told, t.target)
		t.accept()
	default: // there was nothing to send
		return
	}
	t.attempts++
}

// startRecording stores the results of an entry. Each mark replaces the one before, so a notice has one at a time.
func (d *dispatcher) startRecording(ctx context.Context, e *entry, now time.Time) {
	if e.recording || len(e.finished) == 0 {
		return
	}
	attempts, p := e.finished, e.progress.clone()
	e.recording, e.finished = true, nil
	m := Mark{Seq: e.seq, Error: joinErrors(slices.Sorted(maps.Values(e.problems)))}
	var delays []time.Duration
	for _, t := range e.tasks {
		m.Attempts = max(m.Attempts, t.attempts)
		if t.channel != noChannel && !isHandled(p.told, t.target) {
			delays = append(delays, max(0, t.notBefore.Sub(now)))
		}
	}
	if len(delays) > 0 {
		m.Delay = slices.Min(delays)
	}
	storesTold := d.Outbox.HasRules()
	d.background(func() { d.record(ctx, m, p) }, func() {
		e.recording = false
		if storesTold && ctx.Err() == nil { // from now on only the catalog counts, where a retry may change it
			e.progress.told = e.progress.told[len(p.told):]
		}
		d.recorded(ctx, e, attempts)
	})
}

// recorded lets the series of some attempts continue.
func (d *dispatcher) recorded(ctx context.Context, e *entry, attempts []*attempt) {
	for _, a := range attempts {
		d.state(a.channel).unrecorded--
		for _, t := range a.tasks {
			t.release()
		}
	}
	n, err := d.Outbox.Notice(e.seq)
	if errors.Is(err, catalog.ErrNotFound) {
		n, err = catalog.Notice{Seq: e.seq, State: catalog.NoticeDropped}, nil
	}
	if err == nil {
		err = d.update(ctx, n)
	}
	if err != nil {
		d.seen = 0 // poll reads it again, and reports the error
	}
	d.startRecording(ctx, e, time.Now())
}
