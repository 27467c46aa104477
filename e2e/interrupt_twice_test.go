//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/api"
)

func TestInterruptedPush(t *testing.T) {
	t.Parallel()
	const small, smallSize, bigSize = 6, 3 << 20, 24 << 20
	c := newCluster(t, 3, nil)
	dir := filepath.Join(c.dir, "build")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	makeELF(t, dir, "big", bigSize)
	for i := range small {
		makeELF(t, dir, fmt.Sprintf("small%d", i), smallSize)
	}
	g := newGate(t, c.nodes[1].http)

	// Ctrl-C within the big file, which is sent first.
	const first = bigSize * 3 / 4
	p := cutPush(t, g, first, dir, syscall.SIGINT)
	if p.code != 1 || !strings.Contains(p.stderr, "again") {
		t.Errorf("interrupted push: exit status %d, want 1 and what to do: %s", p.code, p.stderr)
	}
	// kill -9 in the middle of the small files.
	const second = bigSize - first + 3*smallSize + smallSize/2
	cutPush(t, g, second, dir, syscall.SIGKILL)

	const total = bigSize + small*smallSize
	g.open(1 << 40)
	r := startPush(t, g.url(), "build", "--uploads", "1", dir).wait(t)
	if r.code != 0 {
		t.Fatalf("push: exit status %d, want 0\n%s", r.code, r.stderr)
	}
	res := good(t, r)
	_, third := g.shut()
	var uploaded, deduplicated []string
	for _, f := range res.Files {
		switch f.Status {
		case api.FileUploaded:
			uploaded = append(uploaded, f.Path)
		case api.FileDeduplicated:
			deduplicated = append(deduplicated, f.Path)
		}
	}
	t.Logf("sent %d + %d + %d MiB of %d; the last run: deduplicated %v, uploaded %v",
		first>>20, second>>20, third>>20, total>>20, deduplicated, uploaded)
	// A busy machine looks like a distant link, on which several files are sent at a time. Otherwise 3 or 4 files are complete.
	if len(deduplicated) == 0 || len(deduplicated)+len(uploaded) != small+1 {
		t.Errorf("%d files deduplicated and %d uploaded, want some of %d deduplicated", len(deduplicated), len(uploaded), small+1)
	}
	// At each cut, at most 8 parts were on their way.
	if sent := int64(first) + int64(second) + third; sent > total+16<<20 {
		t.Errorf("%d bytes sent in all for %d of contents: too much was sent twice", sent, total)
	}
	checkServed(t, keysOf(t, res), c.nodes...)
}
