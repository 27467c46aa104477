package notifications

import (
	"context"
	"errors"
	"net/mail"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// ShowMail returns who is told of verdicts and alarms.
func (s *Service) ShowMail(context.Context) (api.ClusterMail, error) {
	if err := s.cfg.Leader.Joined(); err != nil {
		return api.ClusterMail{}, err
	}
	settings := s.cfg.Catalog.Settings()
	hasAlarmRule := slices.ContainsFunc(settings.NotifyRules, catalog.NotifyRule.WantsAlarms)
	return api.ClusterMail{
		From: settings.MailFrom, To: append([]string{}, settings.MailTo...), URL: settings.URL, HasAlarmRule: hasAlarmRule,
		SetupProblems: s.setupProblems(),
	}, nil
}

// setupProblems returns what each node lacks to send notifications. Alarms follow a change of the settings only after SetupPoll, so
// this node checks itself now.
func (s *Service) setupProblems() map[string]string {
	problems := map[string]string{}
	for _, alarm := range s.cfg.Catalog.Alarms() {
		if alarm.Code == catalog.AlarmNotifySetup {
			problems[s.cfg.Members.NameOf(alarm.Node)] = alarm.Text
		}
	}
	if s.worker.Load() == nil {
		return problems
	}
	delete(problems, s.cfg.Name)
	if missing := s.Missing(); missing != "" {
		problems[s.cfg.Name] = missing
	}
	return problems
}

// SetMail changes who is told. An address that replaces another one gets its queued messages.
func (s *Service) SetMail(ctx context.Context, r api.MailRequest) (api.ClusterMail, error) {
	if err := s.cfg.Leader.Joined(); err != nil {
		return api.ClusterMail{}, err
	}
	var named []string
	if r.From != nil {
		named = append(named, *r.From)
	}
	if r.To != nil {
		named = append(named, *r.To...)
	}
	if err := CheckAddresses(named); err != nil {
		return api.ClusterMail{}, err
	}
	if r.URL != nil {
		url, err := catalog.ParseClusterURL(*r.URL)
		if err != nil {
			return api.ClusterMail{}, err
		}
		r.URL = &url
	}
	var old catalog.Settings
	now, _, err := cluster.Value[catalog.Settings](cluster.ChangeSettings(ctx, s.cfg.Leader, s.cfg.Catalog, catalog.SectionMail, func() (raftfsm.Command, error) {
		old = s.cfg.Catalog.Settings()
		return raftfsm.ChangeSettings{MailFrom: r.From, MailTo: r.To, URL: r.URL}, nil
	}))
	if err != nil {
		return api.ClusterMail{}, err
	}
	audit.DescribeSetting(ctx, "the email sender", old.MailFrom, now.MailFrom)
	audit.DescribeSetting(ctx, "the email recipients", strings.Join(old.MailTo, ", "), strings.Join(now.MailTo, ", "))
	audit.DescribeSetting(ctx, "the cluster URL", old.URL, now.URL)
	return s.ShowMail(ctx)
}

// CheckAddresses wants addresses as in the header of a mail (RFC 5322 section 3.4).
// Whether one may be empty is up to catalog.Settings.
func CheckAddresses(list []string) error {
	var bad []error
	for _, a := range list {
		if _, err := mail.ParseAddress(a); err == nil || a == "" {
			continue
		}
		advice := remedy.Say("write it as name@example.org or Name <name@example.org>")
		if strings.Contains(a, ";") {
			advice = remedy.Say("separate recipients with commas, not semicolons")
		}
		bad = append(bad, errmsg.New(catalog.ErrInvalid, advice, "%q is not an email address", a))
	}
	return errors.Join(bad...)
}
