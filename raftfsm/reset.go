package raftfsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// This file changes the catalog of a stopped node, for a cluster that continues without its former members. The
// Raft log does not contain these changes. So afterwards this node must be the only member, and new members must
// get its catalog as a snapshot.

// editRows bounds the rows that one transaction of editAll reads.
const editRows = 10_000

// restoredReason is the reason of packages that expire because their upload was not complete in the backup.
const restoredReason = "the cluster was restored from a backup that was taken during the upload; push again"

// A ResetResult counts the rows that ResetForNewCluster changed.
type ResetResult struct {
	Expired  int // open packages
	Requeued int // packages that were being validated
	Dropped  int // notices that may have been sent since
}

// ResetForNewCluster makes the catalog the start of a new cluster, which has no members and no copies of
// blobs yet. Packages, verdicts, settings and trash stay. Uploads expire, and packages under validation
// return to the queue. Pending notices are dropped, because they may have been sent since the backup. No blob
// is retired for freezeMillis of cluster time. The new rolling hash derives from the old one and the new id.
//
// It works in several transactions. If it is interrupted, call it again with the same id.
func (f *FSM) ResetForNewCluster(id catalog.ClusterID, freezeMillis int64) (ResetResult, error) {
	var did ResetResult
	steps := []func(s *state) (more bool){
		(*state).deleteMembers,
		func(s *state) bool { return s.expireUploads(&did) },
		func(s *state) bool { return s.requeueClaimed(&did) },
		func(s *state) bool { return s.dropNotices(&did) },
	}
	for _, step := range steps {
		if err := f.editAll(step); err != nil {
			return did, err
		}
	}
	if err := f.deleteHolders(); err != nil {
		return did, err
	}
	return did, f.edit(func(s *state) {
		h := s.head
		if h.ClusterID != id {
			if b := &h.Bucket; b.Chained() {
				b.Chain, b.Proof = catalog.Chain{Newest: b.Chain.Newest, Kept: b.Chain.Kept, Restored: h.Hash}, catalog.BucketProof{}
			}
			h.Hash = catalog.Digest(sha256.Sum256(append(h.Hash[:], "restored as "+id...)))
		}
		h.ClusterID = id
		h.Bucket.ReadOnly, h.Bucket.Compare = h.Bucket.URL != "", catalog.BucketRun{}
		if h.Bucket.ReadOnly {
			h.Bucket.BackupAsked = h.AppliedIndex // see catalog.Bucket.BackedUpIndex
		}
		h.FrozenUntil = h.Clock + catalog.ClusterTime(freezeMillis)
		s.putAlarms(nil)
		s.updateLayout()
		h.Kept = nil
		s.putLayouts()
		s.delete(schema.BucketMeta, schema.KeyConfiguration)
	})
}

// AssignToFounder records that the first member of the new cluster has verified copies of blobs, in the given packed forms. Call
// it after ResetForNewCluster. The copies count from the moment at which the founder becomes a member.
func (f *FSM) AssignToFounder(copies []catalog.Blob) error {
	return f.edit(func(s *state) {
		for _, b := range copies {
			old := schema.BlobByDigest(s.tx, b.Digest)
			r := *old
			r.Holders, r.Cold = []uint32{s.head.NextMember}, false // the bucket may be gone
			if r.Packed != b.Packed {
				r.Packed, r.Bucket = b.Packed, 0
			}
			s.putBlob(b.Digest, old, &r)
		}
	})
}

// AdvanceIndex raises the applied index and term for a node that continues alone. The new index must be above
// every index that lost members may have used. AdvanceIndex also freezes the retirement of blobs, because
// this node may not know of packages whose blobs are on the disks of others.
func (f *FSM) AdvanceIndex(index, term uint64, freezeMillis int64) error {
	h := f.head.Load()
	if index < h.AppliedIndex || term < h.AppliedTerm {
		return errmsg.Errorf(catalog.ErrInvalid, "the catalog is at log index %d (term %d) and cannot go back to index %d (term %d)",
			h.AppliedIndex, h.AppliedTerm, index, term)
	}
	return f.edit(func(s *state) {
		s.head.AppliedIndex, s.head.AppliedTerm = index, term
		s.head.Bucket.Compare = catalog.BucketRun{} // the lost members may have deleted objects
		s.head.FrozenUntil = max(s.head.FrozenUntil, s.head.Clock+catalog.ClusterTime(freezeMillis))
	})
}

// PauseRetention keeps the retention rules from deleting anything until an operator saves them again, for a catalog that may have lost
// pins. It does nothing if there are no rules.
func (f *FSM) PauseRetention() error {
	return f.edit(func(s *state) {
		if len(s.head.Settings.Retention) > 0 {
			s.head.Rounds.Pause()
		}
	})
}

// Restrictions are what a restored catalog takes from a newer backup.
type Restrictions struct {
	Tokens []catalog.Digest // to revoke
	Rules  []string         // IDs of trust rules to remove
	Access catalog.Access   // applies where it is stricter
}

// Restrict applies restrictions. Call it after ResetForNewCluster.
func (f *FSM) Restrict(r Restrictions) error {
	return f.edit(func(s *state) {
		_, _ = s.revocation(r.Tokens).apply(s) // is never refused
		for _, id := range r.Rules {
			_, _ = RemoveJobRule{ID: id}.apply(s) // is refused only if there is no such rule
		}
		s.head.Settings.Access = s.head.Settings.Access.Stricter(r.Access)
	})
}

// edit changes the catalog in one transaction, without an entry in the log.
func (f *FSM) edit(fn func(s *state)) error {
	f.swap.RLock()
	defer f.swap.RUnlock()
	if f.db == nil {
		return ErrClosed
	}
	h := f.head.Load().Clone()
	err := f.update(func(tx *bolt.Tx, index *postings.Writer) error {
		fn(newState(tx, h, index))
		return saveHead(tx, h)
	})
	if err != nil {
		return fmt.Errorf("catalog %s: %w", f.path, err)
	}
	f.publish(h)
	f.feed.Lose()
	return nil
}

// editAll repeats a step, each time in its own transaction, until the step returns false.
func (f *FSM) editAll(step func(s *state) (more bool)) error {
	for more := true; more; {
		if err := f.edit(func(s *state) { more = step(s) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *state) deleteMembers() bool {
	for _, bucket := range [][]byte{schema.BucketMembers, schema.BucketDeparted} {
		for _, k := range schema.PrefixKeys(s.tx.Bucket(bucket), nil, nil, editRows) {
			s.delete(bucket, k)
		}
	}
	s.head.Members, s.head.Departed = nil, 0
	return false
}

func (s *state) expireUploads(did *ResetResult) bool {
	keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketLeases), nil, nil, editRows)
	for _, k := range keys {
		s.expireLease(catalog.PackageID(k[8:]), restoredReason)
	}
	did.Expired += len(keys)
	return len(keys) == editRows
}

func (s *state) requeueClaimed(did *ResetResult) bool {
	keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketClaims), nil, nil, editRows)
	for _, k := range keys {
		r := s.mustRow(catalog.PackageID(k[8:]))
		r.Claim = nil
		r.ResetReport()
		s.putPackage(r)
	}
	did.Requeued += len(keys)
	return len(keys) == editRows
}

func (s *state) dropNotices(did *ResetResult) bool {
	keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketPending), nil, nil, editRows)
	for _, k := range keys {
		n := schema.DecodeNotice(bytes.Clone(s.get(schema.BucketNotices, k)))
		n.State, n.Done, n.Error = catalog.NoticeDropped, s.head.Clock, "restored from a backup: it may have been sent since"
		s.head.Pending--
		s.putNotice(n)
	}
	did.Dropped += len(keys)
	return len(keys) == editRows
}

// deleteHolders deletes the holders of every blob.
func (f *FSM) deleteHolders() error {
	after := catalog.Digest{}
	return f.editAll(func(s *state) bool {
		keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketBlobs), nil, schema.KeyAfter(after), editRows)
		for _, k := range keys {
			after = catalog.Digest(k)
			if old := schema.BlobByDigest(s.tx, after); len(old.Holders) > 0 {
				r := *old
				r.Holders = nil
				s.putBlob(after, old, &r)
			}
		}
		return len(keys) == editRows
	})
}
