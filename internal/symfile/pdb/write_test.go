package pdb_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"symkeep/internal/symfile/pdb"
	"symkeep/internal/testenv/fulltest"
)

// checkCopy adds a stream to a PDB, checks that nothing else changed, and returns the copy. It returns nil if the PDB is not writable.
func checkCopy(t *testing.T, f *pdb.File, content []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := f.WriteWith(&out, pdb.SourceIndex, content); errors.Is(err, pdb.ErrNotWritable) && out.Len() == 0 {
		return nil
	} else if err != nil {
		t.Fatal(err)
	}
	g := open(t, out.Bytes())
	all := func(s *pdb.Stream) []byte {
		b, _ := io.ReadAll(io.NewSectionReader(s, 0, s.Size()))
		return b
	}
	added := int(g.Info.Streams[pdb.SourceIndex])
	if !bytes.Equal(all(g.Stream(added)), content) {
		t.Errorf("the new stream has other bytes than its %d", len(content))
	}
	for i := 2; i < f.Streams(); i++ {
		if i != added && (f.Nil(i) != g.Nil(i) || !bytes.Equal(all(f.Stream(i)), all(g.Stream(i)))) {
			t.Errorf("stream %d has changed", i)
		}
	}
	for name, i := range f.Info.Streams {
		if name != pdb.SourceIndex && g.Info.Streams[name] != i {
			t.Errorf("%q is stream %d, was %d", name, g.Info.Streams[name], i)
		}
	}
	if g.DebugID() != f.DebugID() || g.Info.Age != f.Info.Age || !slices.Equal(g.Info.Features, f.Info.Features) || g.Info.NamesErr != nil {
		t.Errorf("info = %+v, was %+v", g.Info, f.Info)
	}
	if n, _, err := g.MarkedFree(); n > 0 || err != nil || g.Declared() != int64(out.Len()) || g.InUse() != int64(g.NumBlocks) {
		t.Errorf("%d used blocks are free, %v; %d of %d blocks are used, in %d bytes", n, err, g.InUse(), g.NumBlocks, out.Len())
	}
	return out.Bytes()
}

func TestWriteWith(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(40, 2000) {
		p := private()
		p.BlockSize, p.Unused = 512<<r.IntN(4), r.IntN(50)
		p.Named = []string{"/LinkInfo", "sourcelink$1", "srcsrv", "/src/headerblock"}[:r.IntN(5)]
		content := make([]byte, 512*(470+r.IntN(60))+r.IntN(2)) // with small blocks the file ends near the second free block map
		for i := range content {
			content[i] = byte(i / 511)
		}
		once := checkCopy(t, open(t, p.Bytes()), content)
		if twice := checkCopy(t, open(t, once), content); once == nil || !bytes.Equal(once, twice) {
			t.Fatalf("%+v: a copy of the copy differs", p)
		}
	}
}

// TestWriteLargeDirectory needs more than one block for the list of the directory's blocks.
func TestWriteLargeDirectory(t *testing.T) {
	p := private()
	p.BlockSize = 512
	if checkCopy(t, open(t, p.Bytes()), bytes.Repeat([]byte("0123456"), 1_300_000)) == nil {
		t.Error("the PDB is not writable")
	}
}

func FuzzWriteWith(f *testing.F) {
	p := private()
	p.BlockSize, p.Named = 512, []string{"srcsrv"}
	f.Add(p.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := pdb.Open(bytes.NewReader(b), int64(len(b))); err == nil {
			checkCopy(t, p, []byte("index"))
		}
	})
}
