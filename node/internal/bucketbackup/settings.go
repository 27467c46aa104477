package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

const maxKeepLocal = 100 * 365 * 24 * time.Hour

var errUnversioned = errmsg.New(catalog.ErrConflict, remedy.Say("enable versioning, or add --allow-unversioned"),
	"versioning is not enabled on the bucket, so an accidental deletion would destroy the only copy of a cold file")

// ShowBucket also works without a leader. Then the answer may be outdated.
func (s *Service) ShowBucket(ctx context.Context) (api.BucketStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := s.Cluster.ConfirmApplied(ctx); err != nil && s.Catalog.ClusterID() == "" {
		return api.BucketStatus{}, err
	}
	return s.Status(), nil
}

// ListBackups lists the backups in the bucket.
func (s *Service) ListBackups(ctx context.Context) (list api.BackupList, err error) {
	store, err := s.Link.Current()
	if err == nil {
		list.Backups, err = repo.ListBackups(ctx, store.Bucket, backup.ReadFeatureLevel)
	}
	if err != nil {
		return list, s.rejection(err)
	}
	return list, nil
}

// SetBucket tests a bucket from every node, and stores its settings.
func (s *Service) SetBucket(ctx context.Context, r api.SetBucketRequest) (st api.BucketStatus, err error) {
	var c raftfsm.SetBucket
	_, err = cluster.ChangeSettings(ctx, s.Cluster, s.Catalog, catalog.SectionBucket, func() (_ raftfsm.Command, err error) {
		c, err = s.testedCommandFor(ctx, r)
		return c, err
	})
	if err != nil {
		return st, err
	}
	set := c.Settings
	audit.Describe(ctx, "set the backup location to %s (keep_local_ms %d, allow_unversioned %t)", set.URL, set.KeepLocalMillis, set.AllowUnversioned)
	return s.ClearExpiry(ctx)
}

// ClearExpiry forgets a lifecycle rule after new settings were stored, if their test has shown that the rule is gone.
func (s *Service) ClearExpiry(ctx context.Context) (st api.BucketStatus, err error) {
	if st = s.Status(); st.Expires != "" && st.Writable() && st.KeepLocalMillis > 0 {
		return s.propose(ctx, raftfsm.RecordBucketTasks{Number: st.Number, Expires: new("")})
	}
	return st, nil
}

// testedCommandFor returns the command for a request, after it has tested and claimed the bucket.
func (s *Service) testedCommandFor(ctx context.Context, r api.SetBucketRequest) (c raftfsm.SetBucket, err error) {
	old, err := s.current(ctx)
	if err != nil && (r.URL == "" || !errors.Is(err, repo.ErrNoBucket)) {
		return c, err
	}
	if c, err = s.commandFor(ctx, old, r); err != nil {
		return c, err
	}
	set := &c.Settings
	if c.Replace {
		if err := s.checkUnneeded(ctx, old); err != nil {
			return c, fmt.Errorf("cannot switch buckets: the new one could not be confirmed as a copy of the current one, and %w", err)
		}
	}
	// Files may be brought back to the nodes also if this cluster cannot write to the bucket.
	if c.Replace || !old.ReadOnly && (r.URL != "" || set.KeepLocalMillis > 0) {
		kind := claimSettings
		switch {
		case c.Replace:
			kind = claimNew
		case r.URL != "":
			kind = claimURL
		}
		if err := s.claim(ctx, set, kind); err != nil {
			if errors.Is(err, errUnversioned) && old.Versioned && set.URL == old.URL { // no more files may become cold
				_, _ = s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: old.Number, Versioned: new(false)}) // or else the next backup records it
			}
			return c, err
		}
	}
	if c.Replace {
		if c.Chain, err = s.resumeChain(ctx, set.URL); err != nil {
			return c, s.rejection(err)
		}
	}
	return c, nil
}

// resumeChain returns the place of this cluster in the chain of a bucket that it has used before, or nil if there is no chain.
func (s *Service) resumeChain(ctx context.Context, url string) (*catalog.Chain, error) {
	store, err := s.Link.Open(url)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	chain, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil || chain.LastNumber == 0 {
		return nil, err
	}
	if chain.Objection.From != "" { // only a take-over ends an objection
		return &catalog.Chain{DisplacedBy: chain.LastKey()}, nil
	}
	next, err := s.planTakeOver(ctx, store, catalog.Bucket{})
	if len(next.others) > 0 { // the cluster was set back to a time without this bucket, so an operator has to decide
		return &catalog.Chain{DisplacedBy: next.others[0].Key}, err
	}
	return next.chain, err
}

// commandFor validates r and returns the Raft command that applies it to the settings in old. A URL for another location replaces the
// bucket, unless that location contains a copy of it.
func (s *Service) commandFor(ctx context.Context, old catalog.Bucket, r api.SetBucketRequest) (raftfsm.SetBucket, error) {
	c := raftfsm.SetBucket{Number: old.Number, Settings: old.BucketSettings, At: s.Now().UTC()}
	u, err := bucket.Parse(cmp.Or(r.URL, old.URL))
	if err != nil {
		return c, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	if r.URL != "" && u.IsDirectory() {
		if u, err = s.acceptDirectory(u); err != nil {
			return c, err
		}
	}
	former, err := bucket.Parse(old.URL)
	c.Replace = err != nil || !u.SamePlace(former)
	if c.Replace && s.isCopy(ctx, u, former, old) {
		if err := s.checkOnlyCopiesAt(ctx, u); err != nil {
			return c, s.rejection(err)
		}
		c.Replace, c.TakeOver = false, !old.ReadOnly // the marks stay, and the leader compares
	}
	keep := *cmp.Or(r.KeepLocalMillis, &old.KeepLocalMillis)
	if keep != 0 && (keep < 1000 || keep > maxKeepLocal.Milliseconds()) {
		return c, errmsg.Errorf(catalog.ErrInvalid, "keep_local_ms %d: expected 0, or a duration between 1 second and 100 years", keep)
	}
	if r.AllowUnversioned && keep == 0 && r.URL == "" && r.KeepLocalMillis == nil {
		return c, errmsg.New(catalog.ErrInvalid, remedy.Say("add --keep-local"), "--allow-unversioned has no effect without cold files")
	}
	c.Settings.URL, c.Settings.KeepLocalMillis = u.String(), keep
	c.Settings.RemovedDirectory = ""
	c.Settings.AllowUnversioned = keep > 0 && (r.AllowUnversioned || old.AllowUnversioned && !c.Replace)
	return c, nil
}

// acceptDirectory returns this node's own directory if a request names it. It doesn't look at any other path, so that the API reveals
// nothing about the node's files.
func (s *Service) acceptDirectory(requested bucket.URL) (bucket.URL, error) {
	if err := s.Link.Access.CheckWritable(requested); err != nil {
		return requested, s.rejection(err)
	}
	return s.Link.Access.Directory, nil
}

// onlyInBucket reports whether a blob is in use and in the bucket, but has no replica on a running node.
func (s *Service) onlyInBucket(row catalog.Blob) bool {
	return row.InBucket && row.Refs > 0 && !slices.ContainsFunc(row.Holders, s.Cluster.Alive)
}

// RemoveBucket stops the use of the bucket, and leaves its objects.
func (s *Service) RemoveBucket(ctx context.Context, r api.RemoveBucketRequest) (st api.BucketStatus, err error) {
	var b catalog.Bucket
	_, err = cluster.ChangeSettings(ctx, s.Cluster, s.Catalog, catalog.SectionBucket, func() (_ raftfsm.Command, err error) {
		b, err = s.current(ctx)
		if err == nil && !r.LoseFiles {
			err = s.checkUnneeded(ctx, b)
		}
		c := raftfsm.SetBucket{Number: b.Number, Replace: true, LoseFiles: r.LoseFiles}
		if b.IsDirectory() {
			c.Settings.RemovedDirectory = b.URL
		}
		return c, err
	})
	if err != nil {
		return st, err
	}
	if r.LoseFiles {
		audit.Describe(ctx, "removed the backup location %s, which had the only copy of %d blobs", b.URL, b.OnlyCopies)
	}
	return s.Status(), nil
}

// StartBucketBackup asks the leader for a backup.
func (s *Service) StartBucketBackup(ctx context.Context) (st api.BucketStatus, err error) {
	if s.wantsDirectory(s.Catalog.Bucket()) { // the node has just started, or the caller should learn why it can't claim its directory
		if err := s.claimDirectory(ctx); err != nil {
			return st, err
		}
	}
	b, err := s.current(ctx)
	if err != nil {
		return st, err
	}
	err = s.checkAccess(ctx, firstRetry)
	if err := s.errIfStopped(); err != nil {
		return st, err
	}
	deniedEverywhere := errors.Is(err, bucket.ErrRefused) && len(s.peersWithAccess(ctx, peerapi.BucketTest{URL: b.URL})) == 0
	if errors.Is(err, repo.ErrNotOwner) || deniedEverywhere { // waiting would not help
		return st, s.rejection(err)
	}
	return s.propose(ctx, raftfsm.RecordBucketTasks{Number: b.Number, AskBackup: true})
}

// StartBucketCompare asks the leader for a comparison.
func (s *Service) StartBucketCompare(ctx context.Context) (api.BucketStatus, error) {
	return s.startCompare(ctx, false)
}

// StartBucketProof asks the leader for a comparison that reads all objects, unless one is running.
func (s *Service) StartBucketProof(ctx context.Context) (api.BucketStatus, error) {
	return s.startCompare(ctx, true)
}

// startCompare requests a comparison of the bucket with the catalog, without waiting for it. With all, it verifies every object, not a
// sample.
func (s *Service) startCompare(ctx context.Context, all bool) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err != nil {
		return st, err
	}
	if s.catalogCorruption() != nil {
		if err := s.errIfStopped(); err != nil {
			return st, err
		}
	}
	if err := s.checkAccess(ctx, firstRetry); errors.Is(err, repo.ErrNoOwner) { // waiting would not help
		return st, s.rejection(err)
	}
	return s.propose(ctx, raftfsm.RecordBucketTasks{Number: b.Number, AskCompare: true, AskProof: all})
}

// current returns the newest record of the bucket, also with repo.ErrNoBucket.
func (s *Service) current(ctx context.Context) (b catalog.Bucket, err error) {
	if err := s.Cluster.ConfirmApplied(ctx); err != nil {
		return b, err
	}
	if b = s.Catalog.Bucket(); b.URL == "" {
		return b, repo.ErrNoBucket
	}
	return b, nil
}

// propose commits c through Raft, and returns the bucket status afterward.
func (s *Service) propose(ctx context.Context, c raftfsm.Command) (api.BucketStatus, error) {
	_, err := s.Cluster.Propose(ctx, c)
	return s.Status(), err
}

// checkUnneeded returns an error if the bucket has the only copy of a blob. The catalog checks that too, but counts dead holders.
func (s *Service) checkUnneeded(ctx context.Context, b catalog.Bucket) error {
	if b.OnlyCopies > 0 {
		return errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep bucket set --keep-local all`, and wait until `symkeep bucket status` shows that the nodes have all blobs (unfinished "+
			"pushes can delay this); if the location is permanently gone, see `symkeep bucket remove --lose-files`"),
			"the current backup location holds the only copy of %d blobs", b.OnlyCopies)
	}
	if b.Blobs == 0 || !slices.ContainsFunc(s.Members.All(), func(m catalog.Member) bool { return !s.Cluster.Alive(m.ID) }) {
		return nil
	}
	for first := range 256 {
		err := s.eachBlob(ctx, byte(first), func(row catalog.Blob) error {
			if s.onlyInBucket(row) {
				return errmsg.New(catalog.ErrConflict, remedy.Say("start or remove them first"),
					"the current backup location holds the only copy of blob %s that is still reachable, because the nodes that store it are down", row.Digest)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
