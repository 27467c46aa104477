//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/e2e/rig"
)

// TestBigFile is not parallel, because its push needs all processors for minutes.
func TestBigFile(t *testing.T) {
	size := int64(2<<30 + 64<<20) // above the limit of a cabinet, and of a signed offset of 32 bits
	if os.Getenv("SYMKEEP_E2E_HUGE") != "" {
		size = 6 << 30
	}
	program, err := buildVariant(rig.Variant{}) // the race detector multiplies the memory that this test limits
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: diskDir(t), bin: program}
	c.found(3, nil)
	begun := time.Now()
	lap := func() time.Duration {
		d := time.Since(begun).Round(100 * time.Millisecond)
		begun = time.Now()
		return d
	}
	file := makeHugeELF(t, filepath.Join(c.dir, "huge.debug"), size)
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	made := lap()
	p := startProgram(t, program, "push", "--json", "--server", c.nodes[0].url(), "--product", "huge", "--version", "1.0", file)
	rss := watchMemory(t, func() map[string]int {
		roots := map[string]int{"agent": p.cmd.Process.Pid}
		for _, n := range c.nodes {
			roots["node "+n.name] = n.cmd.Process.Pid
		}
		return roots
	})
	r := p.wait(t)
	pushed := lap()
	if r.code != 0 {
		t.Fatalf("push: exit status %d, want 0\n%s", r.code, tail([]byte(r.stderr+r.stdout), 3000))
	}
	keys := keysOf(t, good(t, r))
	for path := range keys {
		if strings.HasSuffix(path, "/debuginfo") {
			download(t, c.nodes[2], path, file, info.Size())
			checkRange(t, c.nodes[1], path, file, size-2<<20+12345)
		}
	}
	downloaded := lap()
	peaks := rss()
	t.Logf("%d bytes: made in %v, pushed in %v, downloaded in %v", info.Size(), made, pushed, downloaded)
	for _, who := range []string{"agent", "node n1", "node n2", "node n3", "validator"} {
		t.Logf("peak RSS of %s: %d MiB", who, peaks[who]>>20)
		if peaks[who] == 0 || peaks[who] > maxRSS {
			t.Errorf("peak RSS of %s: %d bytes, want 1 to %d", who, peaks[who], maxRSS)
		}
	}
}

// download fetches a path whole and compares it with the file.
func download(t testing.TB, n *node, path, file string, size int64) {
	t.Helper()
	resp, err := once(n, path)
	if err != nil {
		t.Fatalf("%s: GET %s: %v", n.name, path, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK || resp.ContentLength != size {
		t.Fatalf("%s: GET %s: status %d, length %d, want 200 and %d", n.name, path, resp.StatusCode, resp.ContentLength, size)
	}
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const chunk = 1 << 20
	got, want := make([]byte, chunk), make([]byte, chunk)
	for at := int64(0); at < size; at += chunk {
		length := min(chunk, size-at)
		if _, err := io.ReadFull(f, want[:length]); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(resp.Body, got[:length]); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%s: GET %s: the %d bytes at offset %d differ from the file: %v", n.name, path, length, at, err)
		}
	}
}

// checkRange fetches a MiB from offset on and compares it with the file.
func checkRange(t testing.TB, n *node, path, file string, offset int64) {
	t.Helper()
	want := make([]byte, 1<<20)
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.ReadAt(want, offset); err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), "GET", n.url()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(want))-1))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got := hashOf(t, resp.Body)
	if wanted := hashOf(t, strings.NewReader(string(want))); resp.StatusCode != http.StatusPartialContent || got != wanted {
		t.Errorf("%s: GET %s from %d: status %d, bytes hash to %s, want 206 and %s", n.name, path, offset, resp.StatusCode, got, wanted)
	}
}
