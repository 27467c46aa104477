package view

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// NoticeSubject returns the package of a notice as that event left it. The error wraps ErrNotFound if the package doesn't exist.
func (views Views) NoticeSubject(n catalog.Notice) (subject catalog.NoticeSubject, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(n.Package)
		if err != nil {
			return err
		}
		subject.Retried = wasRetried(r, n)
		switch {
		case n.Kind == catalog.NoticeStuck:
			subject.Outcome = catalog.OutcomeStuck
		case subject.Retried || r.Errors > 0: // a good package can't be retried
			subject.Outcome = catalog.OutcomeFailed
		default:
			subject.Outcome = catalog.OutcomeGood
		}
		rewind(r, n)
		subject.Package = r.Package
		subject.Findings = findings(views.in(tx), r, -1, 0, maxShownFindings)
		return nil
	})
	return subject, err
}

// NoticeFiles is like Files for the verdict of a notice. The files have only their numbers, paths and findings.
func (views Views) NoticeFiles(n catalog.Notice, after, limit int) (files []catalog.File, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(n.Package)
		if err != nil {
			return err
		}
		if rewind(r, n); r.Token == 0 {
			return nil
		}
		c := tx.Bucket(schema.BucketFiles).Cursor()
		for k, v := c.Seek(schema.FileKey(r.ID, after+1)); bytes.HasPrefix(k, []byte(r.ID)) && len(files) < limit; k, v = c.Next() {
			no := schema.FileNo(k)
			files = append(files, catalog.File{No: no, Path: schema.DecodeFile(v).Path, Findings: findings(views.in(tx), r, no, 0, maxShownFindings)})
		}
		return nil
	})
	return files, err
}

// wasRetried reports whether a retry has removed the result of a notice from its package.
func wasRetried(r *schema.PackageRow, n catalog.Notice) bool {
	switch n.Kind {
	case catalog.NoticeStuck:
		return r.State != catalog.StateStuck && r.Previous != catalog.StateStuck
	case catalog.NoticeVerdict: // VerdictIndex can't tell, because restoring a package may change it
		return r.Token == 0 || r.Token > n.Seq
	}
	return false
}

// rewind puts the result of a notice into a copy of the package's row. The token is 0 if the findings are unknown or must not be shown.
func rewind(r *schema.PackageRow, n catalog.Notice) {
	result := n.Result
	if result == nil && wasRetried(r, n) {
		result = &catalog.NoticeResult{}
	}
	switch {
	case result != nil:
		r.Token, r.Judged, r.Reason = result.Token, result.Judged, result.Reason
		r.Errors, r.Warnings, r.Infos = result.Errors, result.Warnings, result.Infos
	case !r.State.Decided(): // the reason is that of the deletion
		r.Reason = r.PreviousReason
	}
	r.Claim = nil
	if r.State == catalog.StatePurged { // Sweep may not have removed the findings yet
		r.Token = 0
	}
}

// PackageFailures returns a notice for each time that a package failed or got stuck, oldest first. It reads at most schema.MaxScan
// notices. If the catalog has no notice about an event that the package's row records, the result has one that is not stored.
func (views Views) PackageFailures(id catalog.PackageID) (failures []catalog.Notice, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err != nil || r.CommittedIndex == 0 {
			return err
		}
		c := tx.Bucket(schema.BucketNotices).Cursor()
		k, v := c.Seek(schema.NoticeKey(r.CommittedIndex))
		for scanned := 0; k != nil && scanned < schema.MaxScan; scanned++ {
			if r.Token != 0 && schema.NoticeSeq(k) > r.Token { // only the current verdict can follow
				break
			}
			if bytes.Contains(v, []byte(id)) {
				if n := schema.DecodeNotice(v).Notice; n.Package == id && n.Kind != catalog.NoticeStatus {
					failures = append(failures, n)
				}
			}
			k, v = c.Next()
		}
		add := func(kind catalog.NoticeKind, seq uint64) {
			if at := slices.IndexFunc(failures, func(n catalog.Notice) bool { return n.Seq >= seq }); at < 0 {
				failures = append(failures, catalog.Notice{Seq: seq, Package: id, Kind: kind})
			}
		}
		if r.FailedIndex != 0 {
			add(catalog.NoticeVerdict, r.FailedIndex)
		}
		if r.Token != 0 && r.Errors > 0 {
			add(catalog.NoticeVerdict, r.VerdictIndex)
		}
		if r.State == catalog.StateStuck {
			add(catalog.NoticeStuck, max(r.CommittedIndex, r.FailedIndex+1))
		}
		return nil
	})
	return failures, err
}
