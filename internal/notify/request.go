package notify

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// sendRequest sends a notice to a webhook, GitHub or GitLab.
func (w *Worker) sendRequest(ctx context.Context, j job, part delivery) result {
	target := part.channel.target
	log := w.Log.With("seq", j.notice.Seq, "package", j.notice.Package, "to", target)
	err := w.request(ctx, j, part.rule)
	if answerOf(err).Status == http.StatusUnauthorized {
		err = errmsg.Advise(err, unauthorizedAdvice(part.rule))
	}
	switch {
	case err == nil:
		log.Info("notification sent")
	case errors.Is(err, errNoStatus):
		log.Info("commit status not set", "err", err)
		return result{told: []string{target}}
	case errors.Is(err, errNoCommit): // for example a local build, whose commit was never pushed
		log.Warn("commit status not set", "err", err)
	case errors.Is(err, ErrDown):
		return result{tried: true, err: Refusal{target, err}}
	case errors.Is(err, errLater):
		return result{tried: true, later: []Refusal{{target, err}}}
	default:
		return result{tried: true, lost: []Refusal{{target, err}}}
	}
	return result{tried: true, told: []string{target}}
}

// request makes one attempt to send a notification.
func (w *Worker) request(ctx context.Context, j job, r catalog.NotifyRule) error {
	var err error
	secret := ""
	if r.Secret != "" {
		if secret, err = w.Secrets.Secret(r.Secret); err != nil {
			return fmt.Errorf("%w: %w", errUnreachable, err)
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

// unauthorizedAdvice says what to do about a 401.
func unauthorizedAdvice(r catalog.NotifyRule) remedy.Remedy {
	if r.Secret == "" {
		return remedy.Say("give the rule a secret with `symkeep notify set --secret`")
	}
	return remedy.Say("the secret %q is wrong or has expired: replace it in the --notify-secrets file on each node", r.Secret)
}
