package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

func (s *state) putFile(id catalog.PackageID, no int, r *schema.FileRow) {
	encode := r.EncodeCompact
	if s.legacy.writesJSONFiles {
		encode = r.Encode
	}
	s.put(schema.BucketFiles, schema.FileKey(id, no), encode())
}

// leaveRoomForReports keeps part of each new page of file rows empty. Compact rows grow only a little when their reports are added,
// so a full page would then split into a full page and an almost empty one. This affects only the page layout, not any row.
func (s *state) leaveRoomForReports(files []FileEntry) {
	if len(files) == 0 {
		return
	}
	const rowOverhead, sourceReport, binaryReport = 93, 46, 100 // typical sizes, in bytes
	size, growth := 0, 0
	for _, f := range files {
		size += rowOverhead + len(f.Path)
		if f.Source != "" {
			growth += sourceReport
		} else {
			growth += binaryReport
		}
	}
	s.tx.Bucket(schema.BucketFiles).FillPercent = 0.98 * float64(size) / float64(size+growth)
}

// countFindings returns the number of findings that a file has under a claim.
func (s *state) countFindings(id catalog.PackageID, token uint64, no int) int {
	c := table.Open(s.tx, schema.BucketFindings)
	defer c.Close()
	return c.Count(schema.FindingPrefix(id, token, no))
}

// row reads a package. The error is ErrNotFound.
func (s *state) row(id catalog.PackageID) (*schema.PackageRow, error) {
	return schema.PackageByID(s.tx, id)
}

// putPackage replaces the row of a package, and updates its index entries.
func (s *state) putPackage(r *schema.PackageRow) {
	key := []byte(r.ID)
	var before []schema.IndexEntry
	if v := s.get(schema.BucketPackages, key); v != nil {
		old := schema.DecodePackage(v)
		before = s.indexEntries(old)
		s.count(old.State, -1)
	}
	after := s.indexEntries(r)
	for _, e := range before {
		if !slices.ContainsFunc(after, e.SameKey) {
			s.delete(e.Bucket, e.Key)
		}
	}
	for _, e := range after {
		s.put(e.Bucket, e.Key, e.Value)
	}
	s.count(r.State, 1)
	s.put(schema.BucketPackages, key, schema.MustJSON(r))
	s.postings.PackageWritten(r)
}

// dropPackage deletes the row of a package, and its index entries.
func (s *state) dropPackage(r *schema.PackageRow) {
	for _, e := range s.indexEntries(r) {
		s.delete(e.Bucket, e.Key)
	}
	s.count(r.State, -1)
	s.delete(schema.BucketPackages, []byte(r.ID))
	s.postings.PackageDeleted(r)
}

func (s *state) count(state catalog.State, by int) {
	if s.head.States[state] += by; s.head.States[state] == 0 {
		delete(s.head.States, state)
	}
}

// checkPackageID refuses an id that is not 26 characters of Crockford base 32.
func checkPackageID(id catalog.PackageID) error {
	if p, err := catalog.ParsePackageID(string(id)); err != nil || p != id {
		return errmsg.Errorf(catalog.ErrInvalid, "package ID %.64q: expected 26 uppercase Crockford base 32 characters", id)
	}
	return nil
}
