package symhttp_test

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/requestlog"
)

func (w *world) WatchRequests(_ context.Context, from netip.Addr, test string) (api.DebuggerRequests, error) {
	return api.DebuggerRequests{From: from.String(), Requests: w.OwnRequests(from, test)}, w.called("requests")
}

func (w *world) OwnRequests(from netip.Addr, test string) []api.DebuggerRequest {
	return []api.DebuggerRequest{{Node: "n1", Path: "/" + from.String(), Client: test}}
}

// TestRememberRequests checks that only the requests of debuggers are recorded, with their status.
func TestRememberRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.add(t, "foo.pdb", noise(500, 1), pdbKey)
	p, here := w.public(t), netip.MustParseAddr("127.0.0.1")
	p.Requests = &requestlog.Requests{}
	addr := start(t, testConfig(), p)
	ask(t, addr, "GET", pdbPath) // nobody watches
	p.Requests.Watch(here, "", time.Now())
	secret := w.grant(access.Debugger, catalog.RoleReader)
	for _, path := range []string{pdbPath, pdbPath, "/t/" + secret + "/bar.pdb/1/bar.pdb", "/livez", "/api/v1/find?q=1", "/ui/", "/metrics"} {
		ask(t, addr, "GET", path, "User-Agent: test/1")
	}
	w.set(func() { w.access.Debuggers, w.version = true, w.version+1 })
	ask(t, addr, "GET", pdbPath)
	var got []string
	for _, q := range p.Requests.Watch(here, "", time.Now()) {
		got = append(got, strconv.Itoa(q.Status)+" "+q.Method+" "+q.Path+" "+q.Client)
	}
	want := []string{"200 GET " + pdbPath + " test/1", "200 GET " + pdbPath + " test/1", "404 GET /bar.pdb/1/bar.pdb test/1", "401 GET " + pdbPath + " "}
	if !slices.Equal(got, want) {
		t.Errorf("requests = %q, want %q", got, want)
	}
}

func TestDebuggerRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r, err := client(t, start(t, testConfig(), w.public(t))).DebuggerRequests(t.Context(), "7")
	if err != nil || r.From != "127.0.0.1" || len(r.Requests) != 1 || r.Requests[0].Path != "/127.0.0.1" || r.Requests[0].Client != "7" {
		t.Errorf("DebuggerRequests = %+v, %v, want those from 127.0.0.1", r, err)
	}
}
