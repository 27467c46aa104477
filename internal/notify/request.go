package notify

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"symkeep/internal/catalog"
)

// sendRequest sends a notice to a webhook, GitHub or GitLab.
func (w *Worker) sendRequest(ctx context.Context, j job, part delivery) result {
	target := part.channel.target
	log := w.Log.With("seq", j.notice.Seq, "package", j.notice.Package, "to", target)
	err := w.request(ctx, j, part.rule)
	if answerOf(err).Status == http.StatusUnauthorized {
		w.raiseUnauthorized(ctx, part.rule)
	}
	switch {
	case err == nil:
		log.Info("notification sent")
	case errors.Is(err, errNoStatus):
		log.Info("commit status not set", "err", err)
	case errors.Is(err, errNoCommit): // for example a local build, whose commit was never pushed
		log.Warn("commit status not set", "err", err)
	case errors.Is(err, ErrDown):
		return result{err: fmt.Errorf("%s: %w", target, err)}
	case errors.Is(err, errLater) && j.notice.Attempts+1 < w.cfg.MaxAttempts:
		return result{later: []Refusal{{target, err}}}
	default:
		return result{lost: []Refusal{{target, err}}}
	}
	return result{told: []string{target}}
}

// request makes one attempt to send a notification.
func (w *Worker) request(ctx context.Context, j job, r catalog.NotifyRule) error {
	var err error
	secret := ""
	if r.Secret != "" {
		if secret, err = w.Secrets.Secret(r.Secret); err != nil {
			return fmt.Errorf("%w: %w", ErrDown, err)
		}
	}
	if isAboutAlarms(j.notice) {
		return w.client.callWebhook(ctx, w.alarmMessage(ctx, j), r, secret)
	}
	shown := j
	if r.SetsStatus() {
		if shown, err = w.chooseStatus(ctx, j, r); err != nil {
			return err
		}
	}
	s, err := w.notification(ctx, shown)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", errLater, err)
	case r.SetsStatus():
		return w.client.setStatus(ctx, j.pkg, s, r, secret)
	}
	return w.client.callWebhook(ctx, s, r, secret)
}

// raiseUnauthorized raises the alarm about a 401, which only an operator can end. The text is the same for all
// notifications of the rule, so retries do not change the catalog.
func (w *Worker) raiseUnauthorized(ctx context.Context, r catalog.NotifyRule) {
	cause := "the rule has no secret: set --secret"
	if r.Secret != "" {
		cause = fmt.Sprintf("the secret %q is wrong or has expired: replace it in the --notify-secrets file on each node", r.Secret)
	}
	if err := w.Alarm(ctx, AlarmNotifyRefused, fmt.Sprintf("%s: 401 Unauthorized, so notifications are queued: %s", ruleTarget(r), cause)); err != nil {
		w.Log.Warn("cannot raise the notification alarm, will retry", "err", err)
	}
}
