package webui

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestNotificationsPage(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/cluster/notify"] = api.NotifyRules{Rules: []catalog.NotifyRule{{Name: evil, To: []string{"author"}}}}
	f.answers["GET /api/v1/cluster/notify/queue"] = api.NotifyQueue{Notices: []api.QueuedNotice{{State: catalog.NoticePending, About: "app 1", Package: pageID, Error: "550 " + evil}}}
	f.answers["GET /api/v1/cluster/mail"] = api.ClusterMail{}
	f.answers["POST /api/v1/cluster/notify/retry"] = api.NotifyRetryResponse{Retried: 1}
	wantPage(t, f.submit(notificationsPath+"/retry", ""), 200, "Retrying 1 notification now", "No one", "author", pagePath, "waiting", "550", "Retry now", "!Attempts")
}

func TestSettingForms(t *testing.T) {
	for _, tt := range []struct {
		path, form string
		status     int
		text, sent string
	}{
		{"notifications/mail", `from=a@x.org&to="Ops, all" <b@x.org>, c@x.org,`, 200, "Saved the email", `mail {"from":"a@x.org","to":["\"Ops, all\" \u003cb@x.org\u003e","c@x.org"]}`},
		{"notifications/mail", "from=&to=", 200, "No one is notified", `mail {"from":"","to":[]}`},
		{"notifications/mail", "from=a@x.org", 400, `name="from" value="a@x.org"`, ""},
		{"notifications/add", "name=new&on=failed&to=author", 200, "Added the", `notify {"name":"new","on":["failed"],"to":["author"]}`},
		{"notifications/mail", "from=a@x.org&to=b@x.org&test=1", 200, "could not send a test to c@x.org. 550", `mail {"from":"a@x.org","to":["b@x.org"]}`},
		{"notifications/add", "name=new&on=failed&to=author&product=all&branch=All", 200, "Added the", `notify {"name":"new","on":["failed"],"to":["author"]}`},
		{"notifications/add", "name=new&on=failed&to=author&product=web,+tool&branch=main", 200, "Added the", `"branch":"main","on":["failed"],"to":["author"],"products":["web","tool"]`},
		{"notifications/add", "name=new&on=failed&to=author&product=all,web", 400, "all cannot be part of a list", ""},
		{"notifications/add", "name=chat&on=failed&to=author", 400, "Choose another name", ""},
		{"notifications/webhook", "name=ops&url=https://x.org/a,b&format=teams&secret=s&on=alarm&on=failed", 200, "Added the rule ops",
			`"on":["alarm","failed"],"to":["webhook https://x.org/a,b"],"secret":"s","format":"teams"`},
		{"notifications/webhook", "name=ops&url=https://x.org", 400, "Select at least one event", ""},
		{"notifications/webhook", "name=ops&url=+&on=alarm", 400, `value="alarm" checked`, ""},
		{"notifications/remove", "name=chat", 200, "Removed the rule", `notify/remove {"name":"chat"}`},
		{"settings/address", "url=https://symbols", 200, "Saved the cluster URL", `mail {"url":"https://symbols"}`},
		{"settings/address", "", 400, "Nothing was changed", ""},
		{"settings/upstream", "name=microsoft&never=shop*,pay*", 200, "Added the", `"never":["shop*","pay*"]`},
	} {
		f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
		f.answers["GET /api/v1/cluster/notify"] = api.NotifyRules{Rules: []catalog.NotifyRule{{Name: "chat"}}}
		f.answers["GET /api/v1/cluster/notify/queue"] = api.NotifyQueue{}
		f.answers["POST /api/v1/cluster/notify/test"] = api.NotifyTestResponse{Results: []api.NotifyTestResult{{Target: "b@x.org"}, {Target: "c@x.org", Error: "550"}}}
		for _, route := range []string{"mail", "notify", "notify/remove", "upstreams"} {
			f.answers["POST /api/v1/cluster/"+route] = struct{}{}
		}
		wantPage(t, f.submit(Root+tt.path, tt.form), tt.status, tt.text)
		sent := slices.ContainsFunc(f.asked, func(s string) bool { return strings.HasPrefix(s, "POST") && strings.Contains(s, tt.sent) })
		if sent != (tt.sent != "") {
			t.Errorf("%s with %s sent %q, want %q", tt.path, tt.form, f.asked, tt.sent)
		}
	}
}

// notifyAPI returns a cluster with notification rules and an empty queue.
func notifyAPI(rules ...catalog.NotifyRule) *fakeAPI {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	f.answers["GET /api/v1/cluster/notify"] = api.NotifyRules{Rules: rules}
	f.answers["GET /api/v1/cluster/notify/queue"] = api.NotifyQueue{}
	f.answers["POST /api/v1/cluster/notify"] = api.NotifyRules{}
	return f
}

func TestRecipientsWithoutRelay(t *testing.T) {
	f := notifyAPI()
	mail := api.ClusterMail{To: []string{"b@x.org"}, SetupProblems: map[string]string{"n2": "no relay" + evil, "n1": "no relay" + evil}}
	f.answers["GET /api/v1/cluster/mail"], f.answers["POST /api/v1/cluster/mail"] = mail, mail
	wantPage(t, f.submit(notificationsPath+"/mail", "from=a@x.org&to=b@x.org"), 200, "notice warn", "are saved, but", "!notice good")
	wantPage(t, f.visit("GET", notificationsPath), 200, "The setup of n1, n2 is incomplete", "No relay")

	f.answers["POST /api/v1/cluster/notify/test"] = api.NotifyTestResponse{Results: []api.NotifyTestResult{{Target: "b@x.org", Error: "no relay"}}}
	wantPage(t, f.submit(notificationsPath+"/mail", "from=a@x.org&to=b@x.org&test=1"), 200, "No relay", "!is incomplete")
}

func TestFailedTestIsNotGreen(t *testing.T) {
	f := notifyAPI()
	f.answers["POST /api/v1/cluster/mail"] = api.ClusterMail{}
	f.answers["POST /api/v1/cluster/notify/test"] = api.NotifyTestResponse{Results: []api.NotifyTestResult{{Target: "b@x.org", Error: "no response"}}}
	wantPage(t, f.submit(notificationsPath+"/mail", "from=a@x.org&to=b@x.org&test=1"), 200, "Saved the email settings", "notice bad", "No response", "!notice good")
}

// TestEditNotifyRule expects that an edit keeps the settings that the form does not show.
func TestEditNotifyRule(t *testing.T) {
	failed := []catalog.Outcome{catalog.OutcomeFailed}
	rules := []catalog.NotifyRule{
		{Name: "team", On: failed, To: []string{"author", "a@x.org"}, Domains: []string{"x.org"}, Products: []string{"a", "b"}},
		{Name: "chat", On: failed, To: []string{"webhook https://x.org/1"}, Format: catalog.FormatTeams, Secret: "key"},
		{Name: "status", On: failed, To: []string{"github"}, Secret: "gh", API: "https://git.x.org", Repos: []string{"x/*"}},
	}
	for _, tt := range []struct {
		name  string
		shown []string
		form  string
		sent  string
	}{
		{"team", []string{`value="author, a@x.org"`, `value="a, b"`, `value="failed" checked`, `!value="fixed" checked`},
			"to=author&product=&branch=", `{"name":"team","on":["good"],"to":["author"],"domains":["x.org"]}`},
		{"chat", []string{`value="https://x.org/1"`, `value="teams" selected`, `value="key"`},
			"url=https://x.org/2&format=text&secret=key&product=a&branch=", `{"name":"chat","product":"a","on":["good"],"to":["webhook https://x.org/2"],"secret":"key","format":"text"}`},
		{"status", []string{"reports a commit status", `!name="to"`, `!value="alarm"`},
			"product=&branch=main", `{"name":"status","branch":"main","on":["good"],"to":["github"],"secret":"gh","api":"https://git.x.org","repos":["x/*"]}`},
	} {
		f := notifyAPI(rules...)
		wantPage(t, f.visit("GET", editRulePath(tt.name)), 200, append(tt.shown, "Save rule", "Remove rule")...)
		form := "revision=notify.1&name=" + tt.name + "&" + tt.form
		wantPage(t, f.submit(notificationsPath+"/edit", form), 400, "Select at least one event", "Edit the rule "+tt.name)
		wantPage(t, f.submit(notificationsPath+"/edit", form+"&on=good"), 200, "Saved the rule "+tt.name)
		if !f.wasAsked("POST /api/v1/cluster/notify " + tt.sent + " based on notify.1") {
			t.Errorf("editing %s sent %q, want %s", tt.name, f.asked, tt.sent)
		}
	}
	f := notifyAPI()
	wantPage(t, f.submit(notificationsPath+"/edit", "name=gone&to=author&on=good&product=&branch="), 400, "There is no rule named")
	if f.wasAsked("POST") {
		t.Errorf("editing a removed rule has created it again: %q", f.asked)
	}
}
