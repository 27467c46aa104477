package notify

import (
	"context"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// errNoRelay is the error of a node without --smtp-url.
var errNoRelay = errmsg.New(nil, remedy.Say("start it with --smtp-url"), "this node has no mail relay")

// sendMail sends one mail to the targets of a delivery.
//
// If the relay refuses a recipient with a temporary error, only this recipient is retried. A permanent error
// ends the retries, with two exceptions. If the relay refuses the mail itself, the error says nothing about the
// addresses, so all recipients are retried. If no recipient from the settings got the mail, the relay may
// refuse everything because of wrong settings. Operators will correct these, so the recipients from the
// settings are retried.
func (w *Worker) sendMail(ctx context.Context, j job, part delivery) result {
	if w.Relay == nil {
		return result{tried: true, err: errmsg.Errorf(errUnreachable, "%w", errNoRelay)}
	}
	m, err := w.message(ctx, j)
	m.From = j.settings.MailFrom
	for _, r := range part.to {
		m.To = append(m.To, r.addr)
		if !slices.Contains(part.targets, r.addr) {
			m.Told = append(m.Told, r.addr)
		}
	}
	var refused []Refusal
	if err == nil {
		refused, err = w.Relay.Send(ctx, m)
	}
	if errors.Is(err, ErrDown) || err != nil && ctx.Err() != nil {
		return result{tried: true, err: err}
	}
	if err != nil { // the relay refuses this mail for all recipients
		for _, addr := range part.targets {
			refused = append(refused, Refusal{addr, err})
		}
	}
	isNamed := func(addr string) bool { return slices.Contains(part.to, recipient{addr, true}) }
	isAccepted := func(addr string) bool { return slices.Contains(part.targets, addr) && refusalOf(refused, addr) == nil }
	nobody := !slices.ContainsFunc(m.To, func(addr string) bool {
		return isNamed(addr) && (isAccepted(addr) || isHandled(j.notice.Told, addr))
	})
	out := result{tried: true}
	for _, r := range refused {
		if err != nil || nobody && isNamed(r.To) || !isPermanent(r.Err) {
			out.later = append(out.later, r)
		} else {
			out.lost = append(out.lost, r)
		}
		if err == nil && !isNamed(r.To) {
			out.personal = append(out.personal, r.To)
		}
	}
	for _, addr := range m.To {
		if isAccepted(addr) {
			out.told = append(out.told, addr)
		}
	}
	if len(out.told) > 0 {
		w.Log.Info("email sent", "seq", j.notice.Seq, "package", j.notice.Package, "attempt", j.notice.Attempts+1)
	}
	return out
}

func (w *Worker) message(ctx context.Context, j job) (Message, error) {
	if isAboutAlarms(j.notice) {
		return w.alarmMessage(ctx, j).mail(), nil
	}
	s, err := w.notification(ctx, j)
	if err != nil {
		return Message{}, err
	}
	return s.Mail()
}

// list returns the targets with their errors.
func list(refused []Refusal) string {
	var parts []string
	for _, r := range refused {
		parts = append(parts, errmsg.Line(r))
	}
	return strings.Join(parts, "; ")
}
