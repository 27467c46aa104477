package raftfsm

import (
	"bytes"
	"encoding/binary"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// Bounds of what a validator may say.
const (
	MaxRank         = 1 << 20  // of a key
	MaxFindingBytes = 16 << 10 // message of one finding
)

func (c ClaimValidation) apply(s *state) (any, error) {
	if _, err := s.memberOf(c.Node); err != nil {
		return nil, err
	}
	r, err := s.row(c.Package)
	switch {
	case err != nil:
		return nil, err
	case r.State != catalog.StateCommitted:
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only committed packages can be validated", c.Package, r.State)
	case r.Claim != nil && r.Claim.Node == c.Node && s.head.Clock <= r.Claim.Deadline:
		return *r.Claim, nil
	case r.Claim != nil:
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is already being validated by member %s", c.Package, r.Claim.Node)
	}
	r.Claim = &catalog.Claim{Node: c.Node, Token: s.index, Deadline: s.head.Clock + schema.ClaimTime}
	r.ResetReport()
	s.putPackage(r)
	s.emitPackage(PackageClaimed, r.ID)
	return *r.Claim, nil
}

// claimed reads a package and refuses a token that is not that of its claim now.
func (s *state) claimed(id catalog.PackageID, token uint64) (*schema.PackageRow, error) {
	r, err := s.row(id)
	if err != nil {
		return nil, err
	}
	if r.Claim == nil || r.Claim.Token != token || s.head.Clock > r.Claim.Deadline {
		return nil, errmsg.Errorf(catalog.ErrStaleToken, "package %s: validation claim %d is no longer valid", id, token)
	}
	return r, nil
}

func (c RenewClaim) apply(s *state) (any, error) {
	r, err := s.claimed(c.Package, c.Token)
	if err != nil {
		return nil, err
	}
	r.Claim.Deadline = s.head.Clock + schema.ClaimTime
	s.putPackage(r)
	return *r.Claim, nil
}

func (c ReleaseClaim) apply(s *state) (any, error) {
	r, err := s.claimed(c.Package, c.Token)
	if err != nil {
		return nil, err
	}
	if c.Died {
		s.expireClaim(c.Package, c.At)
		return nil, nil
	}
	r.Claim = nil
	r.ResetReport()
	s.putPackage(r)
	s.emitPackage(PackageCommitted, r.ID)
	return nil, nil
}

func (c AddKeys) apply(s *state) (any, error) {
	r, err := s.claimed(c.Package, c.Token)
	if err != nil {
		return nil, err
	}
	fresh, err := c.check(s, r)
	if err != nil {
		return nil, err
	}
	rivals := s.validating(c.Package)
	for i := range c.Reports {
		if rep := &c.Reports[i]; fresh[rep.No] {
			s.putReport(r, rep, rivals)
		}
	}
	r.Reported += len(fresh)
	s.putPackage(r)
	return nil, nil
}

// check returns the files that are reported for the first time under the token.
func (c AddKeys) check(s *state, r *schema.PackageRow) (fresh map[int]bool, err error) {
	fresh = map[int]bool{}
	for _, rep := range c.Reports {
		if err := checkReport(r, rep); err != nil {
			return nil, err
		}
		if fresh[rep.No] {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d is reported twice in one command", r.ID, rep.No)
		}
		f := schema.FileByNo(s.tx, r.ID, rep.No)
		if f.Token != c.Token {
			fresh[rep.No] = true
		} else if !bytes.Equal(schema.MustJSON(f.Report), schema.MustJSON(rep)) {
			return nil, errmsg.Errorf(catalog.ErrConflict, "package %s: file %d %q already has a different report under claim %d",
				r.ID, rep.No, f.Path, c.Token)
		}
	}
	return fresh, nil
}

func checkReport(r *schema.PackageRow, rep catalog.FileReport) error {
	switch {
	case rep.No < 0 || rep.No >= r.Files:
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: a report refers to file %d, expected 0 to %d", r.ID, rep.No, r.Files-1)
	case len(rep.Findings) > 0:
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: the report for file %d contains findings, which must be sent separately", r.ID, rep.No)
	case len(rep.Keys) > catalog.MaxFileKeys || len(rep.IDs) > catalog.MaxFileKeys:
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d has %d keys and %d IDs; the limit is %d of each",
			r.ID, rep.No, len(rep.Keys), len(rep.IDs), catalog.MaxFileKeys)
	}
	seen := map[symid.IndexKey]bool{}
	for _, k := range rep.Keys {
		if err := k.Key.Valid(); err != nil || k.Key.Kind == symid.KindSource && k.Key.ID != "" || k.Rank < 0 || k.Rank > MaxRank || seen[k.Key.Index()] {
			return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d: key %v (rank %d) is malformed, is listed twice, or has a rank outside 0 to %d",
				r.ID, rep.No, k.Key.Paths(), k.Rank, MaxRank)
		}
		seen[k.Key.Index()] = true
	}
	return nil
}

// validating lists the other packages under validation now, in key order.
func (s *state) validating(but catalog.PackageID) []catalog.PackageID {
	var ids []catalog.PackageID
	for _, k := range schema.PrefixKeys(s.tx.Bucket(schema.BucketClaims), nil, nil, maxRivals) {
		if id := catalog.PackageID(k[8:]); id != but {
			ids = append(ids, id)
		}
	}
	return ids
}

// maxRivals is far above the number of packages a cluster validates at a time.
const maxRivals = 1 << 20

// putReport writes what a validator learned about one file over what an earlier
// one wrote, and notes which keys may conflict.
func (s *state) putReport(r *schema.PackageRow, rep *catalog.FileReport, rivals []catalog.PackageID) {
	f := schema.FileByNo(s.tx, r.ID, rep.No)
	s.dropKeys(r.ID, rep.No, f)
	f.Token, f.Report = r.Claim.Token, rep
	s.putFile(r.ID, rep.No, f)
	s.markPrivate(f)
	s.markBinary(r, f)
	value := schema.CandidateValue(f.Token, symid.BaseName(f.Path))
	for _, k := range rep.Keys {
		key := schema.StoredKey(r.ID, k.Key)
		c := schema.CandidateKey{Rank: k.Rank, Digest: f.Digest, Pkg: r.ID, No: rep.No}
		if k.Key.Kind != symid.KindSource { // no other package has it
			s.suspect(r, c, key, rivals)
		}
		if len(k.Key.OwnKeys()) > 0 {
			s.put(schema.BucketSuspects, suspectKey(c.Pkg, c.No, c.Rank, key), nil)
		}
		s.putCandidate(c.Encode(key), value)
	}
}

// suspect looks for other bytes of the same rank under a key. If there are any,
// the key is looked at again by the verdict of this package and by those of rivals
// that have it too: whichever verdict comes second sees the first.
func (s *state) suspect(r *schema.PackageRow, c schema.CandidateKey, key symid.IndexKey, rivals []catalog.PackageID) {
	others := s.searchRivals(r, key, c.Rank, c.Digest)
	if !others.exist {
		return
	}
	s.put(schema.BucketSuspects, suspectKey(c.Pkg, c.No, c.Rank, key), nil)
	prefix := schema.RankPrefix(key, c.Rank)
	for _, d := range others.digestsIn(rivals) {
		for _, rival := range rivals {
			of := append(append(bytes.Clone(prefix), d[:]...), rival...)
			for _, k := range table.Open(s.tx, schema.BucketCandidates).Keys(of, of, catalog.MaxFileKeys) {
				no := int(binary.BigEndian.Uint32(k[len(of):]))
				s.put(schema.BucketSuspects, suspectKey(rival, no, c.Rank, key), nil)
			}
		}
	}
}

// suspectKey names a key of a file that the verdict of its package looks at.
func suspectKey(id catalog.PackageID, no, rank int, key symid.IndexKey) []byte {
	b := binary.BigEndian.AppendUint32(schema.FileKey(id, no), uint32(rank))
	return append(b, key...)
}

// suspectOf returns the rank and the key in what suspectKey made.
func suspectOf(suspect []byte) (rank int, key symid.IndexKey) {
	tail := suspect[schema.PackageLen+4:]
	return int(binary.BigEndian.Uint32(tail)), symid.IndexKey(tail[4:])
}
