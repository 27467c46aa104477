package child

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/node/nodetest/childtest"
)

// brokenAfter fails all reads from an offset on.
type brokenAfter struct {
	io.ReaderAt
	end int64
}

func (r brokenAfter) ReadAt(p []byte, off int64) (int, error) {
	if off >= r.end {
		return 0, os.ErrClosed
	}
	return r.ReaderAt.ReadAt(p, off)
}

// TestExaminer expects that one child examines files in a row, and that a failed job does not affect the next one.
func TestExaminer(t *testing.T) {
	t.Parallel()
	behaviour := filepath.Join(t.TempDir(), "behaviour")
	if err := os.WriteFile(behaviour, []byte(`die on "fingerprint"`), 0o600); err != nil {
		t.Fatal(err)
	}
	e := Runner{Command: childtest.Command(t, behaviour), Memory: 1 << 30}.NewExaminer()
	defer e.Close()
	pdbWith := func(stream string) *bytes.Reader {
		return bytes.NewReader(symfiletest.PDB{Named: []string{stream}, BlockSize: 32 << 10}.Bytes()) // several blocks of the protocol
	}
	embedding, indexed := pdbWith("/src/files/app.c"), pdbWith("srcsrv")
	searchBoth := func(wantStarts int) {
		t.Helper()
		for file, want := range map[*bytes.Reader]bool{embedding: true, indexed: false} {
			if got, err := e.EmbedsSource(t.Context(), file, file.Size()); got != want || err != nil {
				t.Errorf("EmbedsSource = %t, %v, want %t", got, err, want)
			}
		}
		if got := childtest.Starts(behaviour); got != wantStarts {
			t.Errorf("%d children have started, want %d", got, wantStarts)
		}
	}
	searchBoth(1)

	if _, err := e.EmbedsSource(t.Context(), brokenAfter{embedding, blockSize}, embedding.Size()); !errors.Is(err, os.ErrClosed) {
		t.Errorf("after a failed read, EmbedsSource = %v, want its error", err)
	}
	searchBoth(2)

	if _, err := e.Fingerprint(t.Context(), indexed, indexed.Size()); !errors.Is(err, ErrDied) {
		t.Errorf("a job that crashes the waiting child and a new one returns %v, want ErrDied", err)
	}
	searchBoth(4)

	<-e.idle.ended // the child ends when it gets no more jobs
	searchBoth(5)
}

// TestBlocksAreNotEncoded expects that the pipe carries no more than the blocks themselves.
func TestBlocksAreNotEncoded(t *testing.T) {
	block := bytes.Repeat([]byte("\xff\n"), blockSize/2)
	var pipe bytes.Buffer
	for _, l := range []requestLine{{Block: block}, {End: true}} {
		if err := l.write(&pipe); err != nil {
			t.Fatal(err)
		}
	}
	if overhead := pipe.Len() - blockSize; overhead > 200 {
		t.Errorf("a block and a line take %d bytes more than the block", overhead)
	}
	file := &nodeFile{size: blockSize, request: newRequest(&pipe), answer: newAnswer(io.Discard)}
	if got, err := io.ReadAll(io.NewSectionReader(file, 0, file.size)); err != nil || !bytes.Equal(got, block) {
		t.Errorf("the child reads %d bytes, %v, want the block", len(got), err)
	}
	if l, err := file.request.next(); err != nil || !l.End {
		t.Errorf("the line after the block is %+v, %v", l, err)
	}
}
