package raftfsm

import (
	"fmt"
	"maps"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// codeOwner is the warning on a file that not all readers get, because its token must not change another product with its id.
const codeOwner = catalog.CodeOwner

// limitOf returns the limit of the token that a command comes from.
func limitOf(c Command) catalog.Limit {
	switch c := c.(type) {
	case AddFiles:
		return c.LimitedTo
	case UndeletePackage:
		return c.LimitedTo
	case RetryPackage:
		return c.LimitedTo
	}
	return nil
}

// limit records that a token with a limit changes a package.
func (s *state) limit(r *schema.PackageRow, l catalog.Limit) error {
	if l.Excludes(r.Product) {
		return fmt.Errorf("package %s belongs to product %q, but the token is limited to %q: %w", r.ID, r.Product, l, catalog.ErrInvalid)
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
	if s.head.Feature >= FeatureReaders {
		s.admitAll(r).record(policy)
		if s.head.OwnersSince > 0 && r.Errors == 0 && r.VerdictIndex == s.index { // older packages may share ids without a succession
			s.putSeniority(r)
		}
		return
	}
	demotions := view.Demotions(s.tx, &r.Package)
	warned := map[string]bool{}
	warn := func(p *schema.PackageRow, no int, f catalog.Finding) {
		if file := string(schema.FileKey(p.ID, no)); !warned[file] && len(warned) < maxConflicts {
			warned[file] = true
			s.addFindings(p, p.Token, no, s.countFindings(p.ID, p.Token, no), []catalog.Finding{f})
		}
	}
	for _, d := range demotions {
		if d.Package == r.ID && s.noticeable(d) {
			f := ownerFinding(d)
			policy.Weigh(&f)
			r.VerdictIndex = s.index // an undeleted package must not own ids again that another product has used since
			warn(r, d.File, f)
		}
	}
	if r.Errors > 0 {
		return
	}
	for _, d := range demotions {
		if d.Package != r.ID && s.noticeable(d) {
			other := s.mustRow(d.Package)
			warn(other, d.File, ownerFinding(d))
			s.putPackage(other)
			warn(r, d.OwnerFile, catalog.Finding{Code: codeSameID, Severity: catalog.Warning, Message: fmt.Sprintf(
				"key %s: package %s of product %q has another file with the same id: debuggers now get this file", keyText(d.Key.Key), other.ID, other.Product)})
		}
		s.demote(d)
	}
	if r.VerdictIndex == s.index {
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

// noticeable reports whether a demotion needs a warning. Unrelated programs share keys of rank 0, such as all launchers of .NET.
// So these keys count only if the file has no others.
func (s *state) noticeable(d view.Demotion) bool {
	return d.Key.Rank > 0 || !slices.ContainsFunc(schema.FileByNo(s.tx, d.Package, d.File).Report.Keys, func(k catalog.RankedKey) bool { return k.Rank > 0 })
}

func ownerFinding(d view.Demotion) catalog.Finding {
	return catalog.Finding{Code: codeOwner, Severity: catalog.Warning, Message: fmt.Sprintf(
		"not served: %s belongs to product %q (package %s), which the token of this push may not change", keyText(d.Key.Key), d.Owner.Product, d.Owner.ID)}
}

func keyText(k symid.Key) string {
	if k.Kind == symid.KindSource {
		return "the source file " + k.Name + " of a shared program"
	}
	return k.Paths()[0]
}

// demote changes the rank of a key, or removes the key.
func (s *state) demote(d view.Demotion) {
	f := schema.FileByNo(s.tx, d.Package, d.File)
	at, key := slices.Index(f.Report.Keys, d.Key), schema.StoredKey(d.Package, d.Key.Key)
	row := schema.CandidateKey{Rank: d.Key.Rank, Digest: f.Digest, Pkg: d.Package, No: d.File}
	s.deleteCandidate(row.Encode(key))
	if d.Rank == view.NoRank {
		f.Report.Keys = slices.Delete(f.Report.Keys, at, at+1)
	} else {
		f.Report.Keys[at].Rank, row.Rank = d.Rank, d.Rank
		s.putCandidate(row.Encode(key), schema.CandidateValue(f.Token, symid.BaseName(f.Path)))
	}
	s.putFile(d.Package, d.File, f)
}

// checkRestorer refuses to undelete a package for a token that could not have pushed its files. The package keeps its own limit,
// so that it loses no key only because of who restores it.
func (s *state) checkRestorer(r *schema.PackageRow, l catalog.Limit) error {
	p := *r
	if p.LimitedTo = p.LimitedTo.And(l); len(p.LimitedTo) == len(r.LimitedTo) {
		return nil
	}
	refuse := func(key symid.Key, owner catalog.PackageID) error {
		return fmt.Errorf("package %s: %s belongs to product %q (package %s), which this token may not change; undelete it with a token for both products: %w",
			r.ID, keyText(key), schema.ProductOf(s.tx, owner), owner, catalog.ErrConflict)
	}
	if s.head.Feature >= FeatureReaders {
		for _, c := range s.admitAll(&p).clashes {
			if c.standing != view.Precedes {
				return refuse(c.key, c.other.Package)
			}
		}
		return nil
	}
	for _, d := range view.Demotions(s.tx, &p.Package) {
		if d.Package == r.ID && s.noticeable(d) {
			return refuse(d.Key.Key, d.Owner.ID)
		}
	}
	return nil
}
