package raftfsm

import (
	"cmp"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

// SetBucket changes the settings of the bucket with this Number. With Replace, the URL names another bucket, which has no blob yet, or
// is empty. It is refused with ErrConflict if the number is outdated, or if the replaced bucket has the only copy of a blob.
type SetBucket struct {
	Number    uint64                 `json:"number"`
	Settings  catalog.BucketSettings `json:"settings"`
	Replace   bool                   `json:"replace,omitempty"`
	TakeOver  bool                   `json:"take_over,omitempty"`  // ends ReadOnly, and asks for both tasks
	LoseFiles bool                   `json:"lose_files,omitempty"` // replaces a bucket also if it has only copies
	At        time.Time              `json:"at"`
	Chain     *catalog.Chain         `json:"chain,omitempty"` // replaces the place in the chain of backups
}

// MarkObjects records what the bucket has of blobs. It skips the marks that schema.Head.Marked does not accept.
type MarkObjects struct {
	Marks []catalog.ObjectMark `json:"marks"`
}

// RecordBucketTasks asks the leader for tasks, or records their results. It has no effect if the number of the bucket is outdated.
// Proof records progress, or with Compare the end of the proof. It is refused with ErrConflict if that proof no longer runs.
type RecordBucketTasks struct {
	Number     uint64             `json:"number"`
	AskBackup  bool               `json:"ask_backup,omitempty"`
	AskCompare bool               `json:"ask_compare,omitempty"`
	Upload     *catalog.BucketRun `json:"upload,omitempty"`
	Compare    *catalog.BucketRun `json:"compare,omitempty"`
	Versioned  *bool              `json:"versioned,omitempty"`

	AskProof bool                 `json:"ask_proof,omitempty"` // the comparison reads all objects, or continues to do so
	Proof    *catalog.BucketProof `json:"proof,omitempty"`
	Expires  *string              `json:"expires,omitempty"`
	Proven   bool                 `json:"proven,omitempty"`  // the proof has found all objects and the catalog whole
	Miss     bool                 `json:"miss,omitempty"`    // the newest catalog is lost
	Checked  uint64               `json:"checked,omitempty"` // Upload accounts for the losses up to this log index

	SameDisk *bool `json:"same_disk,omitempty"`
}

func (c SetBucket) apply(s *state) (any, error) {
	b := &s.head.Bucket
	outdated := c.TakeOver && c.Chain != nil && b.Chain.Newest.Number >= max(c.Chain.Newest.Number, 1)
	if c.Number != b.Number || outdated {
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("see `symkeep bucket status`"), "the backup settings changed during this operation")
	}
	before := *b
	if c.Replace || b.URL == "" || c.Settings.URL == "" {
		if err := s.head.CheckBucketUnneeded(); err != nil && !c.LoseFiles {
			return nil, err
		}
		s.head.ReplaceBucket(c.At)
	}
	if c.TakeOver {
		b.ReadOnly, b.Since, b.Backup, b.BackupAsked, b.CompareAsked = false, c.At, catalog.BucketRun{}, s.index, s.index
		b.Proof, b.Proven = catalog.BucketProof{}, time.Time{}
	}
	b.BucketSettings, b.Chain = c.Settings, *cmp.Or(c.Chain, &b.Chain)
	b.FormerDisks = before.FormerDisks
	if s.raised() && !before.Chain.Newest.Is(b.Chain.Newest) {
		b.FormerDisks = formerDisks(before, b.Chain.Newest)
	}
	s.updateBucketLayout()
	return nil, nil
}

// formerDisks returns the disks that the cluster has left once its chain ends with next. A take-over repeats the key of the chain
// that it continues, so that disk is not among them.
func formerDisks(before catalog.Bucket, next catalog.ChainLink) []catalog.FormerDisk {
	disks := slices.Clone(before.FormerDisks)
	if last := before.Chain.Newest; before.IsDirectory() && !before.ReadOnly && last.Number > 0 {
		disks = append(disks, catalog.FormerDisk{Number: last.Number, State: last.State, Key: last.Key})
	}
	disks = slices.DeleteFunc(disks, func(d catalog.FormerDisk) bool { return d.Key == next.Key })
	return disks[max(0, len(disks)-catalog.MaxFormerDisks):]
}

func (c MarkObjects) apply(s *state) (any, error) {
	for _, m := range c.Marks {
		old := schema.BlobByDigest(s.tx, m.Digest)
		if r := s.head.Marked(s.tx, old, m); r != nil {
			if s.head.Bucket.Chained() && r.Refs > 0 && s.head.InBucket(old) && !s.head.InBucket(r) {
				s.head.Bucket.Missed = s.index
			}
			s.putBlob(m.Digest, old, r)
			s.emitBlob(BlobHolders, m.Digest)
		}
	}
	return nil, nil
}

func (c RecordBucketTasks) apply(s *state) (any, error) {
	b := &s.head.Bucket
	if c.Number != b.Number {
		return nil, nil
	}
	switch {
	case c.AskProof:
		b.Proof.Asked = cmp.Or(b.Proof.Asked, s.index)
	case c.Proof == nil:
	case c.Proof.Asked != b.Proof.Asked:
		return nil, errmsg.Errorf(catalog.ErrConflict, "the backup comparison was restarted")
	case c.Compare == nil:
		b.Proof = *c.Proof
	default:
		if b.Proof = (catalog.BucketProof{}); c.Proven && b.Missed == 0 && b.Upload.Lost == 0 && b.Backup.Key != "" && b.Writable() {
			b.Proven = c.Compare.At
		}
		c.Compare = new(*c.Compare)
		c.Compare.Index = max(c.Compare.Index, b.CompareAsked) // it also answers the requests that came meanwhile
	}
	if c.Miss {
		b.Missed = s.index
	} else if c.Checked >= b.Missed {
		b.Missed = 0
	}
	if c.AskBackup {
		b.BackupAsked = s.index
	}
	if c.AskCompare {
		b.CompareAsked = s.index
	}
	b.Expires = *cmp.Or(c.Expires, &b.Expires)
	b.SameDisk = *cmp.Or(c.SameDisk, &b.SameDisk)
	if c.Upload != nil && c.Upload.Lost == 0 {
		b.Backup = *c.Upload
	}
	b.Upload, b.Compare, b.Versioned = *cmp.Or(c.Upload, &b.Upload), *cmp.Or(c.Compare, &b.Compare), *cmp.Or(c.Versioned, &b.Versioned)
	return nil, nil
}

// AdoptBucket records the URL of the bucket from which the catalog was restored, and which blobs are there. It calls has for each
// packed blob, in the order of the digests. Call it after ResetForNewCluster.
func (f *FSM) AdoptBucket(url string, has func(catalog.Blob) (bool, error)) error {
	if f.Bucket().URL == "" {
		return errmsg.Errorf(catalog.ErrInvalid, "the catalog belongs to a cluster that has no backup location")
	}
	for after := (catalog.Digest{}); ; {
		blobs, err := f.Blobs(after, editRows)
		if err != nil || len(blobs) == 0 {
			return cmp.Or(err, f.edit(func(s *state) { s.head.Bucket.URL = url }))
		}
		var c MarkObjects
		for _, b := range blobs {
			if after = b.Digest; b.Packed.Size == 0 {
				continue
			}
			switch found, err := has(b); {
			case err != nil:
				return err
			case found && !b.InBucket:
				c.Marks = append(c.Marks, b.Mark(f.Bucket().Number, catalog.ObjectPresent))
			case !found && b.InBucket:
				c.Marks = append(c.Marks, b.Mark(f.Bucket().Number, catalog.ObjectAbsent))
			}
		}
		if err := f.edit(func(s *state) { _, _ = c.apply(s) }); err != nil { // marks are never refused
			return err
		}
	}
}
