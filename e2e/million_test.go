//go:build linux && slow

package e2e

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/files/container"
	"symkeep/internal/testenv/fulltest"
)

// TestMillionMembers gives push and a node an archive with as many members as the limit allows, and one with a member more. It is
// not parallel, because it measures time.
func TestMillionMembers(t *testing.T) {
	program, err := buildVariant(rig.Variant{}) // the race detector multiplies the time and the memory that this test limits
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: diskDir(t), bin: program}
	c.found(1, nil)
	n := c.nodes[0]
	atLimit, overLimit := writeCrowdedArchives(t, c.dir)
	const refusal = "the limit is 1000000"

	// The refusal comes first, because the peak memory of the node never falls.
	for _, tt := range []struct {
		archive          string
		code             int
		pushed, uploaded string // a part of the answers
		time             time.Duration
		pushRSS, nodeRSS int64
	}{
		{overLimit, 3, refusal, refusal, 10 * time.Second, 150 << 20, 150 << 20},
		{atLimit, 0, "ignored  999,999 files", `"ignored":999999`, 90 * time.Second, 4 << 30, 1500 << 20},
	} {
		name := filepath.Base(tt.archive)
		check := func(who string, took time.Duration, rss, limit int64) {
			t.Helper()
			t.Logf("%s, %s: %v, %d MiB", name, who, took.Round(100*time.Millisecond), rss>>20)
			if fulltest.TooSlow(took, tt.time) || rss == 0 || rss > limit {
				t.Errorf("%s, %s: took %v and %d MiB, want at most %v and %d MiB", name, who, took, rss>>20, tt.time, limit>>20)
			}
		}

		begun := time.Now()
		p := startProgram(t, program, "push", "--server", n.url(), "--product", "crowded", "--version", "1", tt.archive)
		peaks := watchMemory(t, func() map[string]int { return map[string]int{"push": p.cmd.Process.Pid} })
		if r := p.wait(t); r.code != tt.code || !strings.Contains(r.stdout+r.stderr, tt.pushed) {
			t.Fatalf("push %s = exit %d, want %d and %q\n%s", name, r.code, tt.code, tt.pushed, tail([]byte(r.stdout+r.stderr), 3000))
		}
		check("push", time.Since(begun), peaks()["push"], tt.pushRSS)

		packages := n.url() + "/api/v1/packages"
		var open api.OpenResponse
		if err := json.Unmarshal(curl(t, packages, "--json", fmt.Sprintf(`{"idempotency_key":%q,"product":"crowded","version":"2"}`, name)).body, &open); err != nil {
			t.Fatal(err)
		}
		begun = time.Now()
		got := command(t, need(t, "curl"), "-sS", "-T", tt.archive, fmt.Sprintf("%s/%s/archives/%s", packages, open.Package, name))
		if !strings.Contains(got.stdout, tt.uploaded) {
			t.Fatalf("PUT %s = %.500s%s, want %q", name, got.stdout, got.stderr, tt.uploaded)
		}
		check("node", time.Since(begun), highWater(n.cmd.Process.Pid), tt.nodeRSS)
	}
}

// writeCrowdedArchives writes two archives that have one symbol file and many empty files.
func writeCrowdedArchives(t *testing.T, dir string) (atLimit, overLimit string) {
	t.Helper()
	sym := []byte("MODULE Linux x86_64 0D0D0D0D0D0D0D0D0D0D0D0D0D0D0D0D0 a\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n")
	first, empty, end := tarMember(t, "a.sym", sym), tarMember(t, "0000000.txt", nil), make([]byte, 1024)
	members := gzipped(t, func(w io.Writer) {
		w.Write(first)
		// A tar.Writer is too slow with the race detector, so the loop changes the name and the checksum of one header.
		const checksumAt = 148
		header, sum := slices.Clone(empty), 0
		fmt.Sscanf(string(header[checksumAt:checksumAt+6]), "%o", &sum)
		for i := 1; i < container.DefaultLimits().Members; i++ {
			checksum := sum
			for at, rest := 6, i; rest > 0; at, rest = at-1, rest/10 {
				header[at] = '0' + byte(rest%10)
				checksum += rest % 10
			}
			copy(header[checksumAt:], fmt.Sprintf("%06o", checksum))
			w.Write(header)
		}
	})
	write := func(name string, rest []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, slices.Concat(members, gzipped(t, func(w io.Writer) { w.Write(rest) })), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("at-limit.tar.gz", end), write("over-limit.tar.gz", slices.Concat(empty, end))
}

// tarMember returns the header and the padded content of a file in a tar archive.
func tarMember(t *testing.T, name string, content []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content))}); err != nil {
		t.Fatal(err)
	}
	w.Write(content) // memory has no errors
	w.Flush()
	return b.Bytes()
}

// gzipped compresses with the program gzip, which the race detector does not slow down.
func gzipped(t *testing.T, fill func(io.Writer)) []byte {
	t.Helper()
	var out bytes.Buffer
	cmd := exec.Command(need(t, "gzip"), "-1")
	cmd.Stdout = &out
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	w := bufio.NewWriterSize(in, 64<<10)
	fill(w)
	if err := errors.Join(w.Flush(), in.Close(), cmd.Wait()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
