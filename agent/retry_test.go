package agent_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
)

// TestPushSurvivesProxyErrors has a proxy respond in place of the node for three rounds, at each step after the package is open.
func TestPushSurvivesProxyErrors(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	faults := map[step]*struct {
		status, times int
		requests      atomic.Int32
	}{
		stepAnnounce: {status: 404, times: 3},
		stepUpload:   {status: 521, times: 6}, // a part is sent twice in each round
		stepCommit:   {status: 500, times: 3},
		stepVerdict:  {status: 302, times: 3},
		stepFindings: {status: 200, times: 3},
	}
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		fault := faults[stepOf(r)]
		if fault == nil || int(fault.requests.Add(1)) > fault.times {
			return false
		}
		respondAsProxy(w, r, fault.status, "<html>Back soon</html>")
		return true
	}
	_, reported := c.pushGood(symConfig(t, uniqueSym("a", 0)))
	if got := len(reported.of(agent.EventRetry)); got < 3*len(faults) {
		t.Errorf("%d retries, want at least 3 for each of %d steps", got, len(faults))
	}
}

// TestProxyErrorsUntilTimeout measures in virtual time how long and how often a commit is retried.
func TestProxyErrorsUntilTimeout(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		for _, tt := range []struct {
			status int
			body   string
		}{
			{200, "<html>"}, {200, `{"maintenance": true}`}, {307, ""}, {400, ""}, {403, ""}, {404, ""}, {409, ""}, {500, ""}, {522, ""},
			{500, `{"error": {"code": "internal", "message": "gateway"}}`},
		} {
			c := newCluster(t, n, 1)
			var requests atomic.Int32
			c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
				if stepOf(r) != stepCommit {
					return false
				}
				requests.Add(1)
				respondAsProxy(w, r, tt.status, tt.body)
				return true
			}
			cfg := symConfig(t, uniqueSym("a", 0))
			cfg.NoWait = true
			start := time.Now()
			_, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
			if !errors.Is(err, catalog.ErrUnavailable) || strings.Contains(err.Error(), "--server address") {
				t.Errorf("%v: Push = %v, want ErrUnavailable that does not blame the address", tt, err)
			}
			if took := time.Since(start); took != cfg.Timeout || requests.Load() > 32 {
				t.Errorf("%v: %d requests in %s, want at most 32 in %s", tt, requests.Load(), took, cfg.Timeout)
			}
		}
	})
}

// TestGivesUpAfterOpen is TestGivesUp for a package that is already open.
func TestGivesUpAfterOpen(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want time.Duration // rounded down to seconds
	}{
		{errRefused, time.Minute},
		{errNoHost, time.Minute},
		{fmt.Errorf("untrusted certificate: %w", api.ErrWrongServer), time.Minute},
		{api.NewError(api.ErrRefused, "n1"), 0},
		{api.NewError(api.ErrWrongServer, "n1"), 0},
		{api.NewError(catalog.ErrInvalid, "n1"), 0},
		{api.NewError(catalog.ErrConflict, "n1"), 0},
		{api.NewError(catalog.ErrNotFound, "n1"), 0},
		{api.NewError(errors.New("internal"), "n1"), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &node{cluster: "one"}
			pool := agent.NewPool([]agent.Server{s}, time.Minute, &events{})
			if err := pool.Learn(0, s); err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			err := pool.Do(t.Context(), func(context.Context, agent.Server) error { return tt.err })
			if took := time.Since(start); !errors.Is(err, tt.err) || took.Truncate(time.Second) != tt.want {
				t.Errorf("Do = %v after %s, want %v after %s", err, took, tt.err, tt.want)
			}
		})
	}
}

// TestProgressResetsBackoff fails an upload many times, each time at a higher offset.
func TestProgressResetsBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var offset int64
		start := time.Now()
		pool := agent.NewPool([]agent.Server{&node{}}, time.Hour, &events{})
		err := pool.DoResumable(t.Context(), func() int64 { return offset }, func(context.Context, agent.Server) error {
			offset++
			if offset == 20 {
				return nil
			}
			return api.NewError(errors.New("internal"), "n1")
		})
		if took := time.Since(start); err != nil || took > 2*time.Second {
			t.Errorf("DoResumable = %v after %s, want success within 2s", err, took)
		}
	})
}

// TestNodeRejectionIsFinal makes the real node reject a commit.
func TestNodeRejectionIsFinal(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	var commits atomic.Int32
	c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepCommit {
			commits.Add(1)
			r.Body = io.NopCloser(strings.NewReader(strings.Repeat("?", int(r.ContentLength))))
		}
		return false
	}
	_, err := agent.Push(t.Context(), symConfig(t, uniqueSym("a", 0)), c.servers(), &events{})
	if !errors.Is(err, catalog.ErrInvalid) || commits.Load() != 1 {
		t.Errorf("Push = %v after %d commits, want ErrInvalid after 1", err, commits.Load())
	}
}
