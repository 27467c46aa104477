package catalog_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestMatchPattern(t *testing.T) {
	for _, tt := range []struct {
		pattern, s string
		want       bool
	}{
		{"app", "app", true}, {"app", "app2", false}, {"app", "", false},
		{"*", "", true}, {"*", "feature/a", true}, {"feature/*", "feature/a/b", true}, {"feature/*", "feature", false},
		{"*.dll", "a.dll", true}, {"*.dll", "a.dll.pdb", false},
		{"a*b*c", "a-b-c", true}, {"a*b*c", "abc", true}, {"a*b*c", "ac", false}, {"a*b*b", "ab", false}, {"ab*ba", "aba", false},
		{"a**c", "abc", true}, {"a[b]", "a[b]", true}, {"a?", "ab", false},
	} {
		if got := catalog.MatchPattern(tt.pattern, tt.s); got != tt.want {
			t.Errorf("MatchPattern(%q, %q) = %v, want %v", tt.pattern, tt.s, got, tt.want)
		}
	}
	s := catalog.Settings{IgnoredModules: []string{"Driver*.dll"}}
	if !catalog.IgnoresSymbol(s.IgnoredModules, "driver7.DLL", "1") || catalog.IgnoresSymbol(s.IgnoredModules, "app.dll", "1") {
		t.Error("IgnoresSymbol: want driver7.DLL and not app.dll")
	}
}

func TestNotifyRules(t *testing.T) {
	mail := catalog.NotifyRule{Name: "app", On: []catalog.Outcome{catalog.OutcomeGood}, To: []string{catalog.TargetAuthor, "a@example.com"}}
	status := catalog.NotifyRule{Name: "status", On: []catalog.Outcome{catalog.OutcomeFailed}, To: []string{catalog.TargetGitHub},
		Secret: "github", API: "https://api.github.com", Repos: []string{"example/app"}}
	settings := func(rules ...catalog.NotifyRule) catalog.Settings {
		return catalog.Settings{Replicas: 3, MailFrom: "symkeep@example.com", NotifyRules: rules}
	}
	if err := settings(mail, status).Validate(); err != nil {
		t.Errorf("Validate = %v", err)
	}
	if !mail.Wants(catalog.OutcomeFixed) || mail.Wants(catalog.OutcomeFailed) {
		t.Error("a rule for good packages: want fixed and not failed ones")
	}
	if err := (catalog.Settings{Replicas: 3, NotifyRules: []catalog.NotifyRule{mail}}).Validate(); err == nil || !strings.Contains(errmsg.Line(err), "mail set --from") {
		t.Errorf("Validate without a sender = %v, want the command that sets it", err)
	}
	if err := settings(mail, mail).Validate(); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("Validate of two rules of one name = %v, want ErrInvalid", err)
	}
	for name, edit := range map[string]func(m, s *catalog.NotifyRule){
		"no name":             func(m, _ *catalog.NotifyRule) { m.Name = "" },
		"no verdict":          func(m, _ *catalog.NotifyRule) { m.On = nil },
		"unknown verdict":     func(m, _ *catalog.NotifyRule) { m.On = []catalog.Outcome{"bad"} },
		"no target":           func(m, _ *catalog.NotifyRule) { m.To = nil },
		"webhook among mails": func(m, _ *catalog.NotifyRule) { m.To = append(m.To, catalog.TargetWebhook+"https://chat.example.com") },
		"secret for mail":     func(m, _ *catalog.NotifyRule) { m.Secret = "x" },
		"repository for mail": func(m, _ *catalog.NotifyRule) { m.Repos = []string{"x"} },
		"control character":   func(m, _ *catalog.NotifyRule) { m.Product = "a\x00" },
		"too long":            func(m, _ *catalog.NotifyRule) { m.Product = strings.Repeat("a", catalog.MaxText+1) },
		"no secret":           func(_, s *catalog.NotifyRule) { s.Secret = "" },
		"no API":              func(_, s *catalog.NotifyRule) { s.API = "" },
		"no repository":       func(_, s *catalog.NotifyRule) { s.Repos = nil },
	} {
		m, s := mail, status
		edit(&m, &s)
		if err := settings(m, s).Validate(); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("%s: Validate = %v, want ErrInvalid", name, err)
		}
	}
	for _, bad := range [][]string{{""}, {"a", "a"}, {"a\x00"}, make([]string, catalog.MaxIgnoredModules+1)} {
		if err := (catalog.Settings{Replicas: 3, IgnoredModules: bad}).Validate(); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("Validate of %d ignored modules = %v, want ErrInvalid", len(bad), err)
		}
	}
}

func TestUnknownTargetIsNotEmail(t *testing.T) {
	for target, want := range map[string]bool{
		"a@example.org": true, catalog.TargetAuthor: true, `"Team: QA" <qa@example.org>`: true, "team:a@example.org;": true,
		catalog.TargetGitHub: false, catalog.TargetWebhook + "https://example.org/a@b": false, "matrix:@ci:example.org": false, "pager": false,
		"chat https://example.org/@ci": false,
	} {
		if got := (catalog.NotifyRule{To: []string{target}}).Mails(); got != want {
			t.Errorf("Mails() for %q = %t, want %t", target, got, want)
		}
	}
}

func TestIgnoresSymbolByID(t *testing.T) {
	const id = "D249D99D0C4049318610F4E4FB0B69361"
	for _, tt := range []struct {
		pattern, module string
		want            bool
	}{
		{id, "app.pdb", true},
		{"d249d99d", "app.pdb", true},
		{"d249d99d*", "app.pdb", true},
		{"d249d99d", "", true},
		{"d*", "", true},
		{"d*", "app.pdb", false},
		{"d249", "app.pdb", false},
		{"unknown", "", false},
	} {
		if got := catalog.IgnoresSymbol([]string{tt.pattern}, tt.module, id); got != tt.want {
			t.Errorf("IgnoresSymbol(%q, %q) = %t, want %t", tt.pattern, tt.module, got, tt.want)
		}
	}
}
