package notify

import (
	"cmp"
	"context"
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

	busy    map[series]bool // those of running tasks
	running int             // attempts
	ended   chan *attempt
}

func newDispatcher(w *Worker) *dispatcher {
	q := queue{Worker: w, entries: map[uint64]*entry{}, channels: map[channel]*channelState{}, newest: map[series]uint64{}}
	return &dispatcher{queue: q, busy: map[series]bool{}, ended: make(chan *attempt)}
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
			tasks := state.next(readyTasks(state.tasks, d.busy, now))
			if len(tasks) == 0 {
				break
			}
			d.start(ctx, tasks, now)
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

// start sends one notice on one channel, to those receivers who need the same text as the first.
func (d *dispatcher) start(ctx context.Context, tasks []*task, now time.Time) {
	first := tasks[0]
	e, state := d.entries[first.seq], d.state(first.channel)
	a := &attempt{seq: first.seq, channel: first.channel, progress: e.progress, earlier: first.attempts, channelWorked: state.works}
	a.overtaken = d.overtaken(first)
	a.followed = first.channel.repo != "" && slices.ContainsFunc(state.tasks, func(t *task) bool { return t.seq > a.seq && t.series[0] == first.series[0] })
	for _, t := range tasks {
		if slices.Equal(d.overtaken(t), a.overtaken) {
			a.targets, a.earlier, t.running = append(a.targets, t.target), min(a.earlier, t.attempts), true
			for _, s := range t.series {
				d.busy[s] = true
			}
		}
	}
	state.begin(a.seq, now)
	if a.channel.token != "" {
		d.state(a.channel.shared()).begin(a.seq, now)
	}
	d.running++
	go func() {
		a.result = d.deliver(ctx, a)
		d.record(ctx, a, e.recorder)
		d.ended <- a
	}()
}

// overtaken reports for each series of a task whether the receiver already has a later message.
func (d *dispatcher) overtaken(t *task) (each []bool) {
	for _, s := range t.series {
		each = append(each, d.newest[s] > t.seq)
	}
	return each
}

// finish applies the recorded result of an attempt to its channel and its tasks.
func (d *dispatcher) finish(ctx context.Context, a *attempt) {
	e := d.entries[a.seq]
	if pause := d.state(a.channel).finished(a.seq, a.err, d.pause); pause > 0 && ctx.Err() == nil {
		d.Log.Warn(a.channel.target+" not sent, will retry", "seq", a.seq, "delay", pause.Round(time.Millisecond), "err", a.err)
	}
	if a.channel.token != "" {
		d.state(a.channel.shared()).finished(a.seq, sharedError(a.err), d.pause)
	}
	now, jitter := time.Now(), d.Jitter() // the same for all targets, so that one mail retries them
	for _, target := range a.targets {
		d.reschedule(e.tasks[destination{a.channel, target}], a, now, jitter)
	}
	if !d.Outbox.HasRules() {
		e.progress.told = slices.Concat(e.progress.told, a.handled())
	}
	if n, err := d.Outbox.Notice(a.seq); err != nil || d.update(ctx, n) != nil {
		d.seen = 0 // poll reads it again, and reports the error
	}
}

// reschedule doesn't count an outage as an attempt. But a receiver that is down for only one message, again and again, rejects it.
func (d *dispatcher) reschedule(t *task, a *attempt, now time.Time, jitter float64) {
	const suspicious = 3
	outageEnd := d.state(t.channel).outageEnd
	t.running = false
	for _, s := range t.series {
		delete(d.busy, s)
	}
	if refusal := refusalOf(a.later, t.target); refusal != nil {
		t.reject(now, d.backoff(t.attempts, d.cfg.MaxDelay, jitter), outageEnd)
		t.attempts++
		d.Log.Warn("notification rejected, will retry", "seq", t.seq, "attempt", t.attempts, "delay", t.notBefore.Sub(now), "err", list(refusal))
	} else if a.channelWorked && a.mayConcernMessage() {
		if t.failures++; t.failures >= suspicious {
			t.reject(now, d.backoff(t.failures, d.cfg.MaxPause, jitter), outageEnd)
		}
	}
}
