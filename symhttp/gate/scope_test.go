package gate

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

func TestScopedTokens(t *testing.T) {
	w := newWorld(t, closedAPI)
	scoped := w.grant(catalog.RolePusher, "app")
	w.want("a scoped token on a route that doesn't filter", post(local, bearer(scoped)), catalog.RoleReader, api.ErrRefused)
	for secret, mayChangeTool := range map[string]bool{scoped: false, w.grant(catalog.RolePusher): true} {
		rc := post(local, bearer(secret))
		if err := errors.Join(w.AuthorizeFiltered(rc, catalog.RolePusher, HeaderSecret), AuthorizeScope(rc, catalog.RolePusher)); err != nil {
			t.Fatal(err)
		}
		ctx := WithCaller(t.Context(), rc)
		if err := errors.Join(AuthorizeProduct(ctx, "app"), w.AuthorizePackage(ctx, string(appPackage))); err != nil {
			t.Errorf("its own product: %v", err)
		}
		for _, err := range []error{AuthorizeProduct(ctx, "tool"), w.AuthorizePackage(ctx, string(toolPackage))} {
			if !errors.Is(err, refusedUnless(mayChangeTool)) {
				t.Errorf("another product: error = %v, want it allowed: %t", err, mayChangeTool)
			}
		}
		for _, id := range []string{"no ID", string(catalog.NewPackageID(time.UnixMilli(3)))} {
			if err := w.AuthorizePackage(ctx, id); (err == nil) != mayChangeTool {
				t.Errorf("the package %q: error = %v, want it left to the route: %t", id, err, mayChangeTool)
			}
		}
		if access.ScopeOf(ctx).Products.Excludes("tool") == mayChangeTool {
			t.Errorf("scope = %+v, want it to include another product: %t", access.ScopeOf(ctx), mayChangeTool)
		}
	}
	if err := AuthorizeProduct(t.Context(), "app"); err != nil {
		t.Errorf("a request without a token: %v", err)
	}
}

func TestPushOnlyTokensDestroyNothing(t *testing.T) {
	w := newWorld(t, closedAPI)
	destroy := func(secret, product string) error {
		rc := post(local, bearer(secret))
		if err := cmp.Or(w.AuthorizeFiltered(rc, catalog.RolePushOnly, HeaderSecret), AuthorizeDestructive(rc)); err != nil {
			return err
		}
		return AuthorizeProduct(WithCaller(t.Context(), rc), product)
	}
	mixed := w.add(catalog.Token{Grant: catalog.Grant{Role: catalog.RolePushOnly, Products: []string{"app", "tool"}, PusherOf: []string{"app"}}})
	for i, tt := range []struct {
		secret, product string
		allowed         bool
	}{{w.grant(catalog.RolePusher), "app", true}, {w.grant(catalog.RolePushOnly), "app", false}, {mixed, "app", true}, {mixed, "tool", false}} {
		if err := destroy(tt.secret, tt.product); !errors.Is(err, refusedUnless(tt.allowed)) {
			t.Errorf("case %d: error = %v, want it allowed: %t", i, err, tt.allowed)
		}
	}
}

func TestWhoReadsSources(t *testing.T) {
	for _, tt := range []struct {
		settings          catalog.Access
		byAPI, byDebugger bool // without a token, and with a push-only one
	}{
		{catalog.Access{}, true, true},
		{catalog.Access{Sources: true}, false, false},
		{closedAPI, false, false},
		{catalog.Access{API: true, SourcesOpen: true}, false, true},
	} {
		w := newWorld(t, tt.settings)
		pushOnly, reader := w.grant(catalog.RolePushOnly), w.grant(catalog.RoleReader)
		noSources := w.add(catalog.Token{Grant: catalog.Grant{Role: catalog.RoleReader, NoSources: true}})
		for secret, want := range map[string][2]bool{"": {tt.byAPI, tt.byDebugger}, pushOnly: {tt.byAPI, tt.byDebugger}, reader: {true, true}, noSources: {}} {
			byAPI, byDebugger := post(local, bearer(secret)), post(local, bearer(secret))
			apiErr, debuggerErr := w.AuthorizeFiltered(byAPI, catalog.RoleReader, HeaderSecret), w.AuthorizeDebugger(byDebugger, "")
			got := [2]bool{apiErr == nil && MayReadSources(byAPI), debuggerErr == nil && MayReadSources(byDebugger)}
			if got != want {
				t.Errorf("%+v: %+v reads sources by the API and as a debugger: %v, want %v", tt.settings, w.tokens[access.Hash(secret)].Grant, got, want)
			}
			if isAnonymous := secret == "" && !tt.byAPI; ScopeOf(byDebugger).Anonymous != isAnonymous {
				t.Errorf("%+v: scope = %+v, want anonymous: %t", tt.settings, ScopeOf(byDebugger), isAnonymous)
			}
			if mayRead, err := w.MayReadSourcesIn(t.Context(), byDebugger, appPackage); err != nil || mayRead != want[1] {
				t.Errorf("%+v: MayReadSourcesIn = %t, %v, want %t", tt.settings, mayRead, err, want[1])
			}
			AllowSourceMetadata(byDebugger)
			if got := MayReadSources(byDebugger); got != (want[1] || secret == pushOnly) {
				t.Errorf("%+v: %+v sees which sources exist: %t", tt.settings, w.tokens[access.Hash(secret)].Grant, got)
			}
		}
	}
}

func TestSourcesOfSomeProducts(t *testing.T) {
	w := newWorld(t, closedAPI)
	secret := w.add(catalog.Token{Grant: catalog.Grant{Role: catalog.RolePushOnly, PusherOf: []string{"app"}}})
	rc := post(local, bearer(secret))
	if err := w.AuthorizeFiltered(rc, catalog.RoleReader, HeaderSecret); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[catalog.PackageID]bool{appPackage: true, toolPackage: false, "unknown": false} {
		if got, _ := w.MayReadSourcesIn(t.Context(), rc, id); got != want {
			t.Errorf("MayReadSourcesIn(%s) = %t, want %t", id, got, want)
		}
	}
}
