package raftfsm_test

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// BenchmarkSize measures what one file of a package takes in the log and in the catalog. docs/benchmarks.md has the result.
func BenchmarkSize(b *testing.B) {
	const packages, files = 80, 250
	for b.Loop() {
		tx, logged := catalogOfPrograms(b, packages, files)
		b.ReportMetric(float64(logged)/(packages*files), "log-B/file")
		b.ReportMetric(float64(tx.Size())/(packages*files), "catalog-B/file")
		tx.ForEach(func(name []byte, bucket *bolt.Bucket) error {
			if s := bucket.Stats(); s.LeafAlloc > 10*packages*files {
				b.Logf("%s: %d bytes per file, pages %d %% full", name, s.LeafAlloc/(packages*files), 100*s.LeafInuse/s.LeafAlloc)
			}
			return nil
		})
	}
}

func TestFilePagesAreFull(t *testing.T) {
	tx, _ := catalogOfPrograms(t, 3, 100)
	if s := tx.Bucket(schema.BucketFiles).Stats(); s.LeafInuse < s.LeafAlloc*7/10 {
		t.Errorf("file rows use %d of %d bytes, want at least 70 %%", s.LeafInuse, s.LeafAlloc)
	}
}

// catalogOfPrograms returns a catalog of distinct ELF programs, and the size of its log. As on a node, each command has its own
// transaction, which decides how pages are split.
func catalogOfPrograms(t testing.TB, packages, files int) (tx *bolt.Tx, logged int) {
	w := newCluster(t)
	raftfsm.NoSync(w.fsm)
	w.do(raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
	for p := 1; p <= packages; p++ {
		for _, l := range bulkOf(w, p, files, programDigest, programReport) {
			w.fsm.Apply(l)
			logged, l.Data = logged+len(l.Data), nil
		}
	}
	if good := w.fsm.Counts().Packages[catalog.StateGood]; good != packages {
		t.Fatalf("%d good packages, want %d", good, packages)
	}
	tx, _, err := w.fsm.Begin()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tx.Rollback() })
	return tx, logged
}

func programDigest(p, i int) catalog.Digest { return sha256.Sum256(fmt.Append(nil, p, i)) }

// programReport returns what the validator reports for a program that was built with gcc -g.
func programReport(p, i int) catalog.FileReport {
	d, name := programDigest(-p, i), fmt.Sprintf("module-%d", i)
	id := symid.BuildID(d[:20])
	r := report(i, 5, symid.BuildIDKey(id, symid.Executable, name), symid.BuildIDKey(id, symid.Debuginfo, name))
	r.Kind, r.Arch, r.Coverage = catalog.KindELF, "x86_64", catalog.Coverage{Code: 120_000, Lines: 110_000}
	r.IDs = []catalog.IDs{{Arch: r.Arch, BuildID: id.String(), CodeID: id.String(), DebugID: id.DebugID(binary.LittleEndian).String()}}
	r.Quality = []catalog.Quality{catalog.QualityPublic, catalog.QualityLines, catalog.QualityTypes, catalog.QualityUnwind}
	return r
}
