package raftfsm

import (
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

func (s *state) putFile(id catalog.PackageID, no int, r *schema.FileRow) {
	s.put(schema.BucketFiles, schema.FileKey(id, no), r.Encode())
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
		before = old.IndexEntries()
		s.count(old.State, -1)
	}
	after := r.IndexEntries()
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
}

// dropPackage deletes the row of a package, and its index entries.
func (s *state) dropPackage(r *schema.PackageRow) {
	for _, e := range r.IndexEntries() {
		s.delete(e.Bucket, e.Key)
	}
	s.count(r.State, -1)
	s.delete(schema.BucketPackages, []byte(r.ID))
}

func (s *state) count(state catalog.State, by int) {
	if s.head.States[state] += by; s.head.States[state] == 0 {
		delete(s.head.States, state)
	}
}

// checkPackageID refuses an id that is not 26 characters of Crockford base 32.
func checkPackageID(id catalog.PackageID) error {
	if p, err := catalog.ParsePackageID(string(id)); err != nil || p != id {
		return fmt.Errorf("package ID %.64q: expected 26 uppercase Crockford base 32 characters: %w", id, catalog.ErrInvalid)
	}
	return nil
}
