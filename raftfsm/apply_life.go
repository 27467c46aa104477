package raftfsm

import (
	"bytes"
	"cmp"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

func (c DeletePackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkWho(c.By, c.Reason); err != nil {
		return nil, err
	}
	if c.Rules != "" && c.Rules != s.head.Settings.RetentionSum() {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s was not deleted, because the retention rules have changed", c.Package)
	}
	if err := s.checkPlanned(c.Package, c.Planned); err != nil {
		return nil, err
	}
	if r.State == catalog.StateTrashed || r.State == catalog.StatePurged {
		return nil, nil
	}
	if err := CheckDeletable(r.Package, s.head.Clock); err != nil {
		return nil, err
	}
	if err := catalog.CheckUnpinned(r.ID, s.ownPin(r)); err != nil {
		return nil, err
	}
	if !s.legacy.lacksDeletionFacts {
		// No user has chosen a package that a rule deletes, so a release that is pinned later still includes it.
		byRule := c.Rules != ""
		r.StaysInRelease = r.State != catalog.StateFailed && (byRule || s.isInRelease(r))
		r.DeletedAt, r.Overdue = c.At, false
	}
	r.Previous, r.State, r.TrashedAt = r.State, catalog.StateTrashed, s.head.Clock
	r.PreviousReason, r.Reason = r.Reason, who("deleted", c.By, c.Reason)
	s.putPackage(r)
	s.emitPackage(PackageTrashed, r.ID)
	if c.Rules == "" || r.Previous != catalog.StateGood { // the retention of a rerun must not turn an old commit red
		s.notifyStatus(r, c.At)
	}
	return nil, nil
}

// CheckDeletable returns an error that wraps catalog.ErrConflict if a package is an unfinished push, or is being validated.
func CheckDeletable(p catalog.Package, now catalog.ClusterTime) error {
	switch p.State {
	case catalog.StateGood, catalog.StateFailed, catalog.StateStuck, catalog.StateTrashed, catalog.StatePurged:
		return nil
	case catalog.StateOpen:
		left := time.Duration(max(0, p.Lease-now)) * time.Millisecond
		return errmsg.New(catalog.ErrConflict, remedy.DiscardNow.With(string(p.ID)),
			"package %s is still open, and expires automatically in %s unless the push continues", p.ID, left.Round(time.Second))
	}
	return errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only good, failed or stuck packages can be deleted", p.ID, p.State)
}

func (c DiscardPackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkWho(c.By, c.Reason); err != nil {
		return nil, err
	}
	switch {
	case r.Discarded:
		return nil, nil
	case r.State == catalog.StateOpen:
		s.expire(r)
	case r.State != catalog.StateExpired:
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("delete it instead"),
			"package %s is %s, and only an unfinished push can be discarded", r.ID, r.State)
	}
	r.Discarded, r.Reason = true, who("discarded", c.By, c.Reason)
	s.putPackage(r)
	s.emitPackage(PackageExpired, r.ID)
	return nil, nil
}

func (c PurgePackage) apply(s *state) (any, error) {
	if _, err := (DeletePackage{Package: c.Package, By: c.By, Reason: c.Reason, At: c.At, Planned: c.Planned}).apply(s); err != nil {
		return nil, err
	}
	if r := s.mustRow(c.Package); r.State == catalog.StateTrashed {
		r.AtOnce, r.Reason = true, who("purged", c.By, c.Reason)
		r.PurgedFor = c.LimitedTo
		s.purge(r)
		if s.head.Bucket.Chained() {
			s.head.Bucket.Chain.DueAt = s.head.Clock + catalog.ClusterTime(catalog.PurgeBackupDelay.Milliseconds())
		}
	}
	return nil, nil
}

func (c PutRounds) apply(s *state) (any, error) {
	if err := catalog.CheckText("reason", c.Rounds.Stopped, catalog.MaxText); err != nil {
		return nil, err
	}
	s.head.Rounds = c.Rounds
	return nil, nil
}

func (c MarkPackagesUsed) apply(s *state) (any, error) {
	if k := len(c.Packages); k > MaxUsedPackages {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "cannot mark %d packages as used at once; the limit is %d", k, MaxUsedPackages)
	}
	for _, id := range c.Packages {
		r, err := s.row(id)
		if err != nil || r.Used == s.head.Clock {
			continue
		}
		r.Used = s.head.Clock
		s.putPackage(r)
	}
	return nil, nil
}

// who says what was done to a package, by whom and why.
func who(done, by, reason string) string {
	if by != "" {
		done += " by " + by
	}
	if reason != "" {
		done += ": " + reason
	}
	return done
}

func checkWho(by, reason string) error {
	if err := catalog.CheckText("by", by, catalog.MaxText); err != nil {
		return err
	}
	return catalog.CheckText("reason", reason, catalog.MaxText)
}

func (c UndeletePackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkWho(c.By, ""); err != nil {
		return nil, err
	}
	switch r.State {
	case catalog.StateGood, catalog.StateFailed, catalog.StateStuck:
		return nil, nil
	case catalog.StateTrashed:
	default:
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only packages in the trash can be undeleted", c.Package, r.State)
	}
	if s.isExpiring(r.TrashedAt + schema.KeepTrashed) {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s was deleted too long ago and is being purged", c.Package)
	}
	if r.Previous == catalog.StateGood {
		if err := cmp.Or(s.checkRestorer(r, c.LimitedTo), s.contradicted(r)); err != nil {
			return nil, err
		}
		s.protectOwners(r, catalog.Policy{})
	}
	r.State, r.Previous, r.TrashedAt = r.Previous, "", 0
	r.Reason, r.PreviousReason = r.PreviousReason, ""
	r.DeletedAt, r.StaysInRelease, r.Overdue = time.Time{}, false, false
	r.RemovableIndex = 0
	s.putPackage(r)
	s.emitPackage(PackageUndeleted, r.ID)
	s.notifyStatus(r, time.Time{})
	return nil, nil
}

// contradicted returns the conflict of the first key under which a good package
// serves other bytes than this one would, at an equal rank; nil if there is none.
func (s *state) contradicted(r *schema.PackageRow) error {
	id, c := r.ID, s.tx.Bucket(schema.BucketFiles).Cursor()
	for k, v := c.Seek([]byte(id)); k != nil && bytes.HasPrefix(k, []byte(id)); k, v = c.Next() {
		f := schema.DecodeFile(v)
		if f.Report == nil {
			continue
		}
		for _, key := range f.Report.Keys {
			if key.Key.Kind == symid.KindSource {
				continue // no other package has it
			}
			if schema.IsGuest(s.tx, schema.CandidateKey{Rank: key.Rank, Digest: f.Digest, Pkg: id, No: schema.FileNo(k)}.Encode(key.Key.Index())) {
				continue
			}
			if other, found := s.searchRivals(r, key.Key.Index(), key.Rank, f.Digest).firstConflict(key.Key, *f.Report); found {
				return errmsg.New(catalog.ErrConflict, remedy.Say("delete package %s first", other.Pkg),
					"package %s: %q (sha256 %s) has the key %s, but package %s already serves a different file for that key (sha256 %s)", id, f.Path, f.Digest, key.Key.Paths()[0], other.Pkg, other.Digest)
			}
		}
	}
	return nil
}

func (c RetryPackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkWho(c.By, ""); err != nil {
		return nil, err
	}
	switch {
	case r.State == catalog.StateCommitted:
		return nil, nil
	case r.State != catalog.StateStuck && r.State != catalog.StateFailed:
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s; only stuck or failed packages can be retried", c.Package, r.State)
	case r.Released || r.Swept > 0 || s.isExpiring(r.ReleaseDue()):
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("push it again"), "the files of package %s are no longer stored", c.Package)
	}
	if err := s.limit(r, c.LimitedTo); err != nil {
		return nil, err
	}
	s.rememberFailure(r)
	r.State, r.Reason, r.Attempts = catalog.StateCommitted, "", 0
	r.Token, r.VerdictIndex, r.Terminal = 0, 0, 0
	r.VerdictAt, r.Judged = time.Time{}, nil
	r.Overdue = false
	r.ResetReport()
	s.putPackage(r)
	s.emitPackage(PackageCommitted, r.ID)
	return nil, nil
}
