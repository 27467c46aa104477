package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// An attempt sends one notice on one channel.
type attempt struct {
	seq     uint64
	channel channel
	targets []string
	fixes   *catalog.Fix // see withFixes

	began     time.Time
	locks     []series
	earlier   int    // number of attempts before this one
	overtaken []bool // for each series, whether the targets have a later message
	followed  bool   // a later message about the same commit status is waiting
	isTrial   bool   // earlier messages of the series are pending
	expired   error  // if set, the attempt only gives up the message, with this error

	result
}

// A result is the outcome of an attempt.
type result struct {
	told  []string  // targets that got the message, or for which it was skipped
	later []Refusal // retry after a delay
	lost  []Refusal // do not retry
	err   error     // wraps ErrDown if the channel seems to accept nothing now

	tried    bool     // false if there was nothing to send
	personal []string // the authors and pushers in later whose own mailboxes were rejected, which no operator can fix
}

// handled returns the new entries for catalog.Notice.Told.
func (r result) handled() []string {
	told := slices.Clone(r.told)
	for _, l := range r.lost {
		told = append(told, catalog.GivenUp+l.To)
	}
	return told
}

func (r result) problem() string {
	if r.err != nil {
		return errmsg.Line(r.err)
	}
	return list(slices.Concat(r.later, r.lost))
}

// failureOf returns the error after which a target is retried, or nil.
func (r result) failureOf(target string) error {
	if refusal := refusalOf(r.later, target); refusal != nil {
		return refusal[0].Err
	}
	return r.err
}

// errCatalog is the cause of attempts that have not reached the receiver.
var errCatalog = fmt.Errorf("%w: cannot read the catalog", errUnreachable)

func (w *Worker) deliver(ctx context.Context, a *attempt) result {
	if a.channel == noChannel {
		return result{}
	}
	j, part, err := w.prepare(ctx, a)
	var r result
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return result{}
	case err != nil:
		return result{err: fmt.Errorf("%w: %w", errCatalog, err)}
	case len(part.targets) == 0:
		return result{}
	case j.outdated && (isAboutAlarms(j.notice) || part.rule.SetsStatus()):
		w.Log.Info("notification skipped, because a later one was sent", "seq", a.seq, "to", a.channel.target)
		return result{told: part.targets}
	case a.expired != nil:
		for _, target := range part.targets {
			r.lost = append(r.lost, Refusal{target, a.expired})
		}
	case a.channel == channelMail:
		r = w.sendMail(ctx, j, part)
	default:
		r = w.sendRequest(ctx, j, part)
	}
	if len(r.lost) == 0 {
		return r
	}
	if err := w.raiseAlarm(ctx, a, part, r.lost); err != nil {
		w.Log.Warn("cannot raise the notification alarm, will retry", "seq", a.seq, "err", err)
		r.later, r.lost = append(r.later, r.lost...), nil
	}
	for _, l := range r.lost {
		w.Log.Error("giving up on a notification, see symkeep notify queue", "seq", a.seq, "package", j.notice.Package, "to", l.To, "attempt", a.earlier+1, "err", l.Err)
	}
	return r
}

// prepare returns what an attempt still has to send. It first catches up, because a leader that was suspended may not know yet
// that another one has sent this message and later ones.
func (w *Worker) prepare(ctx context.Context, a *attempt) (job, delivery, error) {
	if err := w.Outbox.CatchUp(ctx); err != nil {
		return job{}, delivery{}, err
	}
	n, err := w.Outbox.Notice(a.seq)
	if err != nil || n.State != catalog.NoticePending {
		return job{}, delivery{}, err
	}
	n.Attempts = a.earlier
	j, err := w.plan(ctx, withFixes(n, a.fixes))
	at := slices.IndexFunc(j.deliveries, func(part delivery) bool { return part.channel == a.channel })
	if err != nil || at < 0 {
		return job{}, delivery{}, err
	}
	part := j.deliveries[at]
	part.targets = slices.DeleteFunc(part.targets, func(target string) bool {
		return isHandled(j.notice.Told, target) || !slices.Contains(a.targets, target)
	})
	j.outdated, j.followed = !slices.Contains(a.overtaken, false), a.followed
	j.notice.Cleared = nil
	for i, alarm := range n.Cleared {
		if !a.overtaken[i] {
			j.notice.Cleared = append(j.notice.Cleared, alarm)
		}
	}
	return j, part, nil
}

// raiseAlarm raises an alarm about targets that will not be retried. It omits authors and pushers whose addresses don't exist, because
// operators can do nothing about them.
func (w *Worker) raiseAlarm(ctx context.Context, a *attempt, part delivery, lost []Refusal) error {
	if part.channel != channelMail {
		return w.Alarm(ctx, AlarmNotifyRefused, list(lost))
	}
	var named []Refusal
	for _, r := range lost {
		if a.expired != nil || slices.Contains(part.to, recipient{r.To, true}) {
			named = append(named, Refusal{receiverName(w.Outbox.Settings(), destination{channelMail, r.To}), r.Err})
		}
	}
	if len(named) == 0 {
		return nil
	}
	return w.Alarm(ctx, AlarmMailRefused, "an email was not sent to "+list(named))
}

// refusalOf returns the element of a list that is about a target, or nil.
func refusalOf(refused []Refusal, target string) []Refusal {
	if at := slices.IndexFunc(refused, func(r Refusal) bool { return r.To == target }); at >= 0 {
		return refused[at : at+1]
	}
	return nil
}
