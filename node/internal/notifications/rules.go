package notifications

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/notify"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// ShowNotifyRules returns the rules that say who receives notifications about packages.
func (s *Service) ShowNotifyRules(context.Context) (api.NotifyRules, error) {
	if err := s.cfg.Leader.Joined(); err != nil {
		return api.NotifyRules{}, err
	}
	settings := s.cfg.Catalog.Settings()
	out := api.NotifyRules{Rules: append([]catalog.NotifyRule{}, settings.NotifyRules...), Default: []string{}}
	if len(settings.MailTo) > 0 {
		out.Default = append([]string{catalog.TargetAuthor}, settings.MailTo...)
	}
	return out, nil
}

// SetNotifyRule adds a rule, or replaces the rule with the same name. A replacement keeps the queued notifications.
func (s *Service) SetNotifyRule(ctx context.Context, r catalog.NotifyRule) (api.NotifyRules, error) {
	if err := CompleteRule(&r); err != nil {
		return api.NotifyRules{}, fmt.Errorf("notification rule %.64q: %w", r.Name, err)
	}
	verb := ""
	rules, err := s.changeNotifyRules(ctx, func(rules []catalog.NotifyRule) ([]catalog.NotifyRule, error) {
		if i := slices.IndexFunc(rules, func(o catalog.NotifyRule) bool { return o.Name == r.Name }); i >= 0 {
			rules[i], verb = r, "replaced"
			return rules, nil
		}
		verb = "added"
		return append(rules, r), nil
	})
	if err == nil {
		audit.Describe(ctx, "%s the notification rule %s", verb, r.Name)
		rules.Warnings = notify.UnknownProducts(r, s.cfg.Catalog.ProductNames)
	}
	return rules, err
}

// RemoveNotifyRule removes the rule with a name.
func (s *Service) RemoveNotifyRule(ctx context.Context, r api.RemoveNotifyRuleRequest) (api.NotifyRules, error) {
	return s.changeNotifyRules(ctx, func(rules []catalog.NotifyRule) ([]catalog.NotifyRule, error) {
		rest := slices.DeleteFunc(slices.Clone(rules), func(o catalog.NotifyRule) bool { return o.Name == r.Name })
		if len(rest) == len(rules) {
			return nil, errmsg.Errorf(catalog.ErrNotFound, "there is no notification rule %.64q", r.Name)
		}
		return rest, nil
	})
}

func (s *Service) changeNotifyRules(ctx context.Context, change func([]catalog.NotifyRule) ([]catalog.NotifyRule, error)) (api.NotifyRules, error) {
	if err := s.cfg.Leader.Joined(); err != nil {
		return api.NotifyRules{}, err
	}
	_, err := cluster.ChangeSettings(ctx, s.cfg.Leader, s.cfg.Catalog, catalog.SectionNotify, func() (raftfsm.Command, error) {
		rules, err := change(slices.Clone(s.cfg.Catalog.Settings().NotifyRules))
		return raftfsm.ChangeSettings{NotifyRules: &rules}, err
	})
	if err != nil {
		return api.NotifyRules{}, err
	}
	return s.ShowNotifyRules(ctx)
}

// CompleteRule adds the defaults to a rule. It returns an error if a target is not a valid address or URL.
func CompleteRule(r *catalog.NotifyRule) error {
	if len(r.To) == 0 {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("specify email addresses, author, pusher, webhook URL, github or gitlab"), "the rule has no target")
	}
	if len(r.On) == 0 {
		r.On = []catalog.Outcome{catalog.OutcomeFailed, catalog.OutcomeFixed, catalog.OutcomeStuck}
		if r.SetsStatus() {
			r.On[1] = catalog.OutcomeGood
		}
	}
	if r.Format = catalog.WebhookFormat(strings.ToLower(string(r.Format))); r.Format == catalog.FormatFull {
		r.Format = ""
	}
	if r.API == "" && r.SetsStatus() {
		r.API = "https://api.github.com"
		if slices.Contains(r.To, catalog.TargetGitLab) {
			r.API = "https://gitlab.com/api/v4"
		}
	}
	if hook := r.Webhook(); hook != "" {
		if err := checkTarget("webhook", hook, strings.Contains(hook, notify.SecretInURL)); err != nil {
			return err
		}
		if strings.Contains(hook, notify.SecretInURL) && r.Secret == "" {
			return errmsg.Errorf(catalog.ErrInvalid, "webhook: its URL contains %s, but the rule has no secret", notify.SecretInURL)
		}
	}
	if r.API != "" {
		if err := checkTarget("API", r.API, true); err != nil {
			return err
		}
	}
	if r.Webhook() != "" || r.SetsStatus() {
		return nil
	}
	if err := CheckAddresses(r.Addresses()); err != nil || r.Mails() {
		return err
	}
	return errmsg.New(catalog.ErrInvalid, remedy.Say("specify email addresses, author, pusher, webhook URL, github or gitlab"),
		"unknown target in %.80q", r.Targets())
}

// checkTarget returns an error if requests cannot be sent to the URL, or if they would send a secret to another host without
// TLS.
func checkTarget(what, rawURL string, secret bool) error {
	u, err := url.Parse(rawURL)
	if err != nil || u.Host == "" || u.User != nil || u.Fragment != "" || u.Scheme != "https" && u.Scheme != "http" {
		return errmsg.Errorf(catalog.ErrInvalid, "%s: expected a URL such as https://chat.example.org/hook, without credentials", what)
	}
	if secret && u.Scheme != "https" && !catalog.IsLoopback(u.Hostname()) {
		return errmsg.Errorf(catalog.ErrInvalid, "%s at %s: requests contain a secret, so the URL must use https", what, u.Host)
	}
	return nil
}

// TestNotify sends a test notification from this node.
func (s *Service) TestNotify(ctx context.Context, r api.NotifyTestRequest) (api.NotifyTestResponse, error) {
	out := api.NotifyTestResponse{Node: s.cfg.Name, Results: []api.NotifyTestResult{}}
	if err := s.cfg.Leader.Joined(); err != nil {
		return out, err
	}
	var about *catalog.Package
	if r.Package != "" {
		p, err := s.cfg.Catalog.Package(r.Package)
		if err != nil {
			return out, err
		}
		about = &p
	}
	trials, err := s.worker.Load().SendTest(ctx, s.cfg.Name, r.Rule, about)
	if err != nil {
		return out, err
	}
	for _, rule := range s.cfg.Catalog.Settings().NotifyRules {
		if r.Rule == "" || r.Rule == rule.Name {
			out.Warnings = append(out.Warnings, notify.UnknownProducts(rule, s.cfg.Catalog.ProductNames)...)
		}
	}
	if len(trials) == 0 {
		audit.TestFailed(ctx, "there are no recipients")
	}
	for _, t := range trials {
		result := api.NotifyTestResult{Target: t.Target}
		if t.Err != nil {
			result.Error, result.Parts = errmsg.Line(t.Err), api.Advisory{Text: t.Err.Error(), Remedy: errmsg.RemedyOf(t.Err)}
			audit.TestFailed(ctx, "%s: %s", t.Target, result.Error)
		}
		out.Results = append(out.Results, result)
	}
	return out, nil
}
