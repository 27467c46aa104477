package cab_test

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"symkeep/internal/store/cab"
)

// meteredFile counts the bytes that are read.
type meteredFile struct {
	io.ReaderAt
	read atomic.Int64
}

func (f *meteredFile) ReadAt(p []byte, off int64) (int, error) {
	f.read.Add(int64(len(p)))
	return f.ReaderAt.ReadAt(p, off)
}

// TestProof reads a file that is larger than the cache: first half of it in order, which must read no group twice, then at random.
func TestProof(t *testing.T) {
	data := bytes.Repeat(random(1001, 1), 15_000)
	for _, c := range containers {
		f, info := pack(t, c, cab.Options{}, data, len(data))
		file := &meteredFile{ReaderAt: f}
		r, err := cab.Open(file, info.PackedSize)
		if err != nil {
			t.Fatal(err)
		}
		file.read.Store(0)
		p := r.Prove()
		half, err := io.ReadAll(io.NewSectionReader(p, 0, info.RawSize/2))
		if err := errors.Join(err, p.Finish(t.Context())); err != nil || !bytes.Equal(half, data[:len(data)/2]) || file.read.Load() > info.PackedSize {
			t.Errorf("%s: %v after %d of %d packed bytes, want the content, and each byte read once", c.want, err, file.read.Load(), info.PackedSize)
		}
		p.Close()
		p = r.Prove()
		rnd, buf := rand.New(rand.NewPCG(1, 2)), make([]byte, 700_000)
		for range 60 {
			off := rnd.IntN(len(data))
			want := data[off:min(off+len(buf), len(data))]
			if n, err := p.ReadAt(buf, int64(off)); !bytes.Equal(buf[:n], want) || errors.Is(err, io.EOF) != (n < len(buf)) {
				t.Fatalf("%s: ReadAt(%d) = %d, %v, want %d bytes of the content", c.want, off, n, err, len(want))
			}
		}
		if err := p.Finish(t.Context()); err != nil {
			t.Errorf("%s: Finish after random reads: %v", c.want, err)
		}
		p.Close()
	}
}

// TestProofOfOtherBytes has valid checksums around a group that does not inflate to the content.
func TestProofOfOtherBytes(t *testing.T) {
	var other bytes.Buffer
	w, _ := flate.NewWriter(&other, flate.BestSpeed)
	w.Write([]byte("CONTENT"))
	w.Close()
	for _, group := range [][]byte{other.Bytes(), other.Bytes()[:4]} {
		for _, read := range []int{0, 3} {
			file := cab.GZOf([]byte("content"), "a.pdb", group)
			r, err := cab.Open(bytes.NewReader(file), int64(len(file)))
			if err != nil {
				t.Fatal(err)
			}
			p := r.Prove()
			p.ReadAt(make([]byte, read), 0)
			if err := p.Finish(t.Context()); !errors.Is(err, cab.ErrCorrupt) {
				t.Errorf("Finish after %d bytes of % x = %v, want ErrCorrupt", read, group, err)
			}
			p.Close()
		}
	}
}
