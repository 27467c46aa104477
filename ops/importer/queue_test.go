package importer_test

import (
	"encoding/json"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/agent/agenttest"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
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
			c, s := agenttest.New(t, 1), newStore(t)
			var queued atomic.Pointer[catalog.Package]
			var polls atomic.Int64
			c.Intercept = func(_ *agenttest.Node, w http.ResponseWriter, r *http.Request) bool {
				p := queued.Load()
				if p == nil || r.URL.Path != "/api/v1/packages/"+string(p.ID) {
					return false
				}
				poll := int(polls.Add(1))
				if poll > queuedPolls {
					c.SetState(p.ID, catalog.StateGood)
					return false
				}
				w.Header().Set("Content-Type", "application/json")
				json.NewEncoder(w).Encode(api.PackageStatus{Package: *p, Queue: tt.queue(poll)})
				return true
			}
			s.add("app", "1", s.putPDB("a.pdb", 1))
			mustRun(t, c, s.root)
			c.SetState(c.Packages()[0].ID, catalog.StateCommitted)
			queued.Store(&c.Packages()[0])

			perPoll := agent.DefaultConfig().Timeout / 2
			clock := func() time.Time { return time.Unix(0, 0).Add(time.Duration(polls.Load()) * perPoll) }
			cmd := importer.CommandWithClock(ops.Env{Stdout: io.Discard, Stderr: io.Discard}, clock)
			cmd.SilenceErrors, cmd.SilenceUsage = true, true
			cmd.SetArgs([]string{s.root, "--server", c.URLs()[0]})
			err := cmd.ExecuteContext(t.Context())
			if got := ops.ExitCode(err); got != tt.want {
				t.Fatalf("import = exit status %d (%v), want %d", got, err, tt.want)
			}
			if err == nil && polls.Load() <= queuedPolls {
				t.Errorf("import succeeded after %d polls, before the package had a verdict", polls.Load())
			}
		})
	}
}
