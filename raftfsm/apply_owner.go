package raftfsm

import (
	"maps"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// codeOwner is the warning on a file that not all readers get, because its token must not change another product with its id.
const codeOwner = catalog.CodeOwner

// limit records that a token with a limit changes a package.
func (s *state) limit(r *schema.PackageRow, l catalog.Limit) error {
	if l.Excludes(r.Product) {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s belongs to product %q, but the token is limited to %q", r.ID, r.Product, l)
	}
	r.LimitedTo = r.LimitedTo.And(l)
	s.head.Limited = s.head.Limited || len(l) > 0
	return nil
}

// separated reports whether the files of r never conflict with those of another package.
func (s *state) separated(r *schema.PackageRow, other catalog.PackageID) bool {
	return s.head.Limited && r.Separated(s.mustRow(other).Package)
}

// protectOwners keeps the files of limited tokens from hiding files of other products when r becomes good. If the policy
// denies GEN-OWNER for a file of r, r gets errors instead and no key changes. The caller stores r.
func (s *state) protectOwners(r *schema.PackageRow, policy catalog.Policy) {
	if !s.head.Limited {
		return
	}
	if s.legacy.demotesKeys {
		s.demoteKeys(r, policy)
		return
	}
	s.admitAll(r).record(policy)
	if s.head.OwnersSince > 0 && r.Errors == 0 && r.VerdictIndex == s.index { // older packages may share ids without a succession
		s.putSeniority(r)
	}
}

// putSeniority stores since when the product of r has each of its programs.
func (s *state) putSeniority(r *schema.PackageRow) {
	since := view.Seniority(s.tx, &r.Package)
	for _, no := range slices.Sorted(maps.Keys(since)) {
		if f := schema.FileByNo(s.tx, r.ID, no); f.Since != since[no] {
			f.Since = since[no]
			s.putFile(r.ID, no, f)
		}
	}
}

func keyText(k symid.Key) string {
	if k.Kind == symid.KindSource {
		return "the source file " + k.Name + " of a shared program"
	}
	return k.Paths()[0]
}

// checkRestorer refuses to undelete a package for a token that could not have pushed its files. The package keeps its own limit,
// so that it loses no key only because of who restores it.
func (s *state) checkRestorer(r *schema.PackageRow, l catalog.Limit) error {
	p := *r
	if p.LimitedTo = p.LimitedTo.And(l); len(p.LimitedTo) == len(r.LimitedTo) {
		return nil
	}
	if s.legacy.undeletesByDemoted {
		return s.checkNothingDemoted(&p)
	}
	for _, c := range s.admitAll(&p).clashes {
		if c.standing != view.Precedes {
			return s.refuseRestorer(r, c.key, c.other.Package)
		}
	}
	return nil
}

func (s *state) refuseRestorer(r *schema.PackageRow, key symid.Key, owner catalog.PackageID) error {
	return errmsg.New(catalog.ErrConflict, remedy.Say("undelete it with a token for both products"),
		"package %s: %s belongs to product %q (package %s), which this token may not change", r.ID, keyText(key), schema.ProductOf(s.tx, owner), owner)
}
