package notify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
)

// withFixes adds what the leader has found out about the failure that a notice fixes, until a mark stores that in the catalog.
func withFixes(n catalog.Notice, fixes *catalog.Fix) catalog.Notice {
	n.Fixes = cmp.Or(n.Fixes, fixes)
	return n
}

// A recorder lets the attempts of one notice take turns, because each mark replaces the one before. It passes on each channel's last error.
type recorder chan map[channel]string

func newRecorder() recorder {
	r := make(recorder, 1)
	r <- map[channel]string{}
	return r
}

// record stores the result of an attempt, and retries until this succeeds or the term has ended.
func (w *Worker) record(ctx context.Context, a *attempt, r recorder) {
	if a.err != nil && ctx.Err() != nil { // the receiver has not caused the error
		return
	}
	// The next leader sends a message again if this leader does not record its delivery.
	markCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(markFor, cancel) })()
	problems := <-r
	defer func() { r <- problems }()
	if problems[a.channel] = a.problem(); problems[a.channel] == "" {
		delete(problems, a.channel)
	}
	for delay := w.cfg.FirstDelay; ; delay = min(2*delay, w.cfg.MaxPause) {
		err := w.mark(markCtx, a, strings.Join(slices.Sorted(maps.Values(problems)), "; "))
		if err == nil || markCtx.Err() != nil {
			return
		}
		w.Log.Warn("cannot record the outcome of a notification, will retry", "seq", a.seq, "err", err)
		sleep.For(markCtx, delay)
	}
}

// mark is the only place that decides whether a notice is done. It compares the deliveries with the current receivers.
func (w *Worker) mark(ctx context.Context, a *attempt, problems string) error {
	n, err := w.Outbox.Notice(a.seq)
	if err != nil || n.State != catalog.NoticePending {
		return err
	}
	n = withFixes(n, a.fixes)
	n.Told = slices.Compact(slices.Sorted(slices.Values(append(n.Told, a.handled()...))))
	m := Mark{Seq: n.Seq, State: catalog.NoticePending, Attempts: n.Attempts, Error: problems, Told: n.Told, Fixes: n.Fixes}
	if a.expired == nil && len(a.handled())+len(a.later) > 0 {
		m.Attempts = max(n.Attempts, a.earlier+1)
	}
	j, err := w.plan(ctx, n)
	switch owed := j.owed(); {
	case errors.Is(err, catalog.ErrNotFound):
		m.State, m.Error = catalog.NoticeDropped, errmsg.Line(err)
		if err := w.Alarm(ctx, AlarmNotifyRefused, "a notification cannot be sent: "+m.Error); err != nil {
			return err
		}
		w.Log.Error("giving up on a notification", "seq", n.Seq, "package", n.Package, "err", err)
	case err != nil:
		return err
	case len(owed) == 1 && owed[0].channel == a.channel: // the next leader has to wait for a rate limit, too
		m.Delay = answerOf(a.err).wait
	case len(owed) > 0:
	case slices.ContainsFunc(n.Told, isGivenUp):
		m.State, m.Error = catalog.NoticeDropped, cmp.Or(problems, n.Error)
	default:
		m.State, m.Error = catalog.NoticeSent, ""
	}
	m.Error = render.Clip(m.Error, maxErrorText)
	return w.Outbox.Mark(ctx, m)
}

// isHandled reports whether a target got the message, or is not retried any more. told is as in catalog.Notice.
func isHandled(told []string, target string) bool {
	return slices.Contains(told, target) || slices.Contains(told, catalog.GivenUp+target)
}

func isGivenUp(target string) bool { return strings.HasPrefix(target, catalog.GivenUp) }
