package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/notifications"
)

func (p *planner) readNotifications(entries []notifyEntry) {
	if !p.hasRoom("notifications", len(entries), catalog.MaxNotifyRules) {
		return
	}
	before := len(p.problems)
	stored := storedEntries(p.old.NotifyRules, notifyEntryOf)
	var rules []catalog.NotifyRule
	for i, e := range entries {
		path := entryPath("notifications", i)
		var err error
		if strings.Contains(e.Webhook, hiddenPath) {
			if e.Webhook, err = storedWebhook(e, p.old.NotifyRules); !p.ok(path+".webhook", err) {
				continue
			}
		} else if shownWebhook(e.Webhook) != e.Webhook {
			p.warn(path+".webhook", "if this URL contains a secret, keep it out of the file: write "+notify.SecretInURL+" in its place, and name it with the key secret")
		}
		rule, isStored := stored[textOf(e)]
		if !isStored {
			if rule, err = p.notifyRule(e); err != nil {
				p.ok(path, fmt.Errorf("notification rule %.64q: %w", e.Name, err))
				continue
			}
		}
		namesakes := slices.DeleteFunc(slices.Clone(rules), func(other catalog.NotifyRule) bool { return other.Name != rule.Name })
		if p.validate(path, catalog.Settings{MailFrom: p.next.MailFrom, NotifyRules: append(namesakes, rule)}) {
			rules = append(rules, rule)
		}
	}
	if len(p.problems) == before {
		p.validate("notifications", catalog.Settings{MailFrom: p.next.MailFrom, NotifyRules: rules})
	}
	p.next.NotifyRules, p.lacksRules = rules, len(rules) < len(entries)
}

// checkAlarmReceivers rejects a file that removes the last receiver of alarms, because nobody would hear of any later problem.
func (p *planner) checkAlarmReceivers() {
	if len(p.next.MailTo) > 0 || slices.ContainsFunc(p.next.NotifyRules, catalog.NotifyRule.WantsAlarms) {
		return
	}
	const problem = "nobody would be notified about alarms any more"
	if len(p.old.MailTo) > 0 {
		p.ok("mail", errmsg.New(nil, remedy.Say("keep a recipient in the file, or first run `symkeep cluster mail set --to ''`"), "%s", problem))
	}
	for _, rule := range p.old.NotifyRules {
		if rule.WantsAlarms() {
			p.ok("notifications", errmsg.New(nil, remedy.Say("keep the rule %q with the event alarm in the file, or first run `symkeep notify remove %s`", rule.Name, rule.Name),
				"%s", problem))
		}
	}
}

// notifyRule converts an entry that the cluster doesn't have yet.
func (p *planner) notifyRule(e notifyEntry) (catalog.NotifyRule, error) {
	r := catalog.NotifyRule{Name: e.Name, On: e.Events, Domains: commaSeparated(e.Domains), Format: e.Format, API: e.API, Secret: e.Secret}
	if err := r.Select(e.Products, e.Branches); err != nil {
		return r, err
	}
	var targets [][]string
	if e.To != nil {
		targets = append(targets, e.To)
	}
	if e.Webhook != "" {
		targets = append(targets, []string{catalog.TargetWebhook + e.Webhook})
	}
	if e.GitHub != nil {
		targets = append(targets, []string{catalog.TargetGitHub})
	}
	if e.GitLab != nil {
		targets = append(targets, []string{catalog.TargetGitLab})
	}
	if len(targets) != 1 {
		return r, errors.New("specify exactly one of to, webhook, github or gitlab")
	}
	r.To, r.Repos = targets[0], commaSeparated(slices.Concat(e.GitHub, e.GitLab))
	if err := notifications.CompleteRule(&r); err != nil {
		return r, err
	}
	sendsSecret := r.SetsStatus() || strings.Contains(r.Webhook(), notify.SecretInURL) // other webhooks only get a signature
	if sendsSecret {
		return r, notifySecretUse(r).check(convert(p.old.NotifyRules, notifySecretUse), "symkeep notify set")
	}
	return r, nil
}
