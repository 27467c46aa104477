package raftfsm

import (
	"encoding/binary"
	"fmt"

	"symkeep/raftfsm/schema"
)

// putCandidate adds a candidate row, which must not exist yet.
func (s *state) putCandidate(k, v []byte) {
	s.put(schema.BucketCandidates, k, v)
	if !schema.OfSource(k) { // debuggers request a source file only with the build id of its program
		s.countName(schema.NameOf(k, v), 1)
	}
}

// deleteCandidate removes a candidate row.
func (s *state) deleteCandidate(k []byte) {
	if !schema.OfSource(k) {
		if v := s.get(schema.BucketCandidates, k); v != nil {
			s.countName(schema.NameOf(k, v), -1)
		}
	}
	s.delete(schema.BucketCandidates, k)
	s.forgetOwner(k)
}

func (s *state) countName(r schema.NameRow, by int64) {
	key := r.Encode()
	n := int64(0)
	if v := s.get(schema.BucketNames, key); v != nil {
		u, _ := binary.Uvarint(v)
		n = int64(u)
	}
	switch n += by; {
	case n < 0:
		panic(fmt.Sprintf("raftfsm: log index %d: name %q of package %s counts less than nothing", s.index, r.Name, r.Pkg))
	case n == 0:
		s.delete(schema.BucketNames, key)
	default:
		s.put(schema.BucketNames, key, binary.AppendUvarint(nil, uint64(n)))
	}
}
