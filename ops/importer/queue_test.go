package importer_test

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
	"symkeep/ops/importer"
)

// TestWaitsWhileQueueAdvances resumes an import whose package stays in the validation queue for five times the timeout.
func TestWaitsWhileQueueAdvances(t *testing.T) {
	const queuedPolls = 10
	for _, tt := range []struct {
		name  string
		queue func(poll int) api.QueueProgress
		want  int
	}{
		{"queue gets shorter", func(poll int) api.QueueProgress { return api.QueueProgress{Ahead: 20 - poll} }, ops.ExitOK},
		{"package ahead makes progress", func(poll int) api.QueueProgress { return api.QueueProgress{Ahead: 1, Checked: poll} }, ops.ExitOK},
		{"queue is stalled", func(int) api.QueueProgress { return api.QueueProgress{Ahead: 1, Checked: 7} }, ops.ExitUnavailable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				c, s := newCluster(t), newStore(t)
				s.add("app", "1", s.putPDB("a.pdb", 1))
				mustRun(t, c, s.root)
				id := c.Packages(t)[0].ID
				var polls atomic.Int64
				c.intercept = func(w http.ResponseWriter, r *http.Request) bool {
					switch {
					case r.URL.Path == "/api/v1/packages" && polls.Load() <= queuedPolls:
						realnode.Rewrite(c.Node, w, r, func(page *api.PackagesPage) {
							for i := range page.Packages {
								page.Packages[i].State = catalog.StateCommitted
							}
						})
					case r.URL.Path == "/api/v1/packages/"+string(id) && polls.Add(1) <= queuedPolls:
						realnode.Rewrite(c.Node, w, r, func(status *api.PackageStatus) {
							status.State, status.Queue = catalog.StateCommitted, tt.queue(int(polls.Load()))
						})
					default:
						return false
					}
					return true
				}

				perPoll := agent.DefaultConfig().Timeout / 2
				clock := func() time.Time { return time.Unix(0, 0).Add(time.Duration(polls.Load()) * perPoll) }
				cmd := importer.CommandWithClock(ops.Env{Stdout: io.Discard, Stderr: io.Discard}, clock)
				cmd.SilenceErrors, cmd.SilenceUsage = true, true
				ops.ServersOf(cmd.Flags()).UseDialer(c.Dial)
				cmd.SetArgs([]string{s.root, "--server", c.url})
				err := cmd.ExecuteContext(t.Context())
				if got := ops.ExitCode(err); got != tt.want {
					t.Fatalf("import = exit status %d (%v), want %d", got, err, tt.want)
				}
				if err == nil && polls.Load() <= queuedPolls {
					t.Errorf("import succeeded after %d polls, before the package had a verdict", polls.Load())
				}
			})
		})
	}
}
