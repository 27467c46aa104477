package tokens

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/clustertest"
)

// newBrowsers returns the sessions of a cluster without a key, and a token of it.
func newBrowsers(t *testing.T) (Browsers, api.TokenResponse) {
	r := newRegistry(clustertest.New(t))
	token, err := r.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	if err != nil {
		t.Fatal(err)
	}
	return Browsers{Tokens: r, Cluster: func() catalog.ClusterID { return "one" }}, token
}

func wantSession(t *testing.T, b Browsers, what, cookie string, want error) access.Session {
	t.Helper()
	s, err := b.OpenSession(cookie)
	if !errors.Is(err, want) {
		t.Errorf("OpenSession(%s) = %v, want %v", what, err, want)
	}
	return s
}

func TestSessionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, token := newBrowsers(t)
		long, _ := b.BeginSession(token.Secret, time.Time{})
		short, _ := b.BeginSession(token.Secret, time.Now().Add(time.Hour))
		bounded, _ := b.BeginSession(token.Secret, time.Now().Add(2*sessionLife))
		time.Sleep(time.Hour)
		wantSession(t, b, "a session of an expired token", short, catalog.ErrNotFound)
		time.Sleep(sessionLife - time.Hour - time.Second)
		wantSession(t, b, "a session in its last second", long, nil)
		time.Sleep(time.Second)
		wantSession(t, b, "an expired session", long, catalog.ErrNotFound)
		wantSession(t, b, "an expired session of a token that lasts longer", bounded, catalog.ErrNotFound)
	})
}

// TestSessionOfClone uses a restored copy, which has the same tokens.
func TestSessionOfClone(t *testing.T) {
	b, token := newBrowsers(t)
	clone := b
	clone.Cluster = func() catalog.ClusterID { return "two" }
	cookie, _ := b.BeginSession(token.Secret, time.Time{})
	wantSession(t, clone, "another cluster's session", cookie, catalog.ErrNotFound)
	wantSession(t, b, "a token", token.Secret, catalog.ErrNotFound)
	if b.SessionCookie() == clone.SessionCookie() {
		t.Errorf("both clusters use the cookie %s", b.SessionCookie())
	}
}

func TestLogoutEndsOneSession(t *testing.T) {
	b, token := newBrowsers(t)
	office, _ := b.BeginSession(token.Secret, time.Time{})
	home, _ := b.BeginSession(token.Secret, time.Time{})
	row, _ := b.Tokens.Token(access.Hash(token.Secret))
	ctx := access.WithCaller(t.Context(), access.Caller{Token: row, Session: wantSession(t, b, "a new session", office, nil).ID})
	if _, err := b.Tokens.EndSession(ctx); err != nil {
		t.Fatal(err)
	}
	wantSession(t, b, "a session after its logout", office, catalog.ErrNotFound)
	wantSession(t, b, "another browser's session", home, nil)
	if all, err := b.Tokens.cfg.Catalog.Tokens(); err != nil || len(all) != 1 || all[0].Hash != row.Hash {
		t.Errorf("tokens after the logout = %+v, %v, want only the one that was entered", all, err)
	}
}
