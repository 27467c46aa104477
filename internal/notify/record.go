package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
)

// A progress is what a leader knows about a notice beyond the catalog, because it isn't recorded yet or the feature level is too low.
// If it is lost, the next leader sends duplicates.
type progress struct {
	told  []string // as in catalog.Notice
	fixes *catalog.Fix
}

func (p progress) clone() progress { return progress{slices.Clone(p.told), p.fixes} }

func (p progress) addTo(n catalog.Notice) catalog.Notice {
	n.Told, n.Fixes = slices.Clone(n.Told), cmp.Or(n.Fixes, p.fixes)
	for _, target := range p.told {
		if !slices.Contains(n.Told, target) {
			n.Told = append(n.Told, target)
		}
	}
	return n
}

// record stores the progress of a notice, and retries until this succeeds or ctx has ended. m has the attempts, delay and error.
func (w *Worker) record(ctx context.Context, m Mark, p progress) {
	// The next leader sends a message again if this leader does not record its delivery.
	markCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(markFor, cancel) })()
	for delay := w.cfg.FirstDelay; ; delay = min(2*delay, w.cfg.MaxPause) {
		err := w.mark(markCtx, m, p)
		if err == nil || markCtx.Err() != nil || errors.Is(err, catalog.ErrNotFound) {
			return
		}
		w.Log.Warn("cannot record the outcome of a notification, will retry", "seq", m.Seq, "err", err)
		if !sleep.For(markCtx, delay) {
			return
		}
	}
}

// mark is the only place that decides whether a notice is done. It compares the deliveries with the current receivers.
func (w *Worker) mark(ctx context.Context, m Mark, p progress) error {
	n, err := w.Outbox.Notice(m.Seq)
	if err != nil || n.State != catalog.NoticePending {
		return err
	}
	j, err := w.plan(ctx, p.addTo(n))
	m.Told, m.Fixes, m.Attempts = j.notice.Told, j.notice.Fixes, max(m.Attempts, n.Attempts)
	givenUp := slices.ContainsFunc(m.Told, isGivenUp)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		m.State, m.Error = catalog.NoticeDropped, joinErrors([]string{err.Error()})
		w.Log.Error("giving up on a notification", "seq", n.Seq, "package", n.Package, "err", err)
	case err != nil:
		return err
	case len(j.owed()) > 0:
		m.State = catalog.NoticePending
	case givenUp:
		m.State = catalog.NoticeDropped
	default:
		m.State, m.Error = catalog.NoticeSent, ""
	}
	if givenUp {
		m.Error = cmp.Or(m.Error, n.Error)
	}
	if !w.Outbox.HasRules() { // earlier versions don't know the prefix
		for i, target := range m.Told {
			m.Told[i] = strings.TrimPrefix(target, catalog.GivenUp)
		}
	}
	return w.Outbox.Mark(ctx, m)
}

// isHandled reports whether a target got the message, or is not retried any more. told is as in catalog.Notice.
func isHandled(told []string, target string) bool {
	return slices.Contains(told, target) || slices.Contains(told, catalog.GivenUp+target)
}

func isGivenUp(target string) bool { return strings.HasPrefix(target, catalog.GivenUp) }

// joinErrors returns the value for Mark.Error. The texts must be sorted.
func joinErrors(texts []string) string {
	return render.Clip(strings.Join(slices.Compact(texts), "; "), maxErrorText)
}
