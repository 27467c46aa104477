package cluster_test

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
)

// rewriting returns the URL of a proxy that edits the responses for a route such as "GET /path". edit gets the number of
// the request, from 0.
func rewriting[T any](t *testing.T, n *realnode.Node, route string, edit func(nth int, response *T)) string {
	var requests atomic.Int32
	proxy := n.Proxy(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method+" "+r.URL.Path != route {
			return false
		}
		nth := int(requests.Add(1)) - 1
		realnode.Rewrite(n, w, r, func(response *T) { edit(nth, response) })
		return true
	})
	return proxy.URL
}

// wantOutput runs a command that must succeed, and compares what it prints with two regular expressions.
func wantOutput(t *testing.T, line, wantStdout, wantStderr string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	err := runSimulated(t.Context(), ops.Env{Stdout: &stdout, Stderr: &stderr, Now: time.Now}, line)
	if err != nil || !regexp.MustCompile(wantStdout).Match(stdout.Bytes()) || !regexp.MustCompile(wantStderr).Match(stderr.Bytes()) {
		t.Errorf("%s = %v\nstdout, want %q:\n%s\nstderr, want %q:\n%s", line, err, wantStdout, &stdout, wantStderr, &stderr)
	}
}

// TestDrainProgress slows a drain down to one replica for each request.
func TestDrainProgress(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.SimulateCluster(t, 2)[0]
		slowDrain := func() string {
			return rewriting(t, n, "GET /api/v1/cluster", func(nth int, status *api.ClusterStatus) {
				left := int64(4 - nth) // the first request comes before the drain
				for i := range status.Nodes {
					status.Nodes[i].Drain = &api.DrainProgress{Blobs: left, Bytes: left << 20, Needed: left, Finished: left == 0}
				}
			})
		}
		wantOutput(t, "cluster drain n2 --wait --server "+slowDrain(), `^n2 is drained.*\n$`,
			`(?s)stores 3 replicas \(3\.0 MiB\).*1 replica \(1\.0 MiB\), of which 1 [^\n]*\d\.\d replicas per second, about \ds left`)
		wantOutput(t, "cluster drain n2 --wait --json --server "+slowDrain(), `^(\{.*"finished":false.*\}\n){3}\{.*"finished":true.*\}\n$`, `^$`)
	})
}

// TestScrubProgress shows a scrub while it runs. In virtual time, it would end at once.
func TestScrubProgress(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		slowScrub := func() string {
			return rewriting(t, n, "GET /api/v1/cluster/repl", func(nth int, status *api.ReplResponse) {
				if nth <= 1 {
					status.Nodes[0].Scrub = api.ScrubStatus{Running: true, Done: 1, Total: 4}
				}
			})
		}
		wantOutput(t, "cluster repl status --server "+slowScrub(), `n1 .* 1 of 4`, `^$`)
		wantOutput(t, "cluster repl scrub --wait --server "+slowScrub(), `LAST ROUND`, `^waiting: n1 has verified 1 of 4`)
	})
}

// TestFeatureDuringUpgrade expects the suggestion to raise the level only after the last node was upgraded.
func TestFeatureDuringUpgrade(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		for highest, want := range map[int]string{
			20: `n1 +level 20\n\nlevel 20 is in use\n$`,
			21: `level 20 is in use; every node supports level 21.*feature raise`,
		} {
			url := rewriting(t, n, "GET /api/v1/cluster/feature", func(_ int, status *api.FeatureStatus) {
				status.Level, status.Highest, status.Nodes["n1"] = 20, highest, highest
			})
			wantOutput(t, "cluster feature --server "+url, want, `^$`)
		}
	})
}

// TestOpenAPIWarning expects a warning that debugger tokens protect nothing while other machines can use the API without a token.
func TestOpenAPIWarning(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		exposed := rewriting(t, n, "POST /api/v1/cluster/access", func(_ int, access *api.ClusterAccess) { access.LocalOnly = false })
		wantOutput(t, "cluster access --debuggers token --server "+exposed, `anyone who can reach`, `(?s)^warning: .*API is open.*--api\s+token`)
		wantOutput(t, "cluster access --debuggers open --server "+exposed, `anyone who can reach`, `^$`)
	})
}

// TestLeaveWithoutMembership asks a node that its cluster no longer lists.
func TestLeaveWithoutMembership(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		removed := rewriting(t, realnode.Simulate(t), "GET /api/v1/cluster", func(_ int, status *api.ClusterStatus) { status.Nodes = nil })
		env := ops.Env{Stdout: io.Discard, Stderr: io.Discard, Now: time.Now}
		err := runSimulated(t.Context(), env, "cluster leave --yes --server "+removed)
		if ops.ExitCode(err) != ops.ExitFailure || !strings.Contains(err.Error(), "not part of a cluster") {
			t.Errorf("leave = %v, want status 1 because the node is no member", err)
		}
	})
}
