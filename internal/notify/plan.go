package notify

import (
	"context"
	"fmt"
	"net/mail"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// A delivery is the part of a notice that is sent on one channel.
type delivery struct {
	channel channel
	to      []recipient        // recipients of a mail
	rule    catalog.NotifyRule // rule with the webhook or the commit status
	inOrder bool               // this is the first attempt, and the channel has not been used for a later notice
}

// A recipient is an address that gets a mail.
type recipient struct {
	addr         string // as written in the settings or the package
	fromSettings bool   // the address is in the settings. Addresses from packages may be wrong, and nobody can correct them later
}

// A job is a notice, and the deliveries that it still needs.
type job struct {
	notice  catalog.Notice
	pkg     catalog.Package // not set for an alarm
	outcome catalog.Outcome
	todo    []delivery
	err     error // the notice cannot be sent

	testNode string // name of the sending node if the notice is a test alarm
}

// plan returns the deliveries that a notice still needs. The error wraps catalog.ErrNotFound if the package
// does not exist any more.
func (w *Worker) plan(ctx context.Context, n catalog.Notice) (job, error) {
	s, j := w.Outbox.Settings(), job{notice: n}
	if isAboutAlarms(n) {
		if len(alarmsOf(n)) == 0 {
			return j, fmt.Errorf("notice %d: the alarm is missing: %w", n.Seq, catalog.ErrNotFound)
		}
		j.addAlarmDeliveries(s)
		return j, nil
	}
	if n.Kind == catalog.NoticeStatus {
		return j, nil
	}
	p, err := w.Outbox.Package(ctx, n.Package)
	if err != nil {
		return j, fmt.Errorf("package %s: %w", n.Package, err)
	}
	j.pkg, j.outcome = p, outcomeOf(p, n)
	if isSilent(p, j.outcome) {
		return j, nil
	}
	if !w.Outbox.HasRules() {
		j.mailTo(settingsRecipients(s.MailTo))
		return j, nil
	}
	if j.outcome == catalog.OutcomeGood {
		fixed, err := w.Outbox.FixesFailure(ctx, p)
		if err != nil {
			return j, fmt.Errorf("package %s: %w", n.Package, err)
		}
		if fixed {
			j.outcome = catalog.OutcomeFixed
		}
	}
	j.mailTo(recipients(s, p, j.outcome))
	for _, r := range s.NotifyRules {
		if !r.Mails() && r.Applies(p.Product, p.Labels[catalog.LabelBranch]) && r.Wants(j.outcome) && (!r.SetsStatus() || hasStatus(r, p) && !isWithdrawn(n, p)) {
			j.add(delivery{channel: ruleChannel(r, p), rule: r})
		}
	}
	return j, nil
}

// addAlarmDeliveries adds the rules that ask for alarms. Settings.MailTo also gets every alarm, but no message when it clears.
func (j *job) addAlarmDeliveries(s catalog.Settings) {
	var to []recipient
	if j.notice.Kind == catalog.NoticeAlarm {
		to = settingsRecipients(s.MailTo)
	}
	for _, r := range s.NotifyRules {
		if !r.WantsAlarms() {
			continue
		}
		if r.Mails() {
			to = append(to, settingsRecipients(r.Addresses())...)
		} else {
			j.add(delivery{channel: ruleChannel(r, catalog.Package{}), rule: r})
		}
	}
	j.mailTo(distinct(to))
}

// isSilent reports whether nobody is told of an outcome, because the package is only the good part of a build that failed.
func isSilent(p catalog.Package, o catalog.Outcome) bool {
	return o == catalog.OutcomeGood && p.Labels[catalog.LabelLeftOut] != ""
}

// mailTo adds a mail, unless all recipients have been handled.
func (j *job) mailTo(to []recipient) {
	if slices.ContainsFunc(to, func(r recipient) bool { return !isHandled(j.notice, r.addr) }) {
		j.todo = append(j.todo, delivery{channel: channelMail, to: to})
	}
}

func (j *job) add(d delivery) {
	if !isHandled(j.notice, d.channel.target) {
		j.todo = append(j.todo, d)
	}
}

// isHandled reports whether a target got the notification, or is not retried any more.
func isHandled(n catalog.Notice, target string) bool {
	return slices.Contains(n.Told, target) || slices.Contains(n.Told, catalog.GivenUp+target)
}

func settingsRecipients(addrs []string) (to []recipient) {
	for _, a := range addrs {
		to = append(to, recipient{a, true})
	}
	return to
}

// defaultOn has the outcomes that lead to a mail if there is no rule.
var defaultOn = []catalog.Outcome{catalog.OutcomeFailed, catalog.OutcomeFixed, catalog.OutcomeStuck}

// recipients returns the recipients of a mail about a package. If no rule with mail applies to its product
// and branch, these are the author and Settings.MailTo.
func recipients(s catalog.Settings, p catalog.Package, o catalog.Outcome) (to []recipient) {
	ruled, people := false, addressFinder{s, p}
	for _, r := range s.NotifyRules {
		if !r.Mails() || r.OnlyAlarms() || !r.Applies(p.Product, p.Labels[catalog.LabelBranch]) {
			continue
		}
		ruled = true
		if r.Wants(o) {
			to = append(to, people.resolve(r.To, r.Domains)...)
		}
	}
	if !ruled && len(s.MailTo) > 0 && slices.Contains(defaultOn, o) {
		to = people.resolve(append([]string{catalog.TargetAuthor}, s.MailTo...), nil)
	}
	return distinct(to)
}

// distinct removes repeated addresses.
func distinct(to []recipient) []recipient {
	seen := map[string]bool{}
	return slices.DeleteFunc(to, func(r recipient) bool {
		key := strings.ToLower(plainAddress(r.addr))
		defer func() { seen[key] = true }()
		return seen[key]
	})
}

// An addressFinder converts the targets of rules to mail addresses.
type addressFinder struct {
	settings catalog.Settings
	pkg      catalog.Package
}

func (f addressFinder) resolve(targets, domains []string) (to []recipient) {
	for _, t := range targets {
		var addr string
		switch t {
		case catalog.TargetAuthor:
			if addr = f.person(f.pkg.Labels[catalog.LabelAuthor], domains); addr == "" {
				addr = f.pusher(domains)
			}
		case catalog.TargetPusher:
			addr = f.pusher(domains)
		default:
			to = append(to, recipient{t, true})
			continue
		}
		if addr != "" {
			to = append(to, recipient{addr, false})
		}
	}
	return to
}

// pusher returns the address of the person who pushed the package. It is in the label of the CI job, or it is
// the label of the token.
func (f addressFinder) pusher(domains []string) string {
	if addr := f.person(f.pkg.Labels[catalog.LabelPusher], domains); addr != "" || f.pkg.Origin == nil {
		return addr
	}
	return f.person(strings.TrimPrefix(f.pkg.Origin.Label, catalog.LoginLabel+" "), domains)
}

// person returns the address in text, or an empty text if the cluster should not send mail to it. Everybody
// who pushes can write any address into a label, so only addresses of some domains are accepted.
func (f addressFinder) person(text string, domains []string) string {
	addr := plainAddress(text)
	_, domain, _ := strings.Cut(strings.ToLower(addr), "@")
	if domain == "" || strings.Contains(strings.ToLower(addr), "noreply") || len(addr) > 254 {
		return ""
	}
	if len(domains) > 0 {
		if slices.ContainsFunc(domains, func(d string) bool { return catalog.MatchPattern(strings.ToLower(d), domain) }) {
			return addr
		}
		return ""
	}
	if slices.ContainsFunc(f.ownAddresses(), func(own string) bool {
		_, ours, _ := strings.Cut(strings.ToLower(plainAddress(own)), "@")
		return ours != "" && (ours == domain || strings.HasSuffix(domain, "."+ours) || strings.Contains(domain, ".") && strings.HasSuffix(ours, "."+domain))
	}) {
		return addr
	}
	return ""
}

func (f addressFinder) ownAddresses() []string {
	all := append([]string{f.settings.MailFrom}, f.settings.MailTo...)
	for _, r := range f.settings.NotifyRules {
		if r.Mails() && !r.OnlyAlarms() {
			all = append(all, r.To...)
		}
	}
	return all
}

// plainAddress returns the address in text, such as a@example.org for "Ann <a@example.org>", or an empty text
// if there is none.
func plainAddress(text string) string {
	a, err := mail.ParseAddress(text)
	if err != nil || strings.ContainsFunc(a.Address, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
		return ""
	}
	return a.Address
}
