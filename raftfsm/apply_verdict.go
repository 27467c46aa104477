package raftfsm

import (
	"bytes"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// Codes of findings about two files that have one key and different bytes.
const (
	codeConflict = catalog.CodeConflict // an error
	codeSameID   = "GEN-SAME-ID"        // a warning: see catalog.MayShareKey
)

// maxConflicts bounds the findings one verdict adds.
const maxConflicts = 1000

func (c AddFindings) apply(s *state) (any, error) {
	return AddFindingLists{c.Package, c.Token, []FindingList{{c.File, c.First, c.Findings}}}.apply(s)
}

func (c AddFindingLists) apply(s *state) (any, error) {
	r, err := s.claimed(c.Package, c.Token)
	if err != nil {
		return nil, err
	}
	have := map[int]int{}
	for _, l := range c.Lists {
		if _, twice := have[l.File]; twice {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d is listed twice", r.ID, l.File)
		}
		if have[l.File], err = s.checkList(r, c.Token, l); err != nil {
			return nil, err
		}
	}
	fresh := false
	for _, l := range c.Lists {
		if known := have[l.File] - l.First; known < len(l.Findings) {
			s.addFindings(r, c.Token, l.File, l.First+known, l.Findings[known:])
			fresh = true
		}
	}
	if fresh {
		s.putPackage(r)
	}
	return nil, nil
}

// checkList returns how many findings the file of a list has already. Those of the list
// must be the same, or follow them.
func (s *state) checkList(r *schema.PackageRow, token uint64, l FindingList) (have int, err error) {
	if l.File < -1 || l.File >= r.Files {
		return 0, errmsg.Errorf(catalog.ErrInvalid, "package %s: findings refer to file %d, expected 0 to %d, or -1 for the whole package",
			r.ID, l.File, r.Files-1)
	}
	if err := checkFindings(r.ID, l.Findings); err != nil {
		return 0, err
	}
	have = s.countFindings(r.ID, token, l.File)
	if l.First < 0 || l.First > have {
		return 0, errmsg.Errorf(catalog.ErrConflict, "package %s: file %d: the new findings start at position %d, but %d have been recorded so far",
			r.ID, l.File, l.First, have)
	}
	for i, f := range l.Findings {
		if pos := l.First + i; pos < have {
			old := s.get(schema.BucketFindings, schema.FindingKey(r.ID, token, l.File, pos))
			if !bytes.Equal(old, schema.MustJSON(f)) {
				return 0, errmsg.Errorf(catalog.ErrConflict, "package %s: file %d already has a different finding at position %d", r.ID, l.File, pos)
			}
		}
	}
	return have, nil
}

func checkFindings(id catalog.PackageID, findings []catalog.Finding) error {
	for _, f := range findings {
		known := f.Severity == catalog.Error || f.Severity == catalog.Warning || f.Severity == catalog.Info
		if !known || !knownWeight(f) || f.Code == "" || len(f.Code) > 64 || len(f.Message) > MaxFindingBytes {
			return errmsg.Errorf(catalog.ErrInvalid, "package %s: finding %.64q (severity %.16q, %d bytes) must have a code, a severity of error, warning or info, and a message of at most %d bytes",
				id, f.Code, f.Severity, len(f.Message), MaxFindingBytes)
		}
	}
	return nil
}

// knownWeight reports whether what a policy did to a finding agrees with its severity.
func knownWeight(f catalog.Finding) bool {
	switch f.Policy {
	case "":
		return true
	case catalog.Allowed:
		return f.Severity == catalog.Warning
	case catalog.Denied:
		return f.Severity == catalog.Error
	}
	return false
}

// addFindings writes findings from position pos and counts them in the row.
func (s *state) addFindings(r *schema.PackageRow, token uint64, no, pos int, findings []catalog.Finding) {
	for i, f := range findings {
		f = s.legacy.storedFinding(f) // the state machine creates some findings itself
		s.put(schema.BucketFindings, schema.FindingKey(r.ID, token, no, pos+i), schema.MustJSON(f))
		s.markAlias(r, no, f)
	}
	r.Count(findings)
}

func (c RecordVerdict) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if r.Token == c.Token && c.Token != 0 {
		return verdictOf(r), nil
	}
	if r, err = s.claimed(c.Package, c.Token); err != nil {
		return nil, err
	}
	if c.Files != r.Files || r.Reported != r.Files {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s: the file counts do not match: %d in the package, %d reported, %d in the verdict",
			r.ID, r.Files, r.Reported, c.Files)
	}
	if err := checkFindings(r.ID, c.Findings); err != nil {
		return nil, err
	}
	if err := catalog.PolicyOf(c.Policy).Validate(); err != nil {
		return nil, fmt.Errorf("package %s: %w", r.ID, err)
	}
	if other := s.overtaker(r, c.Seen); other != "" {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "package %s must be validated again: package %s passed validation after log index %d and has different files for the same keys", r.ID, other, c.Seen)
	}
	have := s.countFindings(r.ID, c.Token, -1)
	s.addFindings(r, c.Token, -1, have, c.Findings)
	r.Conflicts = s.conflicts(r)
	r.Token, r.Claim, r.Attempts = c.Token, nil, 0
	r.VerdictIndex, r.VerdictAt, r.Terminal = s.index, c.At, s.head.Clock
	if r.Errors == 0 {
		s.protectOwners(r, catalog.PolicyOf(c.Policy))
	}
	r.State = catalog.StateGood
	if r.Errors > 0 {
		r.State = catalog.StateFailed
	}
	r.Judged = catalog.PolicyOf(c.Policy).Ref()
	s.putPackage(r)
	s.emitPackage(PackageVerdict, r.ID)
	s.notifyResult(r, catalog.NoticeVerdict, c.At)
	return verdictOf(r), nil
}

// verdictOf is the answer to RecordVerdict, also after the package was trashed or purged.
func verdictOf(r *schema.PackageRow) VerdictValue {
	v := VerdictValue{Verdict: catalog.Good, Index: r.VerdictIndex, Conflicts: r.Conflicts}
	if r.Errors > 0 {
		v.Verdict = catalog.Failed
	}
	return v
}

// conflicts checks the suspect keys of a package again and deletes the suspects. A file gets one
// error if a good package contradicts it, and one warning if it shares an id with a file of a
// good package. The result counts the files with an error.
func (s *state) conflicts(r *schema.PackageRow) int {
	failed, added := 0, 0
	lastFailed, lastWarned := -1, -1
	for _, k := range schema.PrefixKeys(s.tx.Bucket(schema.BucketSuspects), []byte(r.ID), []byte(r.ID), catalog.MaxFiles*catalog.MaxFileKeys) {
		if no := schema.FileNo(k); no != lastFailed {
			f := s.conflict(r, no, k)
			switch {
			case f == nil || f.Severity != catalog.Error && no == lastWarned:
				f = nil
			case f.Severity == catalog.Error:
				lastFailed = no
				failed++
			default:
				lastWarned = no
			}
			if f != nil && added < maxConflicts {
				added++
				pos := s.countFindings(r.ID, r.Claim.Token, no)
				s.addFindings(r, r.Claim.Token, no, pos, []catalog.Finding{*f})
			}
		}
		s.delete(schema.BucketSuspects, k)
	}
	return failed
}

// overtaker returns a package that contradicts r and became good after a log index, if there is
// one and the index is not 0.
func (s *state) overtaker(r *schema.PackageRow, seen uint64) catalog.PackageID {
	if seen == 0 {
		return ""
	}
	for _, k := range schema.PrefixKeys(s.tx.Bucket(schema.BucketSuspects), []byte(r.ID), []byte(r.ID), catalog.MaxFiles*catalog.MaxFileKeys) {
		rank, key := suspectOf(k)
		digest := schema.FileByNo(s.tx, r.ID, schema.FileNo(k)).Digest
		if other, found := s.searchRivals(r, key, rank, digest).firstAfter(seen); found {
			return other.Pkg
		}
	}
	return ""
}

// conflict returns the finding for one suspect key, or nil: the key may have gone
// with a later report, and the other package may not be good.
func (s *state) conflict(r *schema.PackageRow, no int, suspect []byte) *catalog.Finding {
	rank, key := suspectOf(suspect)
	f := schema.FileByNo(s.tx, r.ID, no)
	at := slices.IndexFunc(f.Report.Keys, func(k catalog.RankedKey) bool { return k.Rank == rank && k.Key.Index() == key })
	if at < 0 {
		return nil
	}
	carried := f.Report.Keys[at].Key
	rivals := s.searchRivals(r, key, rank, f.Digest)
	if other, found := rivals.firstConflict(carried, *f.Report); found {
		return new(catalog.NewFinding(codeConflict, catalog.Error, fmt.Sprintf(
			"key %s: this file has sha256 %s; package %s, which is good, serves sha256 %s under the same key; "+
				"build with a fresh id, or delete package %s and retry", s.shownPath(carried), f.Digest, other.Pkg, other.Digest, other.Pkg)).LinkedTo(other.Pkg))
	}
	if f := s.usurped(r, carried, f.Digest); f != nil {
		return f
	}
	if other, found := rivals.first(); found {
		return new(catalog.NewFinding(codeSameID, catalog.Warning, fmt.Sprintf(
			"key %s: package %s has another file with the same id: debuggers get that file", carried.Paths()[0], other.Pkg)).LinkedTo(other.Pkg))
	}
	return nil
}

// shownPath returns the lookup path of a key for texts that apply stores.
func (s *state) shownPath(k symid.Key) string {
	if k.Kind == symid.KindStore && s.legacy.showsPlainStorePaths {
		return k.Name + "/" + k.ID + "/" + k.Name
	}
	return k.Paths()[0]
}

// mayShare is catalog.MayShareKey for the file of a candidate row.
func (s *state) mayShare(k symid.Key, r catalog.FileReport, other schema.CandidateKey) bool {
	if s.legacy.conflictsOnSharedIDs {
		return false
	}
	f := schema.FileByNo(s.tx, other.Pkg, other.No)
	return f.Report != nil && catalog.MayShareKey(k, r, *f.Report)
}

// usurped returns the finding on a file that is assigned what another one is by its
// own id, or nil.
func (s *state) usurped(r *schema.PackageRow, assigned symid.Key, d catalog.Digest) *catalog.Finding {
	if _, exists := postings.OwnKey(s.tx, assigned, d); !exists { // much faster than schema.Owner
		return nil
	}
	_, c, ok := schema.Owner(s.tx, assigned, d)
	if !ok || s.separated(r, c.Package) {
		return nil
	}
	return new(catalog.NewFinding(codeConflict, catalog.Error, fmt.Sprintf(
		"key %s: symbol_index.json assigns it to this file, which has sha256 %s; by its own id it is that of %q (sha256 %s) in package %s, "+
			"which is good and goes on being served; take the entry out of symbol_index.json", s.shownPath(assigned), d, c.Name, c.Digest, c.Package),
	).LinkedTo(c.Package))
}
