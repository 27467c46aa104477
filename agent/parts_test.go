package agent_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/nodetest/realnode"
)

// eachEncoding runs a test with a file of the given size, once packed and once raw.
func eachEncoding(t *testing.T, size int, test func(*testing.T, *cluster, agent.Config)) {
	for _, encoding := range []blob.Encoding{blob.MSZIP, blob.Raw} {
		t.Run(string(encoding), func(t *testing.T) {
			c := newCluster(t, realnode.Shared(t), 1)
			cfg := symConfig(t, noisySym("a", size))
			cfg.Raw = encoding == blob.Raw
			test(t, c, cfg)
			for _, body := range c.uploads() {
				if got := body.header.Get(api.HeaderUploadPart); got != string(encoding) {
					t.Errorf("part at offset %d has the encoding %q, want %s", body.offset, got, encoding)
				}
			}
		})
	}
}

// TestPartsResume fails the first attempt after one part. The next attempt must continue there, on the node that has this part.
func TestPartsResume(t *testing.T) {
	t.Parallel()
	eachEncoding(t, 1_500_000, func(t *testing.T, c *cluster, cfg agent.Config) {
		var attempts atomic.Int32
		c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
			if stepOf(r) == stepOffset {
				attempts.Add(1)
			}
			if uploadOffset(r) == 0 || attempts.Load() > 1 {
				return false
			}
			respondAsProxy(w, r, http.StatusBadGateway, "")
			return true
		}
		c.pushGood(cfg)
		uploads := c.uploads()
		if attempts.Load() < 2 || len(uploads) != 2 {
			t.Errorf("the node received %d parts in %d attempts, want each of 2 parts once, in 2 attempts", len(uploads), attempts.Load())
		}
		for _, body := range uploads {
			if body.header.Get(api.HeaderUploadNode) == "" {
				t.Errorf("part at offset %d does not name the collecting node", body.offset)
			}
		}
	})
}

// TestPartsBelowBodyLimit expects parts to shrink after status 413, and never to exceed the limit again.
func TestPartsBelowBodyLimit(t *testing.T) {
	t.Parallel()
	eachEncoding(t, 1_500_000, func(t *testing.T, c *cluster, cfg agent.Config) {
		var attempts atomic.Int32
		c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
			// The parts of four attempts are too large: 1000, 500, 250 and 125 kB.
			if stepOf(r) == stepOffset && attempts.Add(1) > 5 {
				realnode.Fail(w, errTooManyAttempts)
				return true
			}
			if r.ContentLength <= 70_000 {
				return false
			}
			respondAsProxy(w, r, http.StatusRequestEntityTooLarge, "")
			return true
		}
		cfg.Uploads = 1
		c.pushGood(cfg)
	})
}

var errTooManyAttempts = fmt.Errorf("the agent keeps sending parts that are too large: %w", catalog.ErrConflict)

// TestPartsBelowSilentLimit uses a proxy that drops the connection instead of responding with status 413.
func TestPartsBelowSilentLimit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
		if r.ContentLength > 300_000 {
			realnode.DropConnection()
		}
		return false
	}
	cfg := symConfig(t, uniqueSym("a", 2_000_000))
	cfg.Raw, cfg.Uploads = true, 1
	c.pushGood(cfg)
}

// TestBodyLimitTooLow expects advice instead of retries until the timeout, because no request can pass this limit.
func TestBodyLimitTooLow(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) != stepUpload {
			return false
		}
		respondAsProxy(w, r, http.StatusRequestEntityTooLarge, "")
		return true
	}
	_, err := agent.Push(t.Context(), symConfig(t, uniqueSym("a", 0)), c.servers(), &events{})
	if err == nil || errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(errmsg.Line(err), "client_max_body_size") {
		t.Errorf("Push = %v, want a permanent error with advice", err)
	}
}

// TestPartSizeRecovers drops the connections of the first attempt.
func TestPartSizeRecovers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		dropped   []step
		firstPart int64
	}{
		{"link is down", []step{stepUpload, stepOffset}, blob.MaxPartBytes},
		{"only uploads fail", []step{stepUpload}, blob.MaxPartBytes / 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, realnode.Shared(t), 1)
			var started, repaired atomic.Bool
			c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
				if stepOf(r) == stepUpload {
					started.Store(true)
				}
				if started.Load() && !repaired.Load() && slices.Contains(tt.dropped, stepOf(r)) {
					realnode.DropConnection()
				}
				return false
			}
			cfg := symConfig(t, uniqueSym("a", 8_000_000)) // more than the agent can split ahead of the responses
			cfg.Raw, cfg.Uploads, cfg.NoWait = true, 1, true
			_, err := agent.Push(t.Context(), cfg, c.servers(), stopper{agent.EventRetry, func() { repaired.Store(true) }})
			if err != nil {
				t.Fatal(err)
			}
			uploads := c.uploads()
			if !slices.ContainsFunc(uploads, func(b uploadBody) bool { return b.offset == 0 && b.size == tt.firstPart }) {
				t.Errorf("the upload did not restart with a part of %d bytes", tt.firstPart)
			}
			if !slices.ContainsFunc(uploads, func(b uploadBody) bool { return b.offset > 4_000_000 && b.size > 900_000 }) {
				t.Errorf("no full-size part in the second half of the file, which took %d parts", len(uploads))
			}
		})
	}
}

// TestPartsLost acknowledges a part that the node never receives, which looks to the agent like a restart of the node.
func TestPartsLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	var lost atomic.Bool
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) != stepUpload || uploadOffset(r) > 0 || lost.Swap(true) {
			return false
		}
		respondAsProxy(w, r, http.StatusOK, `{"offset": 1000000}`)
		return true
	}
	cfg := symConfig(t, uniqueSym("a", 1_100_000))
	cfg.Raw = true
	_, reported := c.pushGood(cfg)
	if retries := reported.of(agent.EventRetry); len(retries) == 0 || !strings.Contains(retries[0].Message, "lost earlier parts") {
		t.Errorf("retries = %+v, want one because of lost parts", retries)
	}
}

// TestCorruptPartsAreSentRaw corrupts every packed part.
func TestCorruptPartsAreSentRaw(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepUpload && r.Header.Get(api.HeaderUploadPart) == string(blob.MSZIP) {
			body := make([]byte, r.ContentLength)
			io.ReadFull(r.Body, body)
			body[0] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		return false
	}
	content := uniqueSym("a", 100_000)
	_, reported := c.pushGood(symConfig(t, content))
	if _, size := c.uploaded(); size != int64(len(content)) || len(reported.of(agent.EventSentRaw)) != 1 {
		t.Errorf("the node accepted %d bytes after the events %+v, want %d raw bytes and one event", size, reported.of(agent.EventSentRaw), len(content))
	}
}

// TestPushAsksBeforePacking expects that a large file is neither compressed nor sent if another push has sent it since it was announced.
func TestPushAsksBeforePacking(t *testing.T) {
	c, other := newCluster(t, realnode.Shared(t), 1), newCluster(t, realnode.Shared(t), 1)
	cfg := symConfig(t, uniqueSym("a", twoParts))
	var es events
	r, err := agent.Push(t.Context(), cfg, c.servers(), reporterFunc(func(e agent.Event) {
		es.Report(e)
		if e.Event == agent.EventLacking {
			other.pushGood(cfg)
		}
	}))
	if err != nil || r.Verdict != catalog.Good {
		t.Fatalf("Push = %+v, %v, want good", r, err)
	}
	if n, _ := c.uploaded(); n != 0 || len(es.of(agent.EventPacking)) > 0 {
		t.Errorf("%d bodies arrived, %d events of packing; want none", n, len(es.of(agent.EventPacking)))
	}
}
