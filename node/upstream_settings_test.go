package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
)

// TestUpstreamsForOperators adds an upstream as an operator does, and follows it through find, the list of missing symbols, the status
// and the pages.
func TestUpstreamsForOperators(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		n, ctx, settings := nodes[1], t.Context(), nodes[1].upstreamSettings()
		own, offered, absent := breakpad(1, 100), breakpad(2, 100), breakpad(3, 100)
		private := strings.ReplaceAll(absent.lookup(), "lib3", "lib1")
		nodes[0].push("own", own)
		n.misses(offered.lookup())

		v := &vendor{t: t, handlers: map[string]http.HandlerFunc{"": http.NotFound}}
		v.offer(offered.lookup(), offered.bytes)
		if _, err := settings.AddUpstream(ctx, api.AddUpstreamRequest{Upstream: catalog.Upstream{Name: "Vendor", URL: startServer(t, v).URL + "/", Never: []string{"acme*"}}}); err != nil {
			t.Fatal(err)
		}
		finds := func(path string, want api.Answer, text string) {
			t.Helper()
			for _, n := range nodes {
				if got, err := n.explainer.FindKeys(ctx, []api.FindQuery{{Q: path}}); err != nil || got[0].Answer != want || !strings.Contains(got[0].Text, text) {
					t.Errorf("find %s on %s = %+v, %v, want %s with %q", path, n.cfg.Name, got, err, want, text)
				}
			}
		}
		finds(offered.lookup(), api.AnswerNeverSeen, "upstream vendor will be queried the next time")
		v.wantRequests("lib", 0)

		for path, passes := range map[string]bool{"": true, own.lookup(): true, offered.lookup(): true, absent.lookup(): false, private: false} {
			got, err := settings.TestUpstreams(ctx, api.TestUpstreamsRequest{Name: "VENDOR", Key: path})
			if err != nil || got.Passed != passes || len(got.Upstreams[0].Nodes) != len(nodes) {
				t.Errorf("test of %q = %+v, %v, want a result of each node, and passed: %t", path, got, err, passes)
			}
		}
		n.misses(absent.lookup())
		n.misses(private)
		finds(own.lookup(), api.AnswerServed, "served from package")
		finds(offered.lookup(), api.AnswerUpstream, "served by upstream vendor")
		finds(absent.lookup(), api.AnswerNeverSeen, "upstream vendor does not have it")
		finds(private, api.AnswerNeverSeen, "upstream vendor is not queried: private name")
		v.wantRequests("lib1", 0)
		if got, err := nodes[2].missingSymbols.ListMissing(ctx, api.MissingQuery{}); err != nil || got.Total != 2 || len(got.Missing) != 2 {
			t.Errorf("missing = %+v, %v, want two symbols, and not the symbol of the upstream", got, err)
		}
		pages := visitor{t, n.web, "http://" + n.httpAdvertised}
		pages.want("/ui/missing", nil, "upstream vendor does not have it", "private name")
		pages.want("/ui/find?q="+offered.lookup(), nil, "Debuggers can download this file.", "Served by upstream vendor")

		v.handle("", hangs)
		late := breakpad(4, 100).lookup()
		n.misses(late)
		finds(late, api.AnswerNeverSeen, "upstream vendor is down: no response")
		finds(offered.lookup(), api.AnswerUpstream, "served by upstream vendor")
		pages.want("/ui/cluster", nil, "The cluster is healthy")
		pages.want("/ui/settings", nil, "Upstream vendor is down on")
		if got, err := settings.TestUpstreams(ctx, api.TestUpstreamsRequest{}); err != nil || got.Passed {
			t.Errorf("test of an upstream that hangs = %+v, %v", got, err)
		}

		if got, err := settings.RemoveUpstream(ctx, api.RemoveUpstreamRequest{Name: "Vendor"}); err != nil || len(got.Upstreams) > 0 {
			t.Fatalf("RemoveUpstream = %+v, %v", got, err)
		}
		finds(offered.lookup(), api.AnswerNeverSeen, "never seen")
		_, err := settings.TestUpstreams(ctx, api.TestUpstreamsRequest{Name: "vendor"})
		wantError(t, "test of a removed upstream", err, catalog.ErrNotFound)
	})
}

// TestUpstreamSecretByName expects that a node refuses a secret in the place of its name, and does not repeat it.
func TestUpstreamSecretByName(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.cfg.UpstreamSecretsFile = filepath.Join(t.TempDir(), "secrets")
		if err := os.WriteFile(n.cfg.UpstreamSecretsFile, []byte("sdk hunter2\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		n.start()
		awaitHealthy(t, n)
		for secret, accepted := range map[string]bool{"sdk": true, "hunter2": false} {
			r := api.AddUpstreamRequest{Upstream: catalog.Upstream{Name: "sdk", URL: "https://symbols.example.org", Secret: secret, Only: []string{"sdk*"}}, Replace: true}
			if _, err := n.upstreamSettings().AddUpstream(t.Context(), r); (err == nil) != accepted || err != nil && strings.Contains(errmsg.Line(err), secret) {
				t.Errorf("AddUpstream with the secret %s = %v", secret, err)
			}
		}
	})
}
