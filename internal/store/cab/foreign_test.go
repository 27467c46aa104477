package cab_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/flate"

	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/tooltest"
)

// frameOf frames deflate bytes of n raw ones as a cabinet block.
func frameOf(deflated []byte, n int) []byte {
	p := append(make([]byte, 8), "CK"...)
	p = append(p, deflated...)
	binary.LittleEndian.PutUint16(p[4:], uint16(len(p)-8))
	binary.LittleEndian.PutUint16(p[6:], uint16(n))
	binary.LittleEndian.PutUint32(p, cab.FrameChecksum(p))
	return p
}

// foreign makes a cabinet of one group with consistent checksums out of blocks.
func foreign(t *testing.T, raw, blocks []byte) (*memFile, cab.Info) {
	t.Helper()
	f, _ := pack(t, containers[0], cab.Options{}, raw, len(raw))
	body := mustOpen(t, f).Body()
	p := append(bytes.Clone(f.b[:body]), blocks...)
	gzip := uint64(18)
	for rest := blocks; len(rest) >= 10; {
		n, uncomp := int(binary.LittleEndian.Uint16(rest[4:])), int(binary.LittleEndian.Uint16(rest[6:]))
		rest = rest[min(8+n, len(rest)):]
		if gzip += uint64(n - 2); n != uncomp+7 && len(rest) > 0 {
			gzip -= 5
		}
	}
	binary.LittleEndian.PutUint32(p[8:], uint32(len(p)))
	binary.LittleEndian.PutUint64(p[40+32:], uint64(len(p)))
	binary.LittleEndian.PutUint64(p[40+40:], gzip)
	reseal(p, int(body))
	f = &memFile{p}
	return f, mustOpen(t, f).Info()
}

// deflated compresses raw as another encoder does: in one stream that ends in a
// final empty stored block at a byte boundary.
func deflated(t *testing.T, level int, parts ...[]byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z, err := flate.NewWriter(&b, level)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts {
		z.Write(p)
		z.Flush()
	}
	return append(b.Bytes(), 1, 0, 0, 0xFF, 0xFF)
}

// TestAssemblerRefusesForeignBlocks: cabinets with consistent checksums whose blocks
// no Writer makes. Some of them decode to the announced bytes, and VerifyRaw takes
// them; cabextract does not take all of those.
func TestAssemblerRefusesForeignBlocks(t *testing.T) {
	text := []byte(strings.Repeat("all debuggers read this. ", 40))
	far := append(random(cab.BlockSize, 3), random(cab.BlockSize, 3)...) // the second is 32768 back
	for _, tt := range []struct {
		name   string
		raw    []byte
		blocks []byte
		want   string
		decode bool // to what was announced, all the same
	}{
		{"one distance code", make([]byte, 9000), frameOf(incompleteTree(), 9000), "distance code uses", true},
		{"two blocks", text, frameOf(deflated(t, 9, text[:500], text[500:]), len(text)), "uncompressed bytes remaining", true},
		{"blocks cut elsewhere", far[:cab.BlockSize+100], append(frameOf(deflated(t, 9, far[:cab.BlockSize-1]), cab.BlockSize),
			frameOf(deflated(t, 9, far[:101]), 100)...), "", false},
		{"a bomb", text[:1000], frameOf(deflated(t, 9, make([]byte, 16<<20)), 1000), "", false},
		{"stored block in a compressed one", text, frameOf(deflated(t, 0, text[:20]), 20), "", false},
		{"final block first", text, frameOf([]byte{0x03, 0, 1, 0, 0, 0xFF, 0xFF}, len(text)), "non-final", false},
		{"type 3", text, frameOf([]byte{0x06, 0, 1, 0, 0, 0xFF, 0xFF}, len(text)), "fixed or dynamic", false},
		{"nothing", text, frameOf([]byte{1, 0, 0, 0xFF, 0xFF}, len(text)), "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a, err := cab.NewAssembler(new(memFile), cab.Options{RawSize: int64(len(tt.raw)), Name: "a"})
			if err != nil {
				t.Fatal(err)
			}
			defer a.Abort()
			if _, err := a.Write(tt.blocks); !errors.Is(err, cab.ErrCorrupt) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Write = %v, want ErrCorrupt with %q", err, tt.want)
			}
			f, info := foreign(t, tt.raw, tt.blocks)
			if _, err := cab.VerifyRaw(t.Context(), f, info.PackedSize); (err == nil) != tt.decode {
				t.Errorf("VerifyRaw = %v, want nil: %v", err, tt.decode)
			}
		})
	}
}

// incompleteTree is a block of 9000 zeros with a single distance code, which RFC 1951
// allows and libmspack does not.
func incompleteTree() []byte {
	var w bits
	w.put(2<<1, 3)
	w.put(286-257, 5) // all lengths
	w.put(0, 5)       // one distance
	w.put(14, 4)      // code lengths of 18 symbols
	for _, s := range []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1} {
		n := map[int]uint64{18: 1, 1: 2, 2: 2}[s]
		w.put(n, 3)
	}
	// Canonical: 18 is 0, 1 is 10, 2 is 11; sent from the high bit.
	zeros := func(n int) {
		for ; n > 0; n -= min(n, 138) {
			w.put(0, 1)
			w.put(uint64(min(n, 138)-11), 7)
		}
	}
	one, two := func() { w.put(1, 2) }, func() { w.put(3, 2) }
	two() // literal 0: 10
	zeros(255)
	two() // end: 11
	zeros(28)
	one() // length 258: 0
	one() // distance 1: 0
	w.put(1, 2)
	left := 9000 - 1
	for ; left >= 258; left -= 258 {
		w.put(0, 2)
	}
	for range left {
		w.put(1, 2)
	}
	w.put(3, 2)
	w.put(0, 3)
	w.align()
	return append(w.b, 0, 0, 0xFF, 0xFF, 1, 0, 0, 0xFF, 0xFF)
}

// bits writes bits, the lowest first.
type bits struct {
	b []byte
	n int
}

func (w *bits) put(v uint64, n int) {
	for i := range n {
		if w.n%8 == 0 {
			w.b = append(w.b, 0)
		}
		w.b[len(w.b)-1] |= byte(v>>i&1) << (w.n % 8)
		w.n++
	}
}

func (w *bits) align() { w.n = 8 * len(w.b) }

// TestAssemblerIsAsStrictAsCabextract: the reason for being strict is real.
func TestAssemblerIsAsStrictAsCabextract(t *testing.T) {
	tooltest.Need(t, "cabextract")
	f, info := foreign(t, make([]byte, 9000), frameOf(incompleteTree(), 9000))
	path := filepath.Join(t.TempDir(), "a.pd_")
	if err := os.WriteFile(path, f.b, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := unpack(t, cabinetReaders[0], path, info.Name); err == nil {
		t.Errorf("cabextract unpacked %d bytes, want an error: is being strict still needed?", len(got))
	}
}

// FuzzStrictGZ uses arbitrary bytes as the only group of a gz container. If the strict decoder accepts them, the inflater of VerifyRaw
// must accept them too, with the same result.
func FuzzStrictGZ(f *testing.F) {
	for _, data := range [][]byte{{1}, records(3000, 1), make([]byte, cab.BlockSize+1), random(cab.BlockSize+9, 1)} {
		p, info := pack(f, containers[1], cab.Options{}, data, len(data))
		f.Add(p.b[10:info.EncodedSize-8], uint32(len(data)-1))
	}
	f.Fuzz(func(t *testing.T, group []byte, rawSize uint32) {
		raw, err := cab.StrictGZGroup(group, int(rawSize%(4*cab.BlockSize)+1))
		if err != nil {
			return
		}
		p := cab.GZOf(raw, "a", group)
		if _, err := cab.VerifyRaw(t.Context(), bytes.NewReader(p), int64(len(p))); err != nil {
			t.Fatal(err)
		}
	})
}

// FuzzStrictGroup decodes anything as the blocks of a group. Whatever the
// strict decoder takes, the strictest reader and the inflater of VerifyRaw take too, and
// all of them to the same bytes.
func FuzzStrictGroup(f *testing.F) {
	for _, data := range [][]byte{{1}, records(3000, 1), make([]byte, cab.BlockSize+1), random(cab.BlockSize+9, 1), noMatch(700)} {
		f.Add(cab.DeflateGroup(data), uint32(len(data)-1))
	}
	f.Add(frameOf(incompleteTree(), 9000), uint32(8999))
	f.Fuzz(func(t *testing.T, blocks []byte, rawSize uint32) {
		rawSize = rawSize%(4*cab.BlockSize) + 1
		for p := blocks; len(p) >= 10; { // a wrong checksum is soon found: take it out of the way
			n := 8 + int(binary.LittleEndian.Uint16(p[4:]))
			if n > len(p) {
				break
			}
			binary.LittleEndian.PutUint32(p, cab.FrameChecksum(p[:n]))
			p = p[n:]
		}
		got, err := cab.StrictGroup(blocks, int(rawSize))
		if err != nil {
			return
		}
		var s strictInflater
		if err := s.inflateBlocks(blocks); err != nil || !bytes.Equal(s.out, got) {
			t.Fatalf("StrictGroup took %d blocks' bytes that the strictest reader refuses: %v", len(blocks), err)
		}
		if other, err := cab.InflateGroup(blocks, int(rawSize)); err != nil || !bytes.Equal(other, got) {
			t.Fatalf("StrictGroup took %d blocks' bytes that the inflater of VerifyRaw does not: %v", len(blocks), err)
		}
	})
}
