package agent_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/realnode"
)

// TestQueueIsProgress keeps a package in the queue for ten ticks, which is five times the timeout.
func TestQueueIsProgress(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		for _, tt := range []struct {
			name  string
			queue func(tick int) api.QueueProgress
			want  error
		}{
			{"packages leave", func(tick int) api.QueueProgress { return api.QueueProgress{Ahead: 10 - tick} }, nil},
			{"a large package advances", func(tick int) api.QueueProgress { return api.QueueProgress{Ahead: 3, Checked: tick} }, nil},
			{"stalled", func(int) api.QueueProgress { return api.QueueProgress{Ahead: 3} }, catalog.ErrUnavailable},
			{"restarts forever", func(tick int) api.QueueProgress { return api.QueueProgress{Ahead: 3, Checked: tick % 2} }, catalog.ErrUnavailable},
		} {
			c := newCluster(t, n, 1)
			cfg := symConfig(t, uniqueSym("a", 0))
			start := time.Now()
			c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
				tick := int(time.Since(start) / (cfg.Timeout / 2))
				if stepOf(r) != stepVerdict || tick >= 10 {
					return false
				}
				time.Sleep(2 * time.Second)
				json.NewEncoder(w).Encode(api.PackageStatus{Package: catalog.Package{State: catalog.StateCommitted}, Queue: tt.queue(tick)})
				return true
			}
			var log strings.Builder
			_, err := agent.Push(t.Context(), cfg, c.servers(), agent.NewLines(&log, time.Now))
			if !errors.Is(err, tt.want) {
				t.Errorf("%s: Push = %v, want %v", tt.name, err, tt.want)
			}
			if !strings.Contains(log.String(), "validating: queued behind 3 earlier packages") {
				t.Errorf("%s: the log does not show the position in the queue:\n%s", tt.name, &log)
			}
		}
	})
}

// TestFailFastBehindEarlierPush pushes a stripped program while its debug file awaits its verdict. The local check must leave the
// decision to the cluster, unless the pending package belongs to another product.
func TestFailFastBehindEarlierPush(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Start(t), 1)
	c.BreakValidator(t, "hang")
	debug := config(tree(t, map[string]string{"symbols.debug": fixture(t, "tiny.debug")}))
	debug.NoWait = true
	if _, err := agent.Push(t.Context(), debug, c.servers(), &events{}); err != nil {
		t.Fatal(err)
	}

	program := config(tree(t, map[string]string{"tiny": fixture(t, "tiny.stripped")}))
	program.FailFast, program.Policy = true, catalog.Policy{Deny: []string{validate.CodeNoLines}}
	program.Token = requireToken(t, c.Node)
	other := program
	other.Product = "other"
	r, err := agent.Push(t.Context(), other, c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Failed || r.Package != "" {
		t.Fatalf("Push for another product = %+v, %v, want it to fail before the upload", r, err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var position string
	r, err = agent.Push(ctx, program, c.servers(), reporterFunc(func(e agent.Event) {
		if e.Event == agent.EventValidating && e.Package != "" {
			position = e.Message
			cancel()
		}
	}))
	if position != "queued behind 1 earlier package" {
		t.Errorf("Push = %+v, %v at the position %q, want it to wait for the earlier package", r, err, position)
	}
}

// TestNamedBuildSystemFileBehindEarlierPush expects that a pending package does not excuse a file that only the agent checks.
func TestNamedBuildSystemFileBehindEarlierPush(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Start(t), 1)
	const library = "_deps/audio-src/tiny"
	dir := tree(t, map[string]string{"app.sym": string(uniqueSym("app", 0)), library: fixture(t, "tiny.stripped")})
	cfg := config(dir, filepath.Join(dir, library))
	cfg.NoWait = true
	cfg.Policy = catalog.Policy{Deny: []string{validate.CodeNoLines}}
	r, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Failed {
		t.Fatalf("Push to an idle cluster = %+v, %v, want it to fail", r, err)
	}

	c.BreakValidator(t, "hang")
	earlier := symConfig(t, uniqueSym("earlier", 0))
	earlier.NoWait = true
	if _, err := agent.Push(t.Context(), earlier, c.servers(), &events{}); err != nil {
		t.Fatal(err)
	}
	r, err = agent.Push(t.Context(), cfg, c.servers(), &events{})
	if !errors.Is(err, catalog.ErrUnavailable) || r.Package != "" {
		t.Errorf("Push = %+v, %v, want ErrUnavailable before the upload", r, err)
	}
}
