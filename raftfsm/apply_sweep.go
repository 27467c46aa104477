package raftfsm

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// sweepDue reports whether a Sweep would find rows now.
func (s *state) sweepDue() bool { return dueNow(s.tx, s.head) }

func dueNow(tx *bolt.Tx, h *schema.Head) bool {
	k, _ := tx.Bucket(schema.BucketSweep).Cursor().First()
	return h.Departed > 0 || h.PrivateScan != nil || h.AliasScan != nil || (k != nil && schema.KeyTime(k) <= h.Clock)
}

// sweepNext does the due work that has waited longest, at most *left rows of it,
// and reports whether there was any.
func (s *state) sweepNext(left *int) bool {
	k, _ := s.tx.Bucket(schema.BucketSweep).Cursor().First()
	if k == nil || schema.KeyTime(k) > s.head.Clock {
		return false
	}
	k = bytes.Clone(k)
	kind, id := k[8], k[9:]
	if kind == schema.SweepNotice {
		*left--
		s.delete(schema.BucketNotices, id)
		s.delete(schema.BucketSweep, k)
		return true
	}
	r := s.mustRow(catalog.PackageID(id))
	if s.awaitsPlanner(r, kind) {
		*left--
		s.markOverdue(r)
		return true
	}
	if kind == schema.SweepRelease {
		s.release(r, left)
		return true
	}
	*left--
	switch kind {
	case schema.SweepPurge:
		s.purge(r)
	case schema.SweepKey:
		r.IdempotencyKey = ""
		s.putPackage(r)
	case schema.SweepRecord:
		s.dropPackage(r)
	default:
		panic(fmt.Sprintf("raftfsm: log index %d: sweep: row of kind %d", s.index, kind))
	}
	return true
}

// purge ends a trashed package for good: its rows go with the release that
// follows.
func (s *state) purge(r *schema.PackageRow) {
	r.State, r.Terminal, r.Swept, r.Released = catalog.StatePurged, s.head.Clock, 0, false
	r.StaysInRelease, r.Overdue = false, false
	s.putPackage(r)
	s.emitPackage(PackagePurged, r.ID)
	s.endEmptyRelease(r)
}

// release takes back the references and keys of a package, file by file. A failed
// one keeps the rows of files with findings, as its record. An imported one keeps
// paths, sizes and digests, so that the next import skips these files.
func (s *state) release(r *schema.PackageRow, left *int) {
	for ; r.Swept < r.Files && *left > 0; r.Swept++ {
		s.releaseFile(r, r.Swept, left)
	}
	if r.Swept == r.Files && *left > 0 {
		if err := table.ForgetPackage(s.tx, []byte(r.ID)); err != nil {
			panic(fmt.Sprintf("raftfsm: log index %d: package %s: %v", s.index, r.ID, err))
		}
		r.Released = s.releaseRest(r, left)
	}
	s.putPackage(r)
}

func (s *state) releaseFile(r *schema.PackageRow, no int, left *int) {
	*left--
	f := schema.FileByNo(s.tx, r.ID, no)
	if f == nil {
		return // went when the package failed
	}
	if s.head.PrivateScan != nil { // the scan may not have reached this row
		s.markPrivate(f)
	}
	s.markBinary(r, f) // it may have been pushed below feature level 20
	s.markPurged(r, f)
	if !f.Released {
		*left -= s.dropKeys(r.ID, no, f)
		s.delete(schema.BucketRefs, schema.RefKey(f.Digest, r.ID, no))
		s.removeReference(f.Digest, r.AtOnce)
		f.Released = true
	}
	if r.State == catalog.StateFailed && s.countFindings(r.ID, r.Token, no) > 0 {
		s.putFile(r.ID, no, f)
		return
	}
	if r.Previous == catalog.StateGood && r.Imported() && !s.legacy.dropsImportedFiles {
		s.putFile(r.ID, no, &schema.FileRow{Digest: f.Digest, Size: f.Size, Released: true, FileFacts: schema.FileFacts{Path: f.Path}})
		return
	}
	s.delete(schema.BucketFiles, schema.FileKey(r.ID, no))
}

// releaseRest removes the rows that hang on the package itself and reports
// whether all are gone.
func (s *state) releaseRest(r *schema.PackageRow, left *int) bool {
	rest := [][]byte{schema.BucketSuspects}
	if r.State != catalog.StateFailed {
		rest = append(rest, schema.BucketFindings)
	}
	for _, bucket := range rest {
		keys := table.Open(s.tx, bucket).Keys([]byte(r.ID), []byte(r.ID), *left)
		for _, k := range keys {
			s.delete(bucket, k)
		}
		if *left -= len(keys); *left <= 0 {
			return false
		}
	}
	return true
}

// dropKeys removes the candidate rows of a file and returns how many it had.
func (s *state) dropKeys(id catalog.PackageID, no int, f *schema.FileRow) int {
	if f.Report == nil {
		return 0
	}
	for _, k := range f.Report.Keys {
		s.deleteCandidate(schema.CandidateKey{Rank: k.Rank, Digest: f.Digest, Pkg: id, No: no}.Encode(schema.StoredKey(id, k.Key)))
	}
	return len(f.Report.Keys)
}

// sweepDeparted looks at up to *left blobs for entries of the member that left
// first, and drops those of every departed member it meets.
func (s *state) sweepDeparted(left *int) {
	k, v := s.tx.Bucket(schema.BucketDeparted).Cursor().First()
	if k == nil {
		panic(fmt.Sprintf("raftfsm: log index %d: %d departed members are counted, none is listed", s.index, s.head.Departed))
	}
	no := binary.BigEndian.Uint32(k)
	var row departedRow
	if err := json.Unmarshal(v, &row); err != nil {
		panic(fmt.Sprintf("raftfsm: departed row: %v", err))
	}
	keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketBlobs), nil, schema.KeyAfter(row.After), *left)
	for _, k := range keys {
		s.pruneBlob(catalog.Digest(k))
	}
	if done := len(keys) < *left; done {
		s.delete(schema.BucketDeparted, departedKey(no))
		s.head.Departed--
		*left -= len(keys) + 1
		return
	}
	*left = 0
	row.After = catalog.Digest(keys[len(keys)-1])
	s.put(schema.BucketDeparted, departedKey(no), schema.MustJSON(row))
}

func (s *state) pruneBlob(d catalog.Digest) {
	old := schema.BlobByDigest(s.tx, d)
	r := *old
	if r.Holders = s.withoutDeparted(old.Holders); len(r.Holders) == len(old.Holders) {
		return
	}
	s.putBlob(d, old, &r)
	s.emitBlob(BlobHolders, d)
}
