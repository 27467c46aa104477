package notifications

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/nodetest/clustertest"
	"symkeep/node/nodetest/leadertest"
	"symkeep/raftfsm"
)

func testService(t *testing.T, test func(*testing.T, *Service, *leadertest.Node)) {
	synctest.Test(t, func(t *testing.T) {
		n := leadertest.New(t)
		s := New(Config{Catalog: n.FSM, Leader: n.Link, Members: n.Members, Logger: n.Log})
		if _, err := s.ShowNotifyRules(t.Context()); !errors.Is(err, leader.ErrNoCluster) {
			t.Errorf("without a cluster: error = %v, want ErrNoCluster", err)
		}
		n.Lead(raftfsm.MaxFeature)
		test(t, s, n)
	})
}

func TestTargets(t *testing.T) {
	const hook = catalog.TargetWebhook
	for _, tt := range []struct {
		to, secret, api string
		isValid         bool
	}{
		{to: "ann@example.org", isValid: true},
		{to: catalog.TargetAuthor, isValid: true},
		{to: hook + "http://chat.example.org/hook", isValid: true},
		{to: hook + "https://chat.example.org/" + notify.SecretInURL, secret: "chat", isValid: true},
		{to: hook + "http://127.0.0.1/" + notify.SecretInURL, secret: "chat", isValid: true},
		{to: catalog.TargetGitHub, secret: "github", isValid: true},
		{to: ""},
		{to: "everyone"},
		{to: "ann@example.org; bob@example.org"},
		{to: hook + "ftp://chat.example.org/hook"},
		{to: hook + "https:///hook"},
		{to: hook + "https://ann:hunter2@chat.example.org/hook"},
		{to: hook + "https://chat.example.org/hook#part"},
		{to: hook + "https://chat.example.org/" + notify.SecretInURL},
		{to: hook + "http://chat.example.org/" + notify.SecretInURL, secret: "chat"},
		{to: catalog.TargetGitHub, secret: "github", api: "http://git.example.org/api"},
	} {
		rule := catalog.NotifyRule{Secret: tt.secret, API: tt.api}
		if tt.to != "" {
			rule.To = []string{tt.to}
		}
		if err := CompleteRule(&rule); (err == nil) != tt.isValid || err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("%+v: CompleteRule = %v", tt, err)
		}
	}
}

func TestRuleDefaults(t *testing.T) {
	for to, want := range map[string]struct {
		api     string
		success catalog.Outcome
	}{
		"ann@example.org":    {"", catalog.OutcomeFixed},
		catalog.TargetGitHub: {"https://api.github.com", catalog.OutcomeGood},
		catalog.TargetGitLab: {"https://gitlab.com/api/v4", catalog.OutcomeGood},
	} {
		rule := catalog.NotifyRule{To: []string{to}}
		err := CompleteRule(&rule)
		if err != nil || rule.API != want.api || !slices.Equal(rule.On, []catalog.Outcome{catalog.OutcomeFailed, want.success, catalog.OutcomeStuck}) {
			t.Errorf("%s: rule = %+v, %v, want %+v", to, rule, err, want)
		}
	}
}

func TestRulesAreReplacedByName(t *testing.T) {
	testService(t, func(t *testing.T, s *Service, n *leadertest.Node) {
		if _, err := s.SetMail(t.Context(), api.MailRequest{From: new("symkeep@example.org")}); err != nil {
			t.Fatal(err)
		}
		set := func(name, to string) error {
			_, err := s.SetNotifyRule(t.Context(), catalog.NotifyRule{Name: name, To: []string{to}})
			return err
		}
		remove := func(name string) error {
			_, err := s.RemoveNotifyRule(t.Context(), api.RemoveNotifyRuleRequest{Name: name})
			return err
		}
		if err := errors.Join(set("a", "ann@example.org"), set("b", "bob@example.org"), set("c", "cy@example.org"), set("a", "al@example.org"), remove("b")); err != nil {
			t.Fatal(err)
		}
		if invalid, unknown := set("c", "everyone"), remove("b"); !errors.Is(invalid, catalog.ErrInvalid) || !errors.Is(unknown, catalog.ErrNotFound) {
			t.Errorf("an invalid rule: %v; an unknown one: %v", invalid, unknown)
		}
		if rules := n.FSM.Settings().NotifyRules; len(rules) != 2 || rules[0].To[0] != "al@example.org" || rules[1].To[0] != "cy@example.org" {
			t.Errorf("rules = %+v, want the new a and the old c", rules)
		}
	})
}

var mailToOps = api.MailRequest{From: new("symkeep@example.org"), To: &[]string{"ops@example.org"}}

func TestMailChangesOnlyWhatIsGiven(t *testing.T) {
	testService(t, func(t *testing.T, s *Service, _ *leadertest.Node) {
		if _, err := s.SetMail(t.Context(), mailToOps); err != nil {
			t.Fatal(err)
		}
		for _, r := range []api.MailRequest{{From: new("symkeep")}, {To: &[]string{"ann@example.org", "bob"}}, {URL: new("ftp://symbols")}} {
			if _, err := s.SetMail(t.Context(), r); !errors.Is(err, catalog.ErrInvalid) {
				t.Errorf("SetMail(%+v) = %v, want ErrInvalid", r, err)
			}
		}
		got, err := s.SetMail(t.Context(), api.MailRequest{URL: new("https://symbols.example.org")})
		if err != nil || got.From != *mailToOps.From || !slices.Equal(got.To, *mailToOps.To) || got.URL == "" {
			t.Errorf("SetMail = %+v, %v, want the addresses unchanged", got, err)
		}
	})
}

func TestRetryOfDroppedNotices(t *testing.T) {
	testService(t, func(t *testing.T, s *Service, n *leadertest.Node) {
		if _, err := s.SetMail(t.Context(), mailToOps); err != nil {
			t.Fatal(err)
		}
		for _, code := range []catalog.AlarmCode{catalog.AlarmDiskFull, catalog.AlarmDiskSlow} {
			n.Commit(raftfsm.RaiseAlarm{Alarm: catalog.Alarm{Node: clustertest.Self, Code: code, Text: "a disk", At: time.Now().UTC()}})
		}
		wantQueue := func(limit int, want ...catalog.NoticeState) []api.QueuedNotice {
			t.Helper()
			q, err := s.NotifyQueue(t.Context(), limit)
			hasState := func(x api.QueuedNotice, state catalog.NoticeState) bool { return x.State == state }
			if err != nil || q.Total != 2 || q.More != (len(want) < 2) || !slices.EqualFunc(q.Notices, want, hasState) {
				t.Fatalf("queue = %+v, %v, want %v", q, err, want)
			}
			return q.Notices
		}
		box, first := outbox{s.cfg}, wantQueue(1, catalog.NoticePending)[0]
		if err := box.Mark(t.Context(), notify.Mark{Seq: first.ID, State: catalog.NoticeDropped, Told: []string{"ann", catalog.GivenUp + "bob"}}); err != nil {
			t.Fatal(err)
		}
		dropped := wantQueue(1, catalog.NoticePending, catalog.NoticeDropped)[1]
		targets, err := box.GivenUp(t.Context())
		if err != nil || !slices.Equal(dropped.Told, []string{"ann"}) || !slices.Equal(dropped.GivenUp, []string{"bob"}) || !slices.Equal(targets, dropped.GivenUp) {
			t.Errorf("dropped = %+v, given up: %q, %v, want that only bob is missing", dropped, targets, err)
		}
		if _, err := s.RetryNotices(t.Context(), api.NotifyRetryRequest{}); err != nil {
			t.Fatal(err)
		}
		wantQueue(2, catalog.NoticePending, catalog.NoticePending)
	})
}

// TestMailReportsMissingRelay expects the problem at once, before the node has raised its alarm.
func TestMailReportsMissingRelay(t *testing.T) {
	testService(t, func(t *testing.T, s *Service, _ *leadertest.Node) {
		if err := s.Enter("ee50550c-a0eb-43a6-bf9e-c8cace594155"); err != nil {
			t.Fatal(err)
		}
		for _, to := range [][]string{{"ops@example.org"}, {}} {
			got, err := s.SetMail(t.Context(), api.MailRequest{From: new("symkeep@example.org"), To: &to})
			if err != nil || len(got.SetupProblems) != len(to) {
				t.Errorf("setup problems with the recipients %q = %q, %v, want %d", to, got.SetupProblems, err, len(to))
			}
		}
	})
}
