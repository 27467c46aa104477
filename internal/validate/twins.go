package validate

import (
	"bytes"
	"io"
	"strconv"

	"symkeep/internal/symfile/pdb"
)

// compare returns the result of equal for two files whose digests are known. It is remembered under the name of the comparison.
func (p *pkg) compare(a, b *subject, name string, equal func(a, b *input) bool) (same bool, err error) {
	answer, err := p.noted(b, name+" "+a.SHA256.String(), func() ([]byte, error) {
		same, err := p.compareContent(a, b, equal)
		return strconv.AppendBool(nil, same), err
	})
	return string(answer) == "true", err
}

// compareContent opens two files for equal. Its error is that of a reader.
func (p *pkg) compareContent(a, b *subject, equal func(a, b *input) bool) (same bool, err error) {
	x, cx, err := p.open(a)
	if err != nil {
		return false, err
	}
	defer cx.Close()
	y, cy, err := p.open(b)
	if err != nil {
		return false, err
	}
	defer cy.Close()
	same = equal(x, y)
	for _, in := range []*input{x, y} {
		if err := in.failure(); err != nil {
			return false, err
		}
	}
	return same, nil
}

// openBoth parses two files for a comparison. Damaged ones are not alike.
func openBoth[T any](open func(io.ReaderAt, int64) (T, error), a, b *input) (x, y T, ok bool) {
	x, err := open(a, a.size)
	if err == nil {
		y, err = open(b, b.size)
	}
	return x, y, err == nil
}

// A span is n bytes at off.
type span struct{ off, n int64 }

// content is a part of a file.
type content interface {
	io.ReaderAt
	Size() int64
}

// equalBut compares two contents but for what is masked. The masks count from where a begins, at at.
func equalBut(a, b content, at int64, masked ...span) bool {
	if a.Size() != b.Size() {
		return false
	}
	bufs := [2][]byte{make([]byte, 64<<10), make([]byte, 64<<10)}
	for off := int64(0); off < a.Size(); off += int64(len(bufs[0])) {
		k := min(int64(len(bufs[0])), a.Size()-off)
		for i, r := range []io.ReaderAt{a, b} {
			part := bufs[i][:k]
			if n, _ := r.ReadAt(part, off); int64(n) < k {
				return false
			}
			for _, s := range masked {
				from, to := max(s.off-at-off, 0), min(s.off-at+s.n-off, k)
				if from < to {
					clear(part[from:to])
				}
			}
		}
		if !bytes.Equal(bufs[0][:k], bufs[1][:k]) {
			return false
		}
	}
	return true
}

// oneLinkPDB compares two PDBs without their source index. One that has an index does not give way
// to one that has none: debuggers would not find the sources.
func oneLinkPDB(a, b *input) bool {
	equal, x, y := equalUnindexed(a, b)
	return equal && (x || !y)
}

// gainedIndex reports whether b is a with a source index, which a lacks.
func gainedIndex(a, b *input) bool {
	equal, x, y := equalUnindexed(a, b)
	return equal && !x && y
}

// equalUnindexed reports whether two PDBs hold the same streams apart from the source index, which
// also changes the directory and the info stream, and which of them have one.
func equalUnindexed(a, b *input) (equal, aIndexed, bIndexed bool) {
	x, y, ok := openBoth(pdb.Open, a, b)
	if !ok || x.InfoErr != nil || y.InfoErr != nil {
		return false, false, false
	}
	xi, aIndexed := x.Info.Streams[pdb.SourceIndex]
	yi, bIndexed := y.Info.Streams[pdb.SourceIndex]
	for i := 2; i < max(x.Streams(), y.Streams()); i++ {
		if aIndexed && uint32(i) == xi || bIndexed && uint32(i) == yi {
			continue
		}
		if !equalBut(x.Stream(i), y.Stream(i), 0) {
			return false, aIndexed, bIndexed
		}
	}
	return true, aIndexed, bIndexed
}
