package symfile_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"symkeep/internal/symfile"
	"symkeep/internal/testenv/fulltest"
)

// TestRanges compares the set with a list of flags. The ranges are aligned, so no gap is padding.
func TestRanges(t *testing.T) {
	const cell = 16
	for seed := range fulltest.Rounds(20, 2000) {
		rnd := rand.New(rand.NewPCG(uint64(seed), 0))
		var set symfile.Ranges
		var in [120]bool
		for range 30 {
			start, n := rnd.Uint64N(100), rnd.Uint64N(8)
			set.Add(symfile.RangeAt(start*cell, n*cell))
			for i := range n {
				in[start+i] = true
			}
			var size uint64
			for i, want := range in {
				if first := uint64(i) * cell; set.Contains(first) != want || set.Contains(first+cell-1) != want {
					t.Fatalf("seed %d: Contains(%d) = %t, want %t", seed, first, !want, want)
				}
				if want {
					size += cell
				}
			}
			if got := set.Size(); got != size {
				t.Fatalf("seed %d: Size() = %d, want %d", seed, got, size)
			}
		}
	}
}

func TestRangesPadding(t *testing.T) {
	var set symfile.Ranges
	for _, r := range []symfile.Range{symfile.RangeAt(0, 5), symfile.RangeAt(16, 5), symfile.RangeAt(64, 5), symfile.RangeAt(math.MaxUint64-1, 5)} {
		set.Add(r)
	}
	if got := set.Size(); got != 21+5 || set.Contains(8) {
		t.Errorf("Size() = %d, Contains(8) = %t, want 26 and false", got, set.Contains(8))
	}
}

// TestRangesBounded expects that too many ranges lose their narrow gaps, and neither an address nor a wide gap.
func TestRangesBounded(t *testing.T) {
	const n, far = 300_000, 1 << 40
	var set symfile.Ranges
	set.Add(symfile.RangeAt(far, 1))
	for i := range uint64(n) {
		set.Add(symfile.RangeAt(100*i, 50))
	}
	if !set.Contains(75) || set.Contains(far-1) || !set.Contains(far) || !set.Contains(100*(n-1)) {
		t.Errorf("the set of %d addresses kept a narrow gap, or lost a wide gap or a range", set.Size())
	}
}
