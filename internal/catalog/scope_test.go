package catalog_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

func TestOpenSourcesWarning(t *testing.T) {
	for _, tt := range []struct {
		access catalog.Access
		warns  bool
	}{
		{catalog.Access{}, false},
		{catalog.Access{API: true}, false},
		{catalog.Access{API: true, SourcesOpen: true}, true},
		{catalog.Access{API: true, Sources: true}, false},
		{catalog.Access{API: true, Debuggers: true}, false},
	} {
		if got := tt.access.OpenSources(); (got != "") != tt.warns {
			t.Errorf("OpenSources with %+v = %q, want a warning: %t", tt.access, got, tt.warns)
		}
	}
}

// TestBypassWarning expects that the warning names exactly the flags that are needed to enforce a scope.
func TestBypassWarning(t *testing.T) {
	product, noSources := catalog.Scope{Products: []string{"app"}}, catalog.Scope{NoSources: true}
	flag := regexp.MustCompile(`--\w+`)
	for _, tt := range []struct {
		access catalog.Access
		scope  catalog.Scope
		flags  string
	}{
		{catalog.Access{}, catalog.Scope{}, ""},
		{catalog.Access{}, product, "--api"},
		{catalog.Access{SourcesOpen: true}, noSources, "--api --sources"},
		{catalog.Access{API: true}, product, ""},
		{catalog.Access{API: true, SourcesOpen: true}, product, "--sources"},
		{catalog.Access{API: true, Sources: true}, noSources, ""},
		{catalog.Access{API: true, Debuggers: true}, product, ""},
	} {
		_, warning := tt.access.Bypass(tt.scope)
		if got := strings.Join(flag.FindAllString(warning, -1), " "); got != tt.flags {
			t.Errorf("Bypass(%+v) with %+v = %q, want the flags %q", tt.scope, tt.access, warning, tt.flags)
		}
	}
}

// TestScopeOfLogin expects that a login reads exactly what one of its rules allows.
func TestScopeOfLogin(t *testing.T) {
	grant := func(role catalog.Role, products ...string) catalog.Grant {
		return catalog.Grant{Role: role, Products: products}
	}
	noSources := func(products ...string) catalog.Grant {
		return catalog.Grant{Role: catalog.RoleReader, Products: products, NoSources: true}
	}
	const reader, pusher, pushOnly = catalog.RoleReader, catalog.RolePusher, catalog.RolePushOnly
	const all = "app tool other system"
	for _, tt := range []struct {
		name           string
		grant, rule    catalog.Grant
		reads, sources string
	}{
		{"reader", grant(reader, "app"), catalog.Grant{}, "app", "app"},
		{"pusher", grant(pusher, "app"), catalog.Grant{}, "app system", "app system"},
		{"push-only", grant(pushOnly, "app"), catalog.Grant{}, "app system", ""},
		{"push-only for all", grant(pushOnly), catalog.Grant{}, all, ""},
		{"operator", grant(catalog.RoleOperator), noSources("app"), all, all},
		{"pusher and reader", grant(pusher, "app"), grant(reader, "tool"), "app tool system", "app tool system"},
		{"pusher and reader of all", grant(pusher, "app"), grant(reader), all, all},
		{"pusher and reader without sources", grant(pusher, "app"), noSources(), all, "app system"},
		{"push-only and reader", grant(pushOnly, "app"), grant(reader, "tool"), "app tool system", "tool"},
		{"two readers", noSources("app", "tool"), grant(reader, "app"), "app tool", "app"},
		{"pusher and push-only", catalog.Grant{Role: pushOnly, Products: []string{"app", "tool"}, PusherOf: []string{"app"}},
			grant(pushOnly, "tool"), "app tool system", "app system"},
	} {
		rules := map[string]catalog.JobRule{"matched": {Grant: tt.rule}, "unrelated": {Grant: grant(reader)}}
		token := catalog.Token{Grant: tt.grant, LoginRules: []string{"matched", "removed"}}.WithRules(rules)
		scope := token.ClosedScope()
		reads := strings.Join(slices.DeleteFunc(strings.Fields(all), scope.Products.Excludes), " ")
		sources := strings.Join(slices.DeleteFunc(strings.Fields(all), scope.HidesSourcesOf), " ")
		if reads != tt.reads || sources != tt.sources {
			t.Errorf("%s reads %q and the sources of %q, want %q and %q", tt.name, reads, sources, tt.reads, tt.sources)
		}
		if token.MayChange("other") != tt.grant.MayChange("other") {
			t.Errorf("%s: a rule has changed what the login may change", tt.name)
		}
	}
}

// TestOlderPersonalToken uses a token from the time when the rule of a pusher allowed reading all products.
func TestOlderPersonalToken(t *testing.T) {
	rules := map[string]catalog.JobRule{"app": {Grant: catalog.Grant{Role: catalog.RolePusher, Products: []string{"app"}}}, "all": {Grant: catalog.Grant{Role: catalog.RoleReader}}}
	for ids, want := range map[string]string{"app": "app system", "app all": ""} {
		token := catalog.Token{Grant: catalog.Grant{Role: catalog.RoleReader}, Personal: true, Owner: &catalog.TokenOwner{Rules: strings.Fields(ids)}}
		if got := strings.Join(token.WithRules(rules).Scope().Products, " "); got != want {
			t.Errorf("a personal token from the rules %q is limited to %q, want %q", ids, got, want)
		}
	}
}
