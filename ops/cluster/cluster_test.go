package cluster_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"symkeep/agent/agenttest"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
	"symkeep/ops/cluster"
)

// newRoot returns a root command with `symkeep cluster` below it.
func newRoot(env ops.Env) *cobra.Command {
	root := ops.Group("symkeep", "", cluster.Command(env))
	root.SilenceErrors, root.SilenceUsage = true, true
	return root
}

// A watcher collects output. After each write it calls seen with all text so far.
type watcher struct {
	mu   sync.Mutex
	text strings.Builder
	seen func(text string)
}

func (w *watcher) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text.Write(b)
	w.seen(w.text.String())
	return len(b), nil
}

// TestWatch checks that `status --watch` continues while the servers are down, and returns no error if it is interrupted.
func TestWatch(t *testing.T) {
	c := agenttest.New(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stdout := &watcher{seen: func(text string) {
		switch strings.Count(text, "\nhealthy: ") {
		case 2:
			c.Kill("n1")
		case 4:
			cancel()
		}
	}}
	stderr := &watcher{seen: func(string) { c.Revive("n1") }}
	root := newRoot(ops.Env{Stdout: stdout, Stderr: stderr, Now: func() time.Time { return time.Unix(1e9, 0) }})
	root.SetArgs([]string{"cluster", "status", "--watch", "--every", "100ms", "--server", c.Nodes[0].URL})
	if err := root.ExecuteContext(ctx); err != nil {
		t.Errorf("watch ends with %v, want nil", err)
	}
	if text := stderr.text.String(); !strings.HasPrefix(text, "2001-09-09 01:46:40Z http://") {
		t.Errorf("watch said %q while the server was away, want when and which", text)
	}
	if n := strings.Count(stdout.text.String(), "2001-09-09 01:46:40Z\nNAME"); n != 4 {
		t.Errorf("watch printed %d tables with their time, want 4:\n%s", n, stdout.text.String())
	}
}

// TestCutOff checks that the command ignores a server that is cut off from the cluster, if another server knows a leader.
func TestCutOff(t *testing.T) {
	c, cut := agenttest.New(t, 3), agenttest.New(t, 3)
	cut.Kill("n2")
	cut.Kill("n3")
	var stdout, stderr bytes.Buffer
	root := newRoot(ops.Env{Stdout: &stdout, Stderr: &stderr, Now: time.Now})
	root.SetArgs([]string{"cluster", "status", "--server", cut.Nodes[0].URL + "," + c.Nodes[0].URL})
	if err := root.ExecuteContext(t.Context()); err != nil || !strings.Contains(stdout.String(), "seen from "+c.Nodes[0].URL) {
		t.Errorf("status of a server that is cut off and one that is not: %v\n%s", err, stdout.String())
	}
}

// TestStatusWithoutCluster expects only the reason from a node that is waiting for its cluster.
func TestStatusWithoutCluster(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(api.HeaderNode, "b")
		json.NewEncoder(w).Encode(api.ClusterStatus{Reasons: []string{"waiting for node a"}})
	}))
	defer node.Close()
	var stdout bytes.Buffer
	root := newRoot(ops.Env{Stdout: &stdout, Stderr: io.Discard, Now: time.Now})
	root.SetArgs([]string{"cluster", "status", "--server", node.URL})
	err := root.ExecuteContext(t.Context())
	if want := "not healthy: no cluster at " + node.URL + ": waiting for node a\n"; ops.ExitCode(err) != ops.ExitFailure || !strings.HasPrefix(stdout.String(), want) {
		t.Errorf("status = %v with %q, want status 1 with %q", err, &stdout, want)
	}
}

// TestPlanVotes checks that the plans of remove and leave say how many nodes vote afterwards, not how many vote now.
func TestPlanVotes(t *testing.T) {
	node := func(id, role, state string) api.NodeStatus {
		return api.NodeStatus{ID: catalog.NodeID(id), Name: id, Role: role, State: state}
	}
	a, b, c := node("a", "voter", "alive"), node("b", "voter", "alive"), node("c", "voter", "alive")
	d, e, dead := node("d", "voter", "alive"), node("e", "voter", "alive"), node("dead", "voter", "dead")
	f, g := node("f", "nonvoter", "alive"), node("g", "nonvoter", "alive")
	for _, tt := range []struct {
		nodes []api.NodeStatus // the first one is removed
		want  string
	}{
		{[]api.NodeStatus{a, b, c, d, e}, "of the other 4 nodes, 3 will vote, 3 of them alive"},
		{[]api.NodeStatus{a, b, c, d, e, f}, "of the other 5 nodes, 5 will vote, 5 of them alive"},
		{[]api.NodeStatus{a, b, c, f}, "of the other 3 nodes, 3 will vote, 3 of them alive"},
		{[]api.NodeStatus{f, a, b, c}, "of the other 3 nodes, 3 will vote, 3 of them alive"},
		{[]api.NodeStatus{a, b, c}, "of the other 2 nodes, 2 will vote, 2 of them alive"},
		{[]api.NodeStatus{a, f}, "of the other 1 node, 1 will vote, 1 of them alive"},
		{[]api.NodeStatus{a, f, g}, "of the other 2 nodes, 1 will vote, 1 of them alive"},
		{[]api.NodeStatus{a, b, dead}, "the node cannot be removed, because the other 2 nodes would have no majority (voters: 2, running: 1)"},
		{[]api.NodeStatus{dead, f}, "the node cannot be removed, because the other 1 node would have no majority (voters: 0, running: 0)"},
	} {
		server := agenttest.New(t, 1)
		server.Intercept = func(_ *agenttest.Node, w http.ResponseWriter, r *http.Request) bool {
			var v any = api.ClusterStatus{Leader: "b", AnsweredBy: tt.nodes[0].ID, Nodes: tt.nodes}
			if r.URL.Path != "/api/v1/cluster" {
				v = api.LayoutPlan{}
			}
			return json.NewEncoder(w).Encode(v) == nil
		}
		for _, args := range [][]string{{"cluster", "remove", tt.nodes[0].Name}, {"cluster", "leave"}} {
			var stderr bytes.Buffer
			root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &stderr, Now: time.Now})
			root.SetArgs(append(args, "--server", server.Nodes[0].URL))
			err := root.ExecuteContext(t.Context())
			if got := strings.Join(strings.Fields(stderr.String()), " "); ops.ExitCode(err) != ops.ExitUsage || !strings.Contains(got, tt.want) {
				t.Errorf("%q = %v, want only a plan with %q:\n%s", args, err, tt.want, got)
			}
		}
	}
}
