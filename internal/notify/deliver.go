package notify

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
)

// A result is the outcome of one delivery.
type result struct {
	told  []string  // targets that got the notification
	later []Refusal // retry after a delay
	lost  []Refusal // do not retry
	err   error     // wraps ErrDown if the channel accepts nothing now
}

// record stores the outcome of a round. rest has the channels on which the notice has not been sent yet.
func (w *Worker) record(ctx context.Context, j job, results []result, rest map[channel]time.Time) completion {
	broken := !slices.ContainsFunc(results, func(r result) bool { return r.err == nil })
	if broken && ctx.Err() != nil {
		return completion{seq: j.notice.Seq, told: j.notice.Told} // the term of the leader has ended, and the receivers have not caused the errors
	}
	m, waits := w.outcomeOfRound(j, results, rest)
	// The next leader sends a notification again if this leader does not record its delivery.
	markCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(markFor, cancel) })()
	w.mark(markCtx, m)
	if m.State != catalog.NoticePending {
		return completion{seq: m.Seq}
	}
	return completion{seq: m.Seq, told: m.Told, waits: waits}
}

func (w *Worker) deliver(ctx context.Context, j job, part delivery, notification func() (*Notification, error)) result {
	var r result
	switch part.channel {
	case noChannel:
		return result{}
	case channelMail:
		r = w.sendMail(ctx, j, part.to, notification)
		w.raiseLoginAlarm(ctx, r.err)
	default:
		r = w.sendRequest(ctx, j, part, notification)
	}
	if r.err != nil || len(r.lost) == 0 {
		return r
	}
	if err := w.raiseAlarm(ctx, part, r.lost); err != nil {
		w.Log.Warn("cannot raise the notification alarm, will retry", "seq", j.notice.Seq, "err", err)
		r.later, r.lost = append(r.later, r.lost...), nil
	}
	return r
}

// raiseAlarm raises an alarm about targets that will not be retried, unless operators can do nothing about
// them.
func (w *Worker) raiseAlarm(ctx context.Context, part delivery, lost []Refusal) error {
	if part.channel != channelMail {
		return w.Alarm(ctx, AlarmNotifyRefused, list(lost))
	}
	lost = slices.DeleteFunc(slices.Clone(lost), func(r Refusal) bool { return !slices.Contains(part.to, recipient{r.To, true}) })
	if len(lost) == 0 {
		return nil
	}
	return w.Alarm(ctx, AlarmMailRefused, "the mail relay rejected "+list(lost))
}

// outcomeOfRound returns the new state of a notice, and the channels on which it still has to be sent. The times say
// when they may be tried again.
func (w *Worker) outcomeOfRound(j job, results []result, rest map[channel]time.Time) (Mark, map[channel]time.Time) {
	n := j.notice
	m := Mark{Seq: n.Seq, State: catalog.NoticeSent, Attempts: n.Attempts, Told: slices.Clone(n.Told)}
	delay, waits := w.backoff(n.Attempts, w.cfg.MaxDelay), map[channel]time.Time{}
	var errs, lost []string
	var requested time.Duration
	counted, repeated := false, false
	for i, r := range results {
		m.Told = append(m.Told, r.told...)
		if r.err != nil { // the notice did not cause the error, so it can be sent when the channel works again
			waits[j.todo[i].channel], errs = time.Time{}, append(errs, r.err.Error())
			requested = answerOf(r.err).wait
			continue
		}
		counted = counted || j.todo[i].channel != noChannel
		if len(r.later) > 0 {
			repeated, errs = true, append(errs, list(r.later))
			waits[j.todo[i].channel] = time.Now().Add(delay)
		}
		for _, l := range r.lost {
			lost = append(lost, list([]Refusal{l}))
			m.Told = append(m.Told, w.givenUp(l.To))
			w.Log.Error("giving up on a notification, see symkeep notify queue", "seq", n.Seq, "package", n.Package, "to", l.To, "attempt", n.Attempts+1, "err", l.Err)
		}
	}
	if counted {
		m.Attempts++
	}
	for channel, after := range rest {
		waits[channel] = after
	}
	m.Error = render.Clip(strings.Join(append(errs, lost...), "; "), maxErrorText)
	switch {
	case len(waits) > 0:
		m.State = catalog.NoticePending
		if repeated && len(waits) == 1 { // no other channel needs an earlier time
			m.Delay, waits = delay, nil
		}
		if requested > 0 && len(waits) == 1 { // the next leader has to wait, too
			m.Delay = requested
		}
		if repeated {
			w.Log.Warn("notification rejected, will retry", "seq", n.Seq, "package", n.Package, "attempt", m.Attempts, "delay", delay, "err", m.Error)
		}
	case j.err != nil:
		m.State, m.Error = catalog.NoticeDropped, render.Clip(j.err.Error(), maxErrorText)
		w.Log.Error("giving up on a notification", "seq", n.Seq, "package", n.Package, "err", j.err)
	case len(lost) > 0 || slices.ContainsFunc(m.Told, func(t string) bool { return strings.HasPrefix(t, catalog.GivenUp) }):
		m.State = catalog.NoticeDropped
	default:
		m.Told = nil
	}
	return m, waits
}

// givenUp returns the entry in Notice.Told for a target that is not retried. Earlier versions only support
// entries without a prefix.
func (w *Worker) givenUp(target string) string {
	if w.Outbox.HasRules() {
		return catalog.GivenUp + target
	}
	return target
}

// mark stores an outcome, and retries until this succeeds or ctx ends. Meanwhile the notice is not sent
// again.
func (w *Worker) mark(ctx context.Context, m Mark) {
	for delay := w.cfg.FirstDelay; ; delay = min(2*delay, w.cfg.MaxPause) {
		err := w.Outbox.Mark(ctx, m)
		if err == nil || ctx.Err() != nil || errors.Is(err, catalog.ErrNotFound) {
			return
		}
		w.Log.Warn("cannot record the outcome of a notification, will retry", "seq", m.Seq, "err", err)
		if !sleep.For(ctx, delay) {
			return
		}
	}
}

func (w *Worker) notification(ctx context.Context, j job) (*Notification, error) {
	j.pkg.Platforms, _ = w.Outbox.Platforms(ctx, j.pkg) // the message is useful without them
	s, err := NewNotification(j.pkg, w.files(ctx, j.pkg.ID), w.cluster(ctx), j.notice, j.outcome)
	if err == nil && (j.outcome == catalog.OutcomeFailed || j.outcome == catalog.OutcomeStuck) {
		s.NeedsAction, err = w.Outbox.FailureNeedsAction(ctx, j.pkg)
	}
	return s, err
}

func (w *Worker) cluster(ctx context.Context) Cluster {
	return Cluster{w.cfg.Cluster, w.Outbox.URL(ctx)}
}

// files returns all files of a package. It reads them page by page.
func (w *Worker) files(ctx context.Context, id catalog.PackageID) iter.Seq2[catalog.File, error] {
	return func(yield func(catalog.File, error) bool) {
		for first := 0; ; {
			page, err := w.Outbox.Files(ctx, id, first, filesPage)
			if err != nil {
				yield(catalog.File{}, fmt.Errorf("package %s: files from %d: %w", id, first, err))
				return
			}
			for _, f := range page {
				if f.No < first { // otherwise the loop would never end
					yield(catalog.File{}, fmt.Errorf("package %s: file %d again, expected %d or later", id, f.No, first))
					return
				}
				if !yield(f, nil) {
					return
				}
				first = f.No + 1
			}
			if len(page) == 0 {
				return
			}
		}
	}
}
