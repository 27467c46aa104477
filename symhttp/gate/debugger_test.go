package gate

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

func TestDebuggerTokens(t *testing.T) {
	for _, closed := range []bool{false, true} {
		w := newWorld(t, catalog.Access{API: true, Debuggers: closed})
		reader := catalog.Grant{Role: catalog.RoleReader, Products: []string{"app"}}
		valid, apiToken := w.add(catalog.Token{Debugger: true, Grant: reader}), w.add(catalog.Token{Grant: reader})
		expired := w.add(catalog.Token{Debugger: true, Grant: reader, Expires: time.Now().Add(-time.Second)})
		for _, tt := range []struct {
			what, from, inPath, inHeader string
			allowed                      bool
		}{
			{"no token", remote, "", "", !closed},
			{"a token in the path", remote, valid, "", true},
			{"a token in upper case", remote, strings.ToUpper(valid), "", true},
			{"a token in a header", remote, "", valid, true},
			{"an API token in a header", local, "", apiToken, true},
			{"an API token over plain HTTP", remote, "", apiToken, false},
			{"an API token in the path", local, apiToken, "", false},
			{"an expired token", remote, expired, "", !closed},
			{"an unknown token", remote, access.NewSecret(access.Debugger), "", !closed},
			{"a mistyped token", remote, "skd_TOKEN", "", !closed},
			{"an unknown API token", local, "", access.NewSecret(access.API), !closed},
		} {
			rc := post(tt.from, bearer(tt.inHeader))
			if err := w.AuthorizeDebugger(rc, tt.inPath); !errors.Is(err, refusedUnless(tt.allowed)) {
				t.Errorf("%s, closed: %t: error = %v, want it allowed: %t", tt.what, closed, err, tt.allowed)
			}
			sent := tt.inPath + tt.inHeader
			hasToken := tt.allowed && (strings.EqualFold(sent, valid) || sent == apiToken)
			if isWrong := sent != "" && !hasToken; (DebuggerTokenError(rc) != nil) != isWrong {
				t.Errorf("%s: token error = %v, want one: %t", tt.what, DebuggerTokenError(rc), isWrong)
			}
			if tt.allowed && MayReadSources(rc) != hasToken {
				t.Errorf("%s: may read sources: %t", tt.what, !hasToken)
			}
			if DebuggerHasToken(rc) != hasToken || ScopeOf(rc).Products.Excludes("tool") != hasToken {
				t.Errorf("%s: has a token: %t, scope = %+v, want %t and its scope", tt.what, DebuggerHasToken(rc), ScopeOf(rc), hasToken)
			}
		}
		if w.ClosesOnlySources() == closed {
			t.Errorf("closed: %t: ClosesOnlySources = %[1]t", closed)
		}
	}
}

func TestCutSecret(t *testing.T) {
	secret := access.NewSecret(access.Debugger)
	for uri, want := range map[string]string{ // "" means that nothing is cut
		"/t/" + secret + "/a.pdb/1/a.pdb": "/a.pdb/1/a.pdb", "//T/" + secret + "/a": "/a", "/t/" + secret: "/", "/t/" + secret + "?q": "/?q",
		"http://host/t/" + secret + "/a": "http://host/a", "/t/" + secret + "/http://host/a": "/http://host/a",
		"/t/sketch.pdb/1": "", "/a/" + secret: "", "/a/t/" + secret: "", "": "",
	} {
		rc := post(remote)
		rc.Request.SetRequestURI(uri)
		got, isCut := CutSecret(rc), want != ""
		if (got == secret) != isCut || HadSecretInPath(rc) != isCut || string(rc.Request.Header.RequestURI()) != cmp.Or(want, uri, "/") {
			t.Errorf("CutSecret(%s) = %q, and leaves %s, want %q", uri, got, rc.Request.Header.RequestURI(), want)
		}
	}
}

func TestInvalidDebuggerIsReportedHourly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, secret := newWorld(t, closedAPI), access.NewSecret(access.Debugger)
		wantReport := func(when, secret, label string, want bool) {
			t.Helper()
			rc := post(remote)
			if err := w.AuthorizeDebugger(rc, secret); err != nil {
				t.Fatal(err)
			}
			origin, got := w.ReportDebugger(rc)
			if got != want || want && (origin.Label != label || origin.Addr != remote) {
				t.Errorf("%s: reported: %t, as %+v, want %t", when, got, origin, want)
			}
		}
		wantReport("no token", "", "", false)
		wantReport("a mistyped token", "skd_TOKEN", "", true)
		wantReport("another unknown token", access.NewSecret(access.Debugger), "", false)
		wantReport("an expired token", w.add(catalog.Token{Debugger: true, Label: "old", Expires: time.Now().Add(-time.Second)}), "old", true)
		w.tokenErr = &catalog.RevokedError{Label: "laptop"}
		wantReport("the first request", secret, "laptop", true)
		wantReport("the second request", secret, "laptop", false)
		time.Sleep(reportEvery)
		wantReport("an hour later", secret, "laptop", true)
	})
}
