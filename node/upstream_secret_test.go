package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// TestUpstreamWithSecretNeedsToken requests files from every node, with a token before and after each anonymous request, so that all
// caches are involved.
func TestUpstreamWithSecretNeedsToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		secrets := filepath.Join(t.TempDir(), "secrets")
		if err := os.WriteFile(secrets, []byte("main hunter2\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes := startCluster(t, 3)
		for _, n := range nodes {
			n.Node.cfg.UpstreamSecretsFile = secrets
		}
		closed, removeClosed := addVendor(t, nodes, catalog.Upstream{Name: "main", Protocol: catalog.ProtocolSymSrv, Own: true, Secret: "main"})
		defer removeClosed()
		open, removeOpen := addVendor(t, nodes, symbolStore)
		defer removeOpen()
		ours, public := breakpad(1, 100), breakpad(2, 100)
		closed.offer(ours.lookup(), ours.bytes)
		open.offer(public.lookup(), public.bytes)
		secret, _ := nodes[0].addToken(access.Debugger, catalog.Grant{Role: catalog.RoleReader})
		wantAnonymous := func(when string, want int) {
			t.Helper()
			for _, n := range nodes {
				for _, r := range []struct {
					path string
					want int
				}{
					{"/t/" + secret + ours.lookup(), http.StatusOK}, {ours.lookup(), want}, {"/t/" + secret + ours.lookup(), http.StatusOK},
					{public.lookup(), http.StatusOK}, {"/t/" + secret + public.lookup(), http.StatusOK},
				} {
					if status, _ := n.get(r.path); status != r.want {
						t.Errorf("%s: GET %s from %s = %d, want %d", when, r.path, n.cfg.Name, status, r.want)
					}
				}
			}
		}
		wantAnonymous("in an open cluster", http.StatusOK)

		closed.propose(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
		wantAnonymous("with a closed API", http.StatusNotFound)
		resp, err := nodes[0].web.Get("http://" + nodes[0].httpAdvertised + ours.lookup())
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get(api.HeaderWithheld); got != api.WithheldUpstream {
			t.Errorf("the miss has the reason %q, want %q", got, api.WithheldUpstream)
		}
		if got, err := nodes[0].explainer.FindKeys(t.Context(), []api.FindQuery{{Q: ours.lookup()}}); err != nil || !strings.Contains(got[0].Next, "only with a token") {
			t.Errorf("find = %+v, %v, want it to mention the token", got, err)
		}
		allow := api.AddUpstreamRequest{Upstream: closed.Upstream, Replace: true}
		allow.AllowAnonymous = true

		closed.propose(raftfsm.ChangeSettings{Access: &catalog.Access{API: true, SourcesOpen: true}})
		wantAnonymous("with open sources", http.StatusNotFound)
		closed.propose(raftfsm.ChangeSettings{Access: &catalog.Access{API: true}})
		closed.propose(raftfsm.AddUpstream{Upstream: allow.Upstream, Replace: true})
		wantAnonymous("with --allow-anonymous", http.StatusOK)
	})
}
