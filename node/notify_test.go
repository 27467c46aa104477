package node

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func testNotify(t *testing.T, nodes []*testNode) {
	c, ctx := nodes[1].c, t.Context()
	for name, r := range map[string]catalog.NotifyRule{
		"no target":                 {Name: "a"},
		"no address":                {Name: "a", To: []string{"dev at corp"}},
		"no URL":                    {Name: "a", To: []string{catalog.TargetWebhook + "chat.example.org"}},
		"password in a URL":         {Name: "a", To: []string{catalog.TargetWebhook + "https://ann:x@chat.example.org"}},
		"secret URL without TLS":    {Name: "a", To: []string{catalog.TargetWebhook + "http://chat.example.org/{secret}"}, Secret: "a"},
		"secret URL without secret": {Name: "a", To: []string{catalog.TargetWebhook + "https://chat.example.org/{secret}"}},
		"token without TLS":         {Name: "a", To: []string{catalog.TargetGitLab}, API: "http://gitlab.example.org", Secret: "a", Repos: []string{"*"}},
		"unknown format":            {Name: "a", To: []string{catalog.TargetWebhook + "https://chat.example.org"}, Format: "xml"},
		"format of a status":        {Name: "a", To: []string{catalog.TargetGitHub}, Secret: "a", Repos: []string{"*"}, Format: catalog.FormatText},
		"no repository":             {Name: "a", To: []string{catalog.TargetGitHub}, Secret: "a"},
	} {
		_, err := c.SetNotifyRule(ctx, r)
		wantError(t, "rule: "+name, err, catalog.ErrInvalid)
	}
	rules, err := c.SetNotifyRule(ctx, catalog.NotifyRule{Name: "status", To: []string{catalog.TargetGitHub}, Secret: "github", Repos: []string{"example/*"}})
	if want := []catalog.Outcome{catalog.OutcomeFailed, catalog.OutcomeGood, catalog.OutcomeStuck}; err != nil || len(rules.Rules) != 1 ||
		rules.Rules[0].API != "https://api.github.com" || !slices.Equal(rules.Rules[0].On, want) {
		t.Errorf("rules = %+v, %v, want one with the defaults of GitHub", rules, err)
	}
	if rules, err = c.RemoveNotifyRule(ctx, api.RemoveNotifyRuleRequest{Name: "status"}); err != nil || len(rules.Rules) != 0 {
		t.Errorf("rules = %+v, %v, want none", rules, err)
	}
	_, err = c.RemoveNotifyRule(ctx, api.RemoveNotifyRuleRequest{Name: "status"})
	wantError(t, "remove a rule that is gone", err, catalog.ErrNotFound)

	var refuses atomic.Bool
	refuses.Store(true)
	hook := startServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if refuses.Load() {
			w.WriteHeader(http.StatusGone)
		}
	}))
	defer hook.Close()
	for _, on := range []catalog.Outcome{catalog.OutcomeFailed, catalog.OutcomeGood} { // the second replaces the first
		rules, err = c.SetNotifyRule(ctx, catalog.NotifyRule{Name: "hook", On: []catalog.Outcome{on}, To: []string{catalog.TargetWebhook + hook.URL}, Format: "Full"})
		if err != nil || len(rules.Rules) != 1 || rules.Rules[0].On[0] != on || rules.Rules[0].Format != "" {
			t.Errorf("rules = %+v, %v, want one about %s", rules, err, on)
		}
	}
	trial := func() api.NotifyTestResult {
		t.Helper()
		r, err := c.TestNotify(ctx, api.NotifyTestRequest{Rule: "hook"})
		if err != nil || r.Node != "n2" || len(r.Results) != 1 || r.Results[0].Target != "rule hook" {
			t.Fatalf("test = %+v, %v, want one result of n2", r, err)
		}
		return r.Results[0]
	}
	if r := trial(); !strings.Contains(r.Error, "410 Gone") {
		t.Errorf("test = %+v, want the answer of the webhook", r)
	}
	_, err = c.TestNotify(ctx, api.NotifyTestRequest{Rule: "other"})
	wantError(t, "test of an unknown rule", err, catalog.ErrNotFound)

	nodes[0].push("notify", breakpad(7, 100))
	var queue api.NotifyQueue
	eventually(t, 20*time.Second, func() bool {
		queue, err = c.NotifyQueue(ctx, api.DefaultQueued)
		return err == nil && len(queue.Notices) == 1 && queue.Notices[0].State == catalog.NoticeDropped
	}, func() string { return "the notification is not given up" })
	if q := queue.Notices[0]; !strings.HasPrefix(q.About, "app ") || !slices.Equal(q.GivenUp, []string{"rule hook"}) || !strings.Contains(q.Error, "410 Gone") {
		t.Errorf("queue = %+v, want what the webhook refused", q)
	}
	refuses.Store(false)
	if r := trial(); r.Error != "" {
		t.Errorf("test = %+v, want it accepted", r)
	}
	if r, err := c.RetryNotices(ctx, api.NotifyRetryRequest{}); err != nil || r.Retried != 1 {
		t.Errorf("retry = %+v, %v, want one", r, err)
	}
	eventually(t, 20*time.Second, func() bool {
		queue, err = c.NotifyQueue(ctx, api.DefaultQueued)
		return err == nil && len(queue.Notices) == 0
	}, func() string { return "somebody is not told" })
	if _, err := c.RemoveNotifyRule(ctx, api.RemoveNotifyRuleRequest{Name: "hook"}); err != nil {
		t.Error(err)
	}
	if err := c.ClearAlarms(ctx, api.AlarmRequest{Code: "notify-refused"}); err != nil {
		t.Error(err)
	}
}
