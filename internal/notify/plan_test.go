package notify_test

import (
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
)

func TestRecipients(t *testing.T) {
	const author, pusher = "ann@dev.corp.example", "bob@corp.example"
	failed, fixed, good := catalog.OutcomeFailed, catalog.OutcomeFixed, catalog.OutcomeGood
	list := catalog.NotifyRule{Name: "app", Product: "app*", Branch: "main", On: []catalog.Outcome{failed}, To: []string{"app@corp.example"}}
	all := catalog.NotifyRule{Name: "qa", On: []catalog.Outcome{good, failed}, To: []string{"QA <qa@corp.example>", catalog.TargetPusher}}
	outside := catalog.NotifyRule{Name: "all", On: []catalog.Outcome{failed}, To: []string{catalog.TargetAuthor}, Domains: []string{"*"}}
	for _, tt := range []struct {
		name    string
		rules   []catalog.NotifyRule
		labels  map[string]string
		outcome catalog.Outcome
		want    []string
	}{
		{"default", nil, map[string]string{"author": author, "pusher": pusher}, failed, []string{author, "dev@corp.example"}},
		{"fixed", nil, map[string]string{"author": author}, fixed, []string{author, "dev@corp.example"}},
		{"good", nil, map[string]string{"author": author}, good, nil},
		{"no author", nil, map[string]string{"pusher": pusher}, failed, []string{pusher, "dev@corp.example"}},
		{"nobody known", nil, nil, failed, []string{"dev@corp.example"}},
		{"author hides the address", nil, map[string]string{"author": "1+ann@users.noreply.corp.example", "pusher": pusher}, failed, []string{pusher, "dev@corp.example"}},
		{"author elsewhere", nil, map[string]string{"author": "ann@example.net"}, failed, []string{"dev@corp.example"}},
		{"author in the parent domain", nil, map[string]string{"author": "ann@example"}, failed, []string{"dev@corp.example"}},
		{"author is no address", nil, map[string]string{"author": "a@corp.example, b@corp.example"}, failed, []string{"dev@corp.example"}},
		{"author is on the list", nil, map[string]string{"author": "Dev@corp.example"}, failed, []string{"Dev@corp.example"}},
		{"own rule", []catalog.NotifyRule{list}, map[string]string{"branch": "main", "author": author}, failed, []string{"app@corp.example"}},
		{"own rule, another outcome", []catalog.NotifyRule{list}, map[string]string{"branch": "main", "author": author}, fixed, nil},
		{"another branch", []catalog.NotifyRule{list}, map[string]string{"branch": "dev"}, failed, []string{"dev@corp.example"}},
		{"two rules", []catalog.NotifyRule{list, all}, map[string]string{"branch": "main", "pusher": "qa@corp.example"}, failed, []string{"app@corp.example", "QA <qa@corp.example>"}},
		{"good includes fixed", []catalog.NotifyRule{all}, nil, fixed, []string{"QA <qa@corp.example>"}},
		{"any domain", []catalog.NotifyRule{outside}, map[string]string{"author": "ann@example.net"}, failed, []string{"ann@example.net"}},
		{"a webhook is no rule for mail", []catalog.NotifyRule{hook("chat", "https://chat.example.org")}, nil, failed, []string{"dev@corp.example"}},
	} {
		s := catalog.Settings{MailFrom: "symkeep@corp.example", MailTo: []string{"dev@corp.example"}, NotifyRules: tt.rules}
		if got := notify.Addresses(s, catalog.Package{Product: "app2", Labels: tt.labels}, tt.outcome); !slices.Equal(got, tt.want) {
			t.Errorf("%s: mail goes to %q, want %q", tt.name, got, tt.want)
		}
	}
	if got := notify.Addresses(catalog.Settings{MailFrom: "symkeep@corp.example"}, catalog.Package{Labels: map[string]string{"author": author}}, failed); got != nil {
		t.Errorf("without rules and lists, mail goes to %q, want nobody", got)
	}
	s := catalog.Settings{MailFrom: "symkeep@corp.example", NotifyRules: []catalog.NotifyRule{all}}
	for _, label := range []string{pusher, catalog.LoginLabel + " " + pusher} {
		p := catalog.Package{Origin: &catalog.Origin{Label: label}}
		if got := notify.Addresses(s, p, failed); !slices.Contains(got, pusher) {
			t.Errorf("token %q: mail goes to %q, want the address in the label", label, got)
		}
	}
}

// TestWorkerFixed checks that a good package leads to a mail only after a failed one.
func TestWorkerFixed(t *testing.T) {
	t.Parallel()
	s := startServer(t, &server{})
	o := ruled(2)
	failure := fmt.Sprintf("<100.%s@%s>", o.notices[0].Package, cluster)
	for id, p := range o.packages {
		p.State, p.Errors, p.Warnings, p.Findings = catalog.StateGood, 0, 0, nil
		o.packages[id] = p
	}
	o.failed = map[catalog.PackageID]bool{o.notices[1].Package: true}
	start(t, o, relay(t, s, "smtp://%s", ""), nil)
	o.settle(t)
	if len(s.messages) != 1 || o.notices[0].Attempts != 0 || o.notices[1].Attempts != 1 {
		t.Errorf("%d mails, notices %+v, want one mail about the second", len(s.messages), o.notices)
	}
	m, err := mail.ReadMessage(strings.NewReader((<-s.got).data))
	if err != nil {
		t.Fatal(err)
	}
	if m.Header.Get("In-Reply-To") != failure || m.Header.Get("References") != failure {
		t.Errorf("header = %v, want a reply to %s", m.Header, failure)
	}
	if text, _ := mailParts(t, m); !strings.Contains(text, "version 1.2.3, package "+string(o.notices[0].Package)) {
		t.Errorf("text =\n%s\nwant the failed package", text)
	}
	if fix := o.notices[1].Fixes; fix == nil || fix.Seq != 100 {
		t.Errorf("recorded fix = %+v, want notice 100, so that the next leader sends the same outcome", fix)
	}
}

// TestWorkerLeftOut checks that a package without the damaged files of its build does not count as a fix.
func TestWorkerLeftOut(t *testing.T) {
	t.Parallel()
	s := startServer(t, &server{})
	o := ruled(1)
	for id, p := range o.packages {
		p.State, p.Errors, p.Findings, p.Labels = catalog.StateGood, 0, nil, map[string]string{catalog.LabelLeftOut: "1"}
		o.packages[id], o.failed = p, map[catalog.PackageID]bool{id: true}
	}
	start(t, o, relay(t, s, "smtp://%s", ""), nil)
	o.settle(t)
	if len(s.messages) != 0 {
		t.Errorf("%d mails, want none", len(s.messages))
	}
}
