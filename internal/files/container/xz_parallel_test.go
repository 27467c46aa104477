package container

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/therootcompany/xz"

	"symkeep/internal/symfile"
	"symkeep/internal/testenv/tooltest"
)

// compressXZ returns the output of the real xz for some lines of text.
func compressXZ(t testing.TB, lines int, flags string) (plain, packed []byte) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	for i := range lines {
		plain = fmt.Appendf(plain, "line %d has the number %d\n", i, random.IntN(1000))
	}
	cmd := exec.Command(tooltest.Need(t, "xz"), strings.Fields(flags)...)
	cmd.Stdin = bytes.NewReader(plain)
	packed, err := cmd.Output()
	if err != nil {
		t.Fatalf("xz %s: %v", flags, err)
	}
	return plain, packed
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func readRuns(runs []xzRun) ([]byte, error) {
	z := &parallelXZ{runs: runs}
	defer z.close()
	return io.ReadAll(z)
}

func wantAllMemoryFree(t *testing.T) {
	t.Helper()
	if !xzAheadMemory.TryAcquire(maxXZAhead) {
		t.Fatal("the memory for decoding ahead was not released")
	}
	xzAheadMemory.Release(maxXZAhead)
}

func TestParallelXZ(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	for _, flags := range []string{"-0 -T2", "-0 -T1 --check=sha256", "--x86 --lzma2=preset=0 --check=none"} {
		plain, packed := compressXZ(t, 3000, flags+" --block-size=5000")
		for _, minRun := range []int64{1, 12000} {
			runs := splitXZ(sectionOf(packed), minRun)
			if got, err := readRuns(runs); len(runs) < 5 || err != nil || !bytes.Equal(got, plain) {
				t.Errorf("xz %s: %d runs of %d bytes decode to %d of %d bytes, %v", flags, len(runs), minRun, len(got), len(plain), err)
			}
		}
	}
	wantAllMemoryFree(t)
}

func TestParallelXZMemory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(64))
	plain, packed := compressXZ(t, 3000, "-0 --block-size=5000")
	first := &parallelXZ{runs: splitXZ(sectionOf(packed), 1)}
	if _, err := first.Read(make([]byte, 1)); err != nil || len(first.ahead) != maxXZAhead/xzWindow-1 {
		t.Errorf("Read = %v with %d runs ahead, want as many as fit into the memory", err, len(first.ahead))
	}
	if got, err := readRuns(splitXZ(sectionOf(packed), 1)); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("without free memory, a second stream decodes to %d of %d bytes, %v", len(got), len(plain), err)
	}
	first.close()
	wantAllMemoryFree(t)
}

// TestLargeXZIsSplit checks that the walk uses the parallel decoder, but not for concatenated streams, whose last index lists only some blocks.
func TestLargeXZIsSplit(t *testing.T) {
	cmd := exec.Command(tooltest.Need(t, "xz"), "-0", "--block-size=4MiB")
	cmd.Stdin = bytes.NewReader(make([]byte, minXZRun+1))
	packed, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for copies := 1; copies <= 2; copies++ {
		d, release, err := decoder(symfile.XZ, sectionOf(slices.Repeat(packed, copies)))
		if err != nil {
			t.Fatal(err)
		}
		_, isParallel := d.(*parallelXZ)
		if n, err := io.Copy(io.Discard, d); isParallel != (copies == 1) || n != int64(copies)*(minXZRun+1) || err != nil {
			t.Errorf("%d streams: a %T has decoded %d bytes, %v", copies, d, n, err)
		}
		release()
	}
}

// wantSameAsSerial compares the parallel decoder with the library's reading of the whole stream.
func wantSameAsSerial(t *testing.T, packed []byte) {
	t.Helper()
	const limit = 1 << 20
	runs := splitXZ(sectionOf(packed), 1)
	if runs == nil || slices.ContainsFunc(runs, func(r xzRun) bool { return r.decoded > limit }) {
		return
	}
	got, err := readRuns(runs)
	var want []byte
	serial, wantErr := xz.NewReader(bytes.NewReader(packed), xzWindow)
	if wantErr == nil {
		want, wantErr = io.ReadAll(serial)
	}
	if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
		t.Fatalf("decoded %d bytes, %v; want %d bytes, %v", len(got), err, len(want), wantErr)
	}
}

func TestCorruptParallelXZ(t *testing.T) {
	plain, packed := compressXZ(t, 40, "--lzma2=dict=4096 --block-size=400")
	for i := range packed {
		corrupt := slices.Clone(packed)
		corrupt[i] ^= 1 << (i % 8)
		wantSameAsSerial(t, corrupt)
	}
	blocks := parseXZIndex(readXZTail(sectionOf(packed)))
	body := packed[:len(packed)-len(xzTail(packed, blocks))]
	for i := range blocks {
		for _, delta := range []int64{-5, -1, 1} {
			wrong := slices.Clone(blocks)
			wrong[i].decoded += delta
			runs := splitXZ(sectionOf(slices.Concat(body, xzTail(packed, wrong))), 1)
			if got, err := readRuns(runs); err == nil {
				t.Errorf("with the size of block %d off by %d, %d of %d bytes were decoded without an error", i, delta, len(got), len(plain))
			}
		}
	}
	wantAllMemoryFree(t)
}

func FuzzParallelXZ(f *testing.F) {
	_, packed := compressXZ(f, 40, "--lzma2=dict=4096 --block-size=400")
	f.Add(packed)
	f.Fuzz(wantSameAsSerial)
}
