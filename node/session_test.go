package node

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// withCookie sends a request without following redirects. cookie may be nil.
func (n *testNode) withCookie(method, path string, cookie *http.Cookie) (status int, set []*http.Cookie) {
	n.t.Helper()
	req, _ := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.httpAdvertised+path, nil)
	if cookie != nil {
		req.AddCookie(cookie)
	}
	resp, err := n.web.Transport.RoundTrip(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode, resp.Cookies()
}

func (n *testNode) beginSession(secret string) *http.Cookie {
	n.t.Helper()
	status, set := n.withCookie("POST", "/ui/login?token="+secret, nil)
	if len(set) != 1 || strings.Contains(set[0].Value, secret) || set[0].Expires.IsZero() {
		n.t.Fatalf("login = %d with the cookies %v, want one that expires and is not the token", status, set)
	}
	return set[0]
}

// lastAudited returns the newest entry of the node's audit log.
func (n *testNode) lastAudited() audit.Entry {
	n.t.Helper()
	time.Sleep(time.Second)
	entries, err := n.reporter.OwnAuditLog(api.AuditQuery{Limit: 1})
	if err != nil || len(entries) != 1 {
		n.t.Fatalf("audit log = %v, %v", entries, err)
	}
	return entries[0]
}

// TestSessionInCluster follows sessions through a restart, a logout, a new cluster key and a revocation.
func TestSessionInCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		want := func(what string, cookie *http.Cookie, want int) {
			t.Helper()
			for _, n := range nodes {
				if got, _ := n.withCookie("GET", "/api/v1/whoami", cookie); got != want {
					t.Errorf("%s on %s = %d, want %d", what, n.name, got, want)
				}
			}
		}
		secret, row := nodes[0].addToken(access.API, catalog.Grant{Role: catalog.RoleReader})
		office, home := nodes[0].beginSession(secret), nodes[0].beginSession(secret)
		want("a new session", office, 200)
		if e := nodes[0].lastAudited(); e.Action != audit.ActionLogin || e.Outcome != audit.Done || e.Token != row.ID() {
			t.Errorf("audit entry = %#v, want the login", e)
		}

		nodes[1].stay()
		nodes[1].halt()
		nodes[1].start()
		awaitHealthy(t, nodes...)
		nodes[1].withCookie("POST", "/ui/logout", office)
		want("a session after its logout", office, 401)
		want("another session after a restart", home, 200)

		eventually(t, time.Minute, func() bool {
			p, err := nodes[0].memberChanges.ChangeKeys(t.Context(), api.KeysRequest{Goal: api.KeysSecure})
			return err == nil && p.Done
		}, func() string { return "the cluster has no key" })
		want("a session from before the key", home, 401)
		home = nodes[1].beginSession(secret)
		want("a session with the key", home, 200)

		if _, err := nodes[0].tokenRegistry.RevokeTokens(t.Context(), api.RevokeRequest{Tokens: []string{row.ID()}}); err != nil {
			t.Fatal(err)
		}
		want("a session of a revoked token", home, 401)
		if e := nodes[0].lastAudited(); e.Outcome != audit.Refused || e.Label != row.Label {
			t.Errorf("audit entry = %#v, want a refusal that names the revoked token", e)
		}
	})
}

// TestAuditOfTests runs each kind of test against a server that works, and then against one that doesn't.
func TestAuditOfTests(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, ctx := startCluster(t, 1)[0], t.Context()
		var broken atomic.Bool
		server := startServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if broken.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			} else if r.Method != "POST" {
				w.WriteHeader(http.StatusNotFound)
			}
		}))
		want := func(what string, outcome audit.Outcome) {
			t.Helper()
			e := n.lastAudited()
			hasReason := e.Error != "" && !strings.Contains(e.Error, "private-path")
			if !strings.HasSuffix(e.Action, "/test") || e.Outcome != outcome || hasReason != (outcome == audit.Failed) {
				t.Errorf("audit entry for %s = %#v, want %s", what, e, outcome)
			}
		}
		n.c.TestNotify(ctx, api.NotifyTestRequest{})
		want("a notification to nobody", audit.Failed)

		_, ruleErr := n.c.SetNotifyRule(ctx, catalog.NotifyRule{Name: "hook", To: []string{catalog.TargetWebhook + server.URL + "/private-path"}})
		_, upstreamErr := n.c.AddUpstream(ctx, api.AddUpstreamRequest{Upstream: catalog.Upstream{Name: "vendor", URL: server.URL, Never: []string{"acme*"}}})
		if ruleErr != nil || upstreamErr != nil {
			t.Fatal(ruleErr, upstreamErr)
		}
		n.c.TestUpstreams(ctx, api.TestUpstreamsRequest{Key: breakpad(1, 100).lookup()})
		want("a file that the upstream lacks", audit.Failed)
		for _, outcome := range []audit.Outcome{audit.Done, audit.Failed} {
			broken.Store(outcome == audit.Failed)
			n.c.TestNotify(ctx, api.NotifyTestRequest{})
			want("a webhook", outcome)
			n.c.TestUpstreams(ctx, api.TestUpstreamsRequest{})
			want("an upstream", outcome)
		}
	})
}
