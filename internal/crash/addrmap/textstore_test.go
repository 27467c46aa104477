package addrmap_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/debuginfo"
)

// spilledWriter returns a writer with random code, and with about 4 MB of names that repeat, share addresses and have all sizes.
func spilledWriter(seed uint64, s addrmap.Spill) *addrmap.Writer {
	rng, w := rand.New(rand.NewPCG(seed, 0)), newWriter()
	w.SpillTo(s)
	randomModule(rng, w, 0)
	for range 2000 {
		n := rng.IntN(3000)
		name := fmt.Appendf(nil, "%s%d%*s", []string{"_Z", "__", "?"}[n%3], n, 1<<(n%16), ".cold")
		w.Symbol(debuginfo.Symbol{Name: w.Name(name), Addr: rng.Uint64N(3 * modelSize), Size: 1, Global: n%5 > 0})
	}
	return w
}

func TestSpillGivesSameIndex(t *testing.T) {
	dir := t.TempDir()
	for seed, s := range []addrmap.Spill{{Dir: dir, Limit: 1 << 30}, {Dir: dir, After: 1 << 20, Limit: 1 << 20}} {
		w := spilledWriter(uint64(seed), s)
		if files, _ := os.ReadDir(dir); len(files) > 0 && runtime.GOOS != "windows" {
			t.Errorf("%+v: a killed process would leave %v", s, files)
		}
		if !bytes.Equal(finish(t, w), finish(t, spilledWriter(uint64(seed), addrmap.Spill{}))) {
			t.Errorf("%+v: the index differs from one that is built in memory", s)
		}
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestSpillSavesMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	w := spilledWriter(1, addrmap.Spill{Dir: t.TempDir(), Limit: 1 << 30})
	defer w.Close()
	runtime.GC()
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapAlloc - before.HeapAlloc); grown > 1<<20 {
		t.Errorf("the writer holds %d bytes, want less than 1 MiB", grown)
	}
}

func TestSpillFails(t *testing.T) {
	w := spilledWriter(1, addrmap.Spill{Dir: filepath.Join(t.TempDir(), "missing"), Limit: 1 << 30})
	for _, err := range []error{w.Symbol(debuginfo.Symbol{}), w.Finish(io.Discard), w.Close()} {
		if !errors.As(err, new(*fs.PathError)) || !strings.Contains(err.Error(), "disk space") {
			t.Errorf("error = %v, want the error of the disk, with advice", err)
		}
	}
}
