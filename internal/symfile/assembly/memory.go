package assembly

import (
	"cmp"
	"io"
	"iter"
	"math"
	"slices"
)

// A Range is memory of a process that a dump holds.
type Range struct {
	Addr uint64
	Size uint64 // bytes
	Off  int64  // where they begin in the dump
}

// A Memory reads what a dump holds of a process, by address. It is safe for concurrent use.
type Memory struct {
	r      io.ReaderAt
	ranges []Range // by address
}

// NewMemory returns the memory in r, a dump of size bytes. Ranges that lie outside of it or of the
// addresses that programs have are left out, and of a cut one what is there remains.
func NewMemory(r io.ReaderAt, size int64, ranges []Range) *Memory {
	m := &Memory{r: r}
	for _, x := range ranges {
		if x.Off < 0 || x.Off >= size || x.Size == 0 || x.Addr > math.MaxInt64/2 {
			continue
		}
		x.Size = min(x.Size, uint64(size-x.Off))
		m.ranges = append(m.ranges, x)
	}
	slices.SortFunc(m.ranges, func(a, b Range) int { return cmp.Compare(a.Addr, b.Addr) })
	m.ranges = withoutOverlaps(m.ranges)
	return m
}

// withoutOverlaps cuts from each of the sorted ranges the part that an earlier one has.
func withoutOverlaps(ranges []Range) []Range {
	apart, end := ranges[:0], uint64(0)
	for _, r := range ranges {
		if cut := end - min(end, r.Addr); cut < r.Size {
			apart = append(apart, Range{Addr: r.Addr + cut, Size: r.Size - cut, Off: r.Off + int64(cut)})
			end = r.Addr + r.Size
		}
	}
	return apart
}

// Held returns how many bytes from addr on the dump holds without a gap, up to limit.
func (m *Memory) Held(addr, limit uint64) uint64 {
	end := addr
	for _, r := range m.from(addr) {
		if r.Addr > end || end-addr >= limit {
			break
		}
		end = max(end, r.Addr+r.Size)
	}
	return min(end-addr, limit)
}

// Ranges returns the memory that the dump holds, by address.
func (m *Memory) Ranges() iter.Seq[Range] { return slices.Values(m.ranges) }

// from returns the ranges from the last one that starts at or before addr.
func (m *Memory) from(addr uint64) []Range {
	i, exact := slices.BinarySearchFunc(m.ranges, addr, func(r Range, a uint64) int { return cmp.Compare(r.Addr, a) })
	if !exact && i > 0 {
		i--
	}
	return m.ranges[i:]
}

// ReadAt implements io.ReaderAt; off is an address. Memory that the dump does not hold reads as zeros. The
// error is one of the dump's reader.
func (m *Memory) ReadAt(b []byte, off int64) (int, error) {
	clear(b)
	addr, end := uint64(off), uint64(off)+uint64(len(b))
	for _, r := range m.from(addr) {
		if r.Addr >= end {
			break
		}
		from, to := max(addr, r.Addr), min(end, r.Addr+r.Size)
		if from >= to {
			continue
		}
		part := b[from-addr : to-addr]
		if n, err := m.r.ReadAt(part, r.Off+int64(from-r.Addr)); n < len(part) {
			return 0, err
		}
	}
	return len(b), nil
}
