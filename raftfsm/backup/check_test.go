package backup_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
	"symkeep/raftfsm/sample"
	"symkeep/raftfsm/schema"
)

const checkedPackages = 30

// lookUpAll describes what a catalog serves for every key of the sample.
func lookUpAll(t testing.TB, f *raftfsm.FSM) (served []string) {
	for i := range checkedPackages {
		for module := range sample.Modules {
			c, found, err := f.Find([]symid.Key{sample.Key(i, module)})
			if err != nil {
				t.Fatal(err)
			}
			if found {
				blob, err := f.Blob(c.Digest)
				served = append(served, fmt.Sprint(c, blob.RawSize, err))
			}
		}
	}
	return served
}

// A savedSample is a backup file whose catalog a test can corrupt, as a disk would have done before the backup.
type savedSample struct {
	file       []byte
	start, end int // of the catalog's pages after the two meta pages
	served     []string
}

func saveSample(t testing.TB) savedSample {
	f, err := raftfsm.Open(filepath.Join(t.TempDir(), "fsm.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := sample.FillAtLevel(f, checkedPackages, 3, raftfsm.MaxFeature, time.Unix(1_800_000_000, 0)); err != nil {
		t.Fatal(err)
	}
	w, err := backup.New(f, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	var file bytes.Buffer
	_, err = w.WriteTo(&file)
	if err := errors.Join(err, w.Check(t.Context())); err != nil {
		t.Fatal(err)
	}
	snapshot := bytes.Index(file.Bytes(), []byte("SYMKSNAP"))
	return savedSample{file.Bytes(), snapshot + raftfsm.SnapshotHeadLen + 2*os.Getpagesize(), snapshot + int(w.Info().SnapshotSize) - sha256.Size, lookUpAll(t, f)}
}

// isRejected corrupts the pages. Unpack must either reject them, or leave a catalog that can be restored and serves every file.
func (s savedSample) isRejected(t *testing.T, corrupt func(pages []byte)) bool {
	file := slices.Clone(s.file[:len(s.file)-sha256.Size])
	corrupt(file[s.start:s.end])
	sum := sha256.Sum256(file)
	path := filepath.Join(t.TempDir(), "fsm.db")
	_, err := backup.Unpack(t.Context(), bytes.NewReader(append(file, sum[:]...)), path)
	if errors.Is(err, schema.ErrDamaged) && errors.Is(err, backup.ErrUnusable) {
		return true
	}
	if err != nil {
		t.Fatal(err)
	}
	f, err := raftfsm.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.ResetForNewCluster("restored", 0); err != nil {
		t.Fatal(err)
	}
	if served := lookUpAll(t, f); !slices.Equal(served, s.served) {
		t.Fatalf("an accepted catalog serves %v, want %v", served, s.served)
	}
	return false
}

func TestUnpackCorruptPages(t *testing.T) {
	s, size := saveSample(t), os.Getpagesize()
	if len(s.served) == 0 || s.isRejected(t, func([]byte) {}) {
		t.Fatal("the intact sample is rejected or serves nothing")
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	rounds, rejected := fulltest.Rounds(150, 3000), 0
	for round := range rounds {
		corrupt := func(pages []byte) {
			anyPage := func() []byte { return pages[rnd.IntN(len(pages)/size)*size:][:size] }
			switch page := anyPage(); round % 5 {
			case 0:
				clear(page)
			case 1: // a torn write
				clear(page[512*rnd.IntN(4):])
			case 2: // a lost write leaves other rows under the right page ID
				copy(page[8:], anyPage()[8:])
			case 3:
				page[rnd.IntN(64)] ^= 1 << rnd.IntN(8)
			case 4:
				page[rnd.IntN(size/2)] ^= 1 << rnd.IntN(8)
			}
		}
		if s.isRejected(t, corrupt) {
			rejected++
		}
	}
	t.Logf("%d of %d corrupted catalogs were rejected, and the others serve every file", rejected, rounds)
}

func FuzzUnpackPages(f *testing.F) {
	s := saveSample(f)
	f.Add(uint(8), []byte{1, 0, 255, 255})
	f.Fuzz(func(t *testing.T, offset uint, patch []byte) {
		s.isRejected(t, func(pages []byte) { copy(pages[offset%uint(len(pages)):], patch) })
	})
}
