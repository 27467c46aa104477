package raftfsm

import (
	"cmp"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// RestoreKeys restores the keys and ranks that the files of a good package lost to other products below feature level 14. It adds
// missing keys, raises keys of rank 0, and replaces the GEN-OWNER warning. It uses only the No and Keys fields of each report, and
// is idempotent. It is rejected if the package is not good.
type RestoreKeys struct {
	Package catalog.PackageID    `json:"package"`
	Reports []catalog.FileReport `json:"reports"`
}

func (c RestoreKeys) apply(s *state) (any, error) {
	if s.tx.Bucket(schema.BucketOwners) == nil {
		return nil, errmsg.Errorf(catalog.ErrConflict, "keys can only be restored after the feature level was raised")
	}
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if r.State != catalog.StateGood {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s; keys can only be restored for good packages", r.ID, r.State)
	}
	for _, rep := range c.Reports {
		if err := checkReport(r, rep); err != nil {
			return nil, err
		}
	}
	for _, rep := range c.Reports {
		s.restoreFile(r, rep)
	}
	s.putPackage(r)
	s.emitPackage(PackageUndeleted, r.ID) // reuse the undelete event, because both make more files visible
	return nil, nil
}

// restoreFile gives a file back the keys and ranks in rep that it lost to another product with the same ID. It updates the lookup rows
// and removes the warnings about the loss.
func (s *state) restoreFile(r *schema.PackageRow, rep catalog.FileReport) {
	f := schema.FileByNo(s.tx, r.ID, rep.No)
	owner := s.removeDemotion(r, rep.No)
	stored := f.Report.Keys
	var keys, restored, demoted []catalog.RankedKey // keys has the order of the report, which begins with the main key
	for _, k := range rep.Keys {
		at := slices.IndexFunc(stored, func(have catalog.RankedKey) bool { return have.Key.Index() == k.Key.Index() })
		switch {
		case at < 0:
			restored = append(restored, k)
		case stored[at].Rank == 0 && k.Rank > 0: // the other product had precedence, but did not own the id
			restored = append(restored, k)
			demoted = append(demoted, stored[at])
			owner = ""
		default:
			k = stored[at]
		}
		keys = append(keys, k)
		if at >= 0 {
			stored = slices.Delete(stored, at, at+1)
		}
	}
	f.Report.Keys = append(keys, stored...)
	a := s.newAdmission(r)
	a.addKeys(f, restored, owner)
	row := func(k catalog.RankedKey) []byte {
		return schema.CandidateKey{Rank: k.Rank, Digest: f.Digest, Pkg: r.ID, No: rep.No}.Encode(schema.StoredKey(r.ID, k.Key))
	}
	for _, k := range restored {
		s.putCandidate(row(k), schema.CandidateValue(f.Token, symid.BaseName(f.Path)))
		s.postings.Unrestricted(row(k))
	}
	for _, k := range demoted {
		s.deleteCandidate(row(k))
	}
	s.putFile(r.ID, rep.No, f)
	s.markPrivate(f)
	a.record(catalog.Policy{})
}

// removeDemotion removes the warnings that a file has lost a key, and returns the product that the first one names.
func (s *state) removeDemotion(r *schema.PackageRow, no int) (owner string) {
	kept := 0
	for pos, f := range s.fileFindings(r, no) {
		s.delete(schema.BucketFindings, schema.FindingKey(r.ID, r.Token, no, pos))
		if product, demoted := f.DemotedFor(); demoted {
			owner = cmp.Or(owner, product)
			r.Warnings--
			continue
		}
		s.put(schema.BucketFindings, schema.FindingKey(r.ID, r.Token, no, kept), schema.MustJSON(f))
		kept++
	}
	return owner
}
