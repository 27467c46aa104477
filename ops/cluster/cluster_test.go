package cluster_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
	"symkeep/ops/cluster"
)

func TestMain(m *testing.M) { os.Exit(realnode.Main(m)) }

// newRoot returns a root command with `symkeep cluster` below it.
func newRoot(env ops.Env) *cobra.Command {
	root := ops.Group("symkeep", "", cluster.Command(env))
	root.SilenceErrors, root.SilenceUsage = true, true
	return root
}

// runSimulated runs a command line against simulated nodes.
func runSimulated(ctx context.Context, env ops.Env, line string) error {
	root := newRoot(env)
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		ops.ServersOf(cmd.Flags()).UseDialer(realnode.Network.DialContext)
	}
	root.SetArgs(strings.Fields(line))
	return root.ExecuteContext(ctx)
}

// respondWith starts a server that gives fixed responses, for a test of what a command sends or prints. It returns the URL.
func respondWith(t *testing.T, response func(*http.Request) any) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		json.NewEncoder(w).Encode(response(r))
	}))
	t.Cleanup(server.Close)
	return server.URL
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
	memnet.Simulate(t, func(t *testing.T) {
		var down atomic.Bool
		proxy := realnode.Simulate(t).Proxy(t, func(http.ResponseWriter, *http.Request) bool {
			if down.Load() {
				realnode.DropConnection()
			}
			return false
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stdout := &watcher{seen: func(text string) {
			switch strings.Count(text, "\nhealthy: ") {
			case 2:
				down.Store(true)
			case 4:
				cancel()
			}
		}}
		stderr := &watcher{seen: func(string) { down.Store(false) }}
		env := ops.Env{Stdout: stdout, Stderr: stderr, Now: func() time.Time { return time.Unix(1e9, 0) }}
		if err := runSimulated(ctx, env, "cluster status --watch --every 100ms --server "+proxy.URL); err != nil {
			t.Errorf("watch ends with %v, want nil", err)
		}
		if text := stderr.text.String(); !strings.HasPrefix(text, "2001-09-09 01:46:40Z http://") {
			t.Errorf("watch said %q while the server was away, want when and which", text)
		}
		if n := strings.Count(stdout.text.String(), "2001-09-09 01:46:40Z\nNAME"); n != 4 {
			t.Errorf("watch printed %d tables with their time, want 4:\n%s", n, stdout.text.String())
		}
	})
}

// TestCutOff checks that the command ignores a server that is cut off from the cluster, if another server knows a leader.
func TestCutOff(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := realnode.SimulateCluster(t, 3)
		leader, cut := nodes[0], nodes[2]
		heal := realnode.Network.Partition([]*memnet.Host{cut.Host}, []*memnet.Host{leader.Host, nodes[1].Host})
		defer heal()
		realnode.Eventually(t, "n3 has lost its leader", func() bool {
			status, err := cut.Client.Cluster(t.Context())
			return err == nil && status.Leader == ""
		})
		var stdout bytes.Buffer
		env := ops.Env{Stdout: &stdout, Stderr: io.Discard, Now: time.Now}
		err := runSimulated(t.Context(), env, "cluster status --server "+cut.URL+","+leader.URL)
		if !strings.Contains(stdout.String(), "seen from "+leader.URL) {
			t.Errorf("status of a server that is cut off and one that is not: %v\n%s", err, &stdout)
		}
	})
}

// TestHungServer checks that a server that hangs costs a command a second, whether it reads or changes something.
func TestHungServer(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		hangs := n.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
			<-r.Context().Done()
			return true
		})
		for _, command := range []string{"cluster status", "cluster repl pause"} {
			begun := time.Now()
			env := ops.Env{Stdout: io.Discard, Stderr: io.Discard, Now: time.Now}
			err := runSimulated(t.Context(), env, command+" --server "+hangs.URL+","+n.URL)
			if took := time.Since(begun); err != nil || took > 3*time.Second {
				t.Errorf("%s beside a server that hangs = %v after %s, want success within 3s", command, err, took)
			}
		}
	})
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
		url := respondWith(t, func(r *http.Request) any {
			var v any = api.ClusterStatus{Leader: "b", AnsweredBy: tt.nodes[0].ID, Nodes: tt.nodes}
			if r.URL.Path != "/api/v1/cluster" {
				v = api.LayoutPlan{}
			}
			return v
		})
		for _, args := range [][]string{{"cluster", "remove", tt.nodes[0].Name}, {"cluster", "leave"}} {
			var stderr bytes.Buffer
			root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &stderr, Now: time.Now})
			root.SetArgs(append(args, "--server", url))
			err := root.ExecuteContext(t.Context())
			if got := strings.Join(strings.Fields(stderr.String()), " "); ops.ExitCode(err) != ops.ExitUsage || !strings.Contains(got, tt.want) {
				t.Errorf("%q = %v, want only a plan with %q:\n%s", args, err, tt.want, got)
			}
		}
	}
}
