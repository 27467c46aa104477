package notify

import (
	"context"
	"fmt"
	"net/mail"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A delivery is the part of a notice that is sent on one channel.
type delivery struct {
	channel channel
	targets []string           // as in catalog.Notice.Told
	to      []recipient        // all recipients of a mail
	rule    catalog.NotifyRule // rule with the webhook or the commit status
}

// A destination is one receiver of a notice.
type destination struct {
	channel channel
	target  string
}

// A recipient is an address that gets a mail.
type recipient struct {
	addr         string // as written in the settings or the package
	fromSettings bool   // the address is in the settings. Addresses from packages may be wrong, and nobody can correct them later
}

// A job is a notice, and its deliveries under the current settings.
type job struct {
	notice     catalog.Notice
	settings   catalog.Settings
	deliveries []delivery // including those that are done

	pkg     catalog.Package // as in catalog.NoticeSubject; not set for an alarm
	outcome catalog.Outcome
	retried bool

	outdated bool         // the receiver has a later message of the same series
	followed bool         // such a message is waiting
	missing  []string     // as in catalog.CommitStatus
	test     *testMessage // nil for a real notice
}

// describe returns a job without deliveries for a notice about a package. Its outcome is never OutcomeFixed.
func (w *Worker) describe(n catalog.Notice) (job, error) {
	subject, err := w.Packages.Subject(n)
	if err != nil {
		return job{notice: n}, fmt.Errorf("package %s: %w", n.Package, err)
	}
	return job{notice: n, settings: w.Outbox.Settings(), pkg: subject.Package, outcome: subject.Outcome, retried: subject.Retried}, nil
}

// plan finds the receivers of a notice. The error wraps catalog.ErrNotFound if its package does not exist any more.
func (w *Worker) plan(ctx context.Context, n catalog.Notice) (job, error) {
	if isAboutAlarms(n) {
		return planAlarm(n, w.Outbox.Settings())
	}
	j, err := w.describe(n)
	s := j.settings.ReceiversOf(n)
	switch {
	case err != nil:
		return j, err
	case n.Kind == catalog.NoticeStatus:
		for _, r := range s.NotifyRules {
			if setsStatusOf(r, j.pkg) {
				j.addRule(r)
			}
		}
		return j, nil
	case isGood(j.outcome) && isLeftOut(j.pkg):
		return j, nil
	}
	if isGood(j.outcome) && n.Fixes == nil && (n.State == catalog.NoticePending || lacksTold(n)) {
		fix, err := w.Packages.FixedFailure(ctx, j.pkg)
		if err != nil {
			return j, fmt.Errorf("package %s: cannot compare it with earlier failures: %v", n.Package, err)
		}
		j.notice.Fixes = &fix
	}
	if fix := j.notice.Fixes; fix != nil && fix.Package != "" {
		j.outcome = catalog.OutcomeFixed
	}
	j.addMail(recipients(s, j.pkg, j.outcome))
	for _, r := range s.NotifyRules {
		applies := r.Applies(j.pkg.Product, j.pkg.Labels[catalog.LabelBranch]) && (!r.SetsStatus() || hasStatus(r, j.pkg))
		if !r.Mails() && applies && r.Wants(j.outcome) {
			j.addRule(r)
		}
	}
	return j, nil
}

// planAlarm finds the rules that ask for alarms. Settings.MailTo also gets every alarm, but no message when it clears.
func planAlarm(n catalog.Notice, s catalog.Settings) (job, error) {
	j := job{notice: n, settings: s}
	if len(alarmsOf(n)) == 0 {
		return j, errmsg.Errorf(catalog.ErrNotFound, "notice %d: the alarm is missing", n.Seq)
	}
	s = s.ReceiversOf(n)
	var to []recipient
	if n.Kind == catalog.NoticeAlarm {
		to = settingsRecipients(s.MailTo)
	}
	for _, r := range s.NotifyRules {
		if !r.WantsAlarms() {
			continue
		}
		if r.Mails() {
			to = append(to, settingsRecipients(r.Addresses())...)
		} else {
			j.addRule(r)
		}
	}
	j.addMail(distinct(to))
	return j, nil
}

func isGood(o catalog.Outcome) bool { return o == catalog.OutcomeGood || o == catalog.OutcomeFixed }

// isLeftOut reports whether a good package is only a part of a build that failed. Nobody is notified of it.
func isLeftOut(p catalog.Package) bool { return p.Labels[catalog.LabelLeftOut] != "" }

func (j *job) addMail(to []recipient) {
	if len(to) > 0 {
		j.deliveries = append(j.deliveries, mailDelivery(to))
	}
}

func mailDelivery(to []recipient) delivery {
	part := delivery{channel: channelMail, to: to}
	for _, r := range to {
		part.targets = append(part.targets, r.addr)
	}
	return part
}

func (j *job) addRule(r catalog.NotifyRule) {
	j.deliveries = append(j.deliveries, delivery{channel: ruleChannel(r, j.pkg), targets: []string{ruleTarget(r)}, rule: r})
}

// owed returns the receivers that still have to get the message.
func (j job) owed() (owed []destination) {
	if j.notice.State != catalog.NoticePending {
		return nil
	}
	for _, part := range j.deliveries {
		for _, target := range part.targets {
			if !isHandled(j.notice.Told, target) {
				owed = append(owed, destination{part.channel, target})
			}
		}
	}
	return owed
}

// reached returns the targets that have got the message.
func (j job) reached() (targets []string) {
	if !lacksTold(j.notice) {
		return slices.DeleteFunc(slices.Clone(j.notice.Told), isGivenUp)
	}
	for _, part := range j.deliveries {
		targets = append(targets, part.targets...)
	}
	return targets
}

// lacksTold reports whether a notice was sent by an earlier version, which didn't keep the list of its receivers.
func lacksTold(n catalog.Notice) bool {
	return n.State == catalog.NoticeSent && n.Attempts > 0 && len(n.Told) == 0
}

// seriesOf returns the series of the message to a target, in the order of alarmsOf. An empty target has none.
func (j job) seriesOf(target string) (all []series) {
	receiver := target
	if !strings.HasPrefix(target, ruleTarget(catalog.NotifyRule{})) {
		receiver = strings.ToLower(plainAddress(target))
	}
	about := func(subject ...string) series { return series(receiver + "\x00" + strings.Join(subject, "\x00")) }
	at := slices.IndexFunc(j.settings.NotifyRules, func(r catalog.NotifyRule) bool { return ruleTarget(r) == target && r.SetsStatus() })
	switch {
	case target == "":
		return nil
	case isAboutAlarms(j.notice):
		for _, a := range alarmsOf(j.notice) {
			all = append(all, about("alarm", string(a.Node), string(a.Code)))
		}
		return all
	case at < 0:
		return []series{about("verdict", j.pkg.Product, j.pkg.Labels[catalog.LabelBranch])}
	case isGitLab(j.settings.NotifyRules[at]):
		return []series{about("status", statusKey(j.settings.NotifyRules[at], j.pkg), fmt.Sprint(pipelinesOf(j.pkg)[0]))}
	}
	return []series{about("status", statusKey(j.settings.NotifyRules[at], j.pkg))}
}

// statusOf returns the commit status that the message to a rule sets, in any pipeline.
func (j job) statusOf(target string) series {
	at := slices.IndexFunc(j.settings.NotifyRules, func(r catalog.NotifyRule) bool { return ruleTarget(r) == target })
	return series(target + "\x00" + statusKey(j.settings.NotifyRules[at], j.pkg))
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
