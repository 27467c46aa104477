package fetch

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/catalog"
	"symkeep/ops"
)

// A cutWriter breaks the connection after some bytes of the body.
type cutWriter struct {
	http.ResponseWriter
	left int
	sent *atomic.Int64
}

func (c *cutWriter) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p[:min(len(p), c.left)])
	c.sent.Add(int64(n))
	if c.left -= n; n < len(p) {
		c.ResponseWriter.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

// serveCut answers as a node does, but cuts each answer, and fails after some answers. It counts the bytes.
func (w *world) serveCut(content []byte, each, answers int) *atomic.Int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	sent := new(atomic.Int64)
	w.before = func(to http.ResponseWriter, r *http.Request, earlier int) bool {
		body, tag := content, fmt.Sprintf("%x", sha256.Sum256(content))
		if earlier >= answers {
			panic(http.ErrAbortHandler)
		}
		if r.Header.Get("Accept-Encoding") == "gzip" {
			body, tag = zipped(content), tag+".00"
			to.Header().Set("Content-Encoding", "gzip")
		}
		to.Header().Set("ETag", `"`+tag+`"`)
		http.ServeContent(&cutWriter{to, each, sent}, r, "", time.Time{}, bytes.NewReader(body))
		return true
	}
	return sent
}

func TestCutDownloadContinues(t *testing.T) {
	const size = 400_000
	noise := make([]byte, size+1)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, tt := range map[string]struct {
		later []byte // the file in the second run
		most  int64  // bytes in both runs
	}{
		"same file":    {noise[:size], size * 11 / 10},
		"other file":   {noise[1:], size * 22 / 10},
		"shorter file": {noise[:100], size},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				m := newWindowsModule("app", 1)
				first := w.serveCut(noise[:size], size/20, 10)
				w.run(m.pdbKey, ops.ExitUnavailable)
				second := w.serveCut(tt.later, size/20, 1000)
				w.run(m.pdbKey, ops.ExitOK)
				w.wantStored(map[string][]byte{m.pdbKey: tt.later})
				if sent := first.Load() + second.Load(); sent > tt.most {
					w.t.Errorf("the server sent %d bytes, want at most %d", sent, tt.most)
				}
			})
		})
	}
}

func TestTwoRunsShareNoPart(t *testing.T) {
	f, _ := openFolder(t.TempDir())
	names := map[string]bool{}
	for range 2 {
		p, err := f.openPartialFile("app.pdb")
		if err != nil || names[p.Name()] {
			t.Fatalf("openPartialFile = %v, want a file other than %v", err, names)
		}
		defer p.close()
		names[p.Name()] = true
	}
}

// TestZstdCutBetweenFrames expects an error even if there is no digest that would reveal the loss.
func TestZstdCutBetweenFrames(t *testing.T) {
	resp := &http.Response{Header: http.Header{"Content-Encoding": {"zstd"}}}
	frames := zstd.EncodeTo(zstd.EncodeTo(nil, []byte("first ")), []byte("second"))
	for end, want := range map[error]error{io.EOF: nil, io.ErrUnexpectedEOF: catalog.ErrUnavailable} {
		body, _, err := openBody(resp, io.MultiReader(bytes.NewReader(frames), iotest.ErrReader(end)), 0)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(body); string(got) != "first second" || !errors.Is(err, want) {
			t.Errorf("a body that ends with %v = %q, %v, want both frames and %v", end, got, err, want)
		}
	}
}
