package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/cluster"
	"symkeep/node/members"
	"symkeep/raftfsm"
)

const (
	testTime     = 15 * time.Second
	maxListings  = 16 // at a time
	maxKeepLocal = 100 * 365 * 24 * time.Hour
)

var errReadOnly = fmt.Errorf("this cluster was restored, and only reads: %w: %w", backing.ErrNotOwner, catalog.ErrConflict)

var errUnversioned = fmt.Errorf("the bucket has no versioning, so one wrong delete would destroy the only copy of a cold file: "+
	"turn versioning on, or add --allow-unversioned: %w", catalog.ErrConflict)

// ShowBucket also works without a leader. Then the answer may be outdated.
func (s *Service) ShowBucket(ctx context.Context) (api.BucketStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := s.Cluster.ConfirmApplied(ctx); err != nil && s.Catalog.ClusterID() == "" {
		return api.BucketStatus{}, err
	}
	return s.Status(), nil
}

// SetBucket tests a bucket from every node, and stores its settings.
func (s *Service) SetBucket(ctx context.Context, r api.SetBucketRequest) (st api.BucketStatus, err error) {
	old, err := s.current(ctx)
	if err != nil && (r.URL == "" || !errors.Is(err, backing.ErrNoBucket)) {
		return st, err
	}
	c, err := s.commandFor(ctx, old, r)
	if err != nil {
		return st, err
	}
	set := &c.Settings
	if c.Replace {
		if err := s.checkUnneeded(ctx, old); err != nil {
			return st, err
		}
	}
	// Files may be brought back to the nodes also if this cluster cannot write to the bucket.
	if c.Replace || !old.ReadOnly && (r.URL != "" || set.KeepLocalMillis > 0) {
		if err := s.claim(ctx, set, false); err != nil {
			if errors.Is(err, errUnversioned) && old.Versioned && set.URL == old.URL { // no more files may become cold
				_, _ = s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: old.Number, Versioned: new(false)}) // or else the next backup records it
			}
			return st, err
		}
	}
	audit.Describe(ctx, "set the bucket to %s (keep_local_ms %d, allow_unversioned %t)", set.URL, set.KeepLocalMillis, set.AllowUnversioned)
	return s.propose(ctx, c)
}

func (s *Service) commandFor(ctx context.Context, old catalog.Bucket, r api.SetBucketRequest) (raftfsm.SetBucket, error) {
	c := raftfsm.SetBucket{Number: old.Number, Settings: old.BucketSettings, At: fault.Now().UTC()}
	u, err := bucket.Parse(cmp.Or(r.URL, old.URL))
	if err != nil {
		return c, fmt.Errorf("%s: %w", catalog.Text(err), catalog.ErrInvalid)
	}
	former, err := bucket.Parse(old.URL)
	c.Replace = err != nil || !u.SamePlace(former)
	if c.Replace && (old.ReadOnly || old.Upload.Key != "") && u.SameName(former) && s.hasNewestCatalog(ctx, u, old) {
		if err := s.checkOnlyCopiesAt(ctx, u); err != nil {
			return c, s.refusal(err)
		}
		c.Replace, c.TakeOver = false, !old.ReadOnly // the server has a new address, so the marks stay, and the leader compares
	}
	keep := *cmp.Or(r.KeepLocalMillis, &old.KeepLocalMillis)
	if keep != 0 && (keep < 1000 || keep > maxKeepLocal.Milliseconds()) {
		return c, fmt.Errorf("keep_local_ms %d: wanted 0, or a second to 100 years: %w", keep, catalog.ErrInvalid)
	}
	if r.AllowUnversioned && keep == 0 && r.URL == "" && r.KeepLocalMillis == nil {
		return c, fmt.Errorf("--allow-unversioned has no effect without cold files: add --keep-local: %w", catalog.ErrInvalid)
	}
	c.Settings.URL, c.Settings.KeepLocalMillis = u.String(), keep
	c.Settings.AllowUnversioned = keep > 0 && (r.AllowUnversioned || old.AllowUnversioned && !c.Replace)
	return c, nil
}

func (s *Service) hasNewestCatalog(ctx context.Context, u bucket.URL, b catalog.Bucket) bool {
	ctx, cancel := context.WithTimeout(ctx, testTime/3)
	defer cancel()
	store, err := s.Link.Open(u.String())
	if err != nil {
		return false
	}
	defer store.Close()
	found, err := hasCatalog(ctx, store, b.Upload)
	return found && err == nil
}

// checkOnlyCopiesAt returns an error if u lacks an object that no running member could upload again.
func (s *Service) checkOnlyCopiesAt(ctx context.Context, u bucket.URL) error {
	store, err := s.Link.Open(u.String())
	if err != nil {
		return err
	}
	defer store.Close()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxListings)
	for first := range 256 {
		g.Go(func() error { return s.checkOnlyCopiesOfPrefix(ctx, store, byte(first)) })
	}
	return g.Wait()
}

func (s *Service) checkOnlyCopiesOfPrefix(ctx context.Context, store *backing.Store, first byte) error {
	lacking := map[string]int64{}
	err := s.eachBlob(ctx, first, func(row catalog.Blob) error {
		if s.onlyInBucket(row) {
			lacking[row.ObjectKey()] = row.Packed.Size
		}
		return nil
	})
	if err != nil || len(lacking) == 0 {
		return err
	}
	err = store.List(ctx, catalog.ObjectFolder(first), func(o bucket.Object) error {
		if lacking[o.Key] == o.Size {
			delete(lacking, o.Key)
		}
		return nil
	})
	if err != nil || len(lacking) == 0 {
		return err
	}
	return fmt.Errorf("the new endpoint lacks objects that no running node has, such as %s: copy all objects there first", slices.Sorted(maps.Keys(lacking))[0])
}

func (s *Service) onlyInBucket(row catalog.Blob) bool {
	return row.InBucket && row.Refs > 0 && !slices.ContainsFunc(row.Holders, s.Cluster.Alive)
}

// RemoveBucket stops the use of the bucket, and leaves its objects.
func (s *Service) RemoveBucket(ctx context.Context, r api.RemoveBucketRequest) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err == nil && !r.LoseFiles {
		err = s.checkUnneeded(ctx, b)
	}
	if err != nil {
		return st, err
	}
	if r.LoseFiles {
		audit.Describe(ctx, "removed the bucket %s, which had the only copy of %d blobs", b.URL, b.OnlyCopies)
	}
	return s.propose(ctx, raftfsm.SetBucket{Number: b.Number, Replace: true, LoseFiles: r.LoseFiles})
}

// TakeOverBucket makes this cluster the owner. The comparison that follows finds the objects that the former owner has deleted.
func (s *Service) TakeOverBucket(ctx context.Context) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err == nil {
		err = s.claim(ctx, &b.BucketSettings, true)
	}
	if err != nil {
		return st, err
	}
	sleep.For(ctx, 2*backing.OwnerValid) // until the former owner has noticed
	return s.propose(ctx, raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, TakeOver: true, At: fault.Now().UTC()})
}

// StartBucketBackup asks the leader for a backup.
func (s *Service) StartBucketBackup(ctx context.Context) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err != nil || b.ReadOnly {
		return st, cmp.Or(err, errReadOnly)
	}
	reaching, cancel := context.WithTimeout(ctx, firstRetry)
	defer cancel()
	if err := s.reach(reaching); errors.Is(err, backing.ErrNotOwner) || errors.Is(err, bucket.ErrRefused) { // waiting would not help
		return st, s.refusal(err)
	}
	return s.propose(ctx, raftfsm.RecordBucketTasks{Number: b.Number, AskBackup: true})
}

// StartBucketCompare asks the leader for a comparison.
func (s *Service) StartBucketCompare(ctx context.Context) (st api.BucketStatus, err error) {
	b, err := s.current(ctx)
	if err != nil {
		return st, err
	}
	return s.propose(ctx, raftfsm.RecordBucketTasks{Number: b.Number, AskCompare: true})
}

// current returns the newest record of the bucket, also with backing.ErrNoBucket.
func (s *Service) current(ctx context.Context) (b catalog.Bucket, err error) {
	if err := s.Cluster.ConfirmApplied(ctx); err != nil {
		return b, err
	}
	if err := cluster.RequireLevel(s.Catalog, raftfsm.FeatureBucket); err != nil {
		return b, fmt.Errorf("a bucket %w", err)
	}
	if b = s.Catalog.Bucket(); b.URL == "" {
		return b, backing.ErrNoBucket
	}
	return b, nil
}

func (s *Service) propose(ctx context.Context, c raftfsm.Command) (api.BucketStatus, error) {
	_, err := s.Cluster.Propose(ctx, c)
	return s.Status(), err
}

// checkUnneeded returns an error if the bucket has the only copy of a blob. The catalog checks that too, but counts dead holders.
func (s *Service) checkUnneeded(ctx context.Context, b catalog.Bucket) error {
	if b.OnlyCopies > 0 {
		return fmt.Errorf("the bucket has the only copy of %d blobs: run `symkeep bucket set --keep-local all`, "+
			"and wait until `symkeep bucket status` shows that the nodes have all blobs, which unfinished pushes can delay; "+
			"if the bucket is gone for good, see `symkeep bucket remove --lose-files`: %w", b.OnlyCopies, catalog.ErrConflict)
	}
	if b.Blobs == 0 || !slices.ContainsFunc(s.Members.All(), func(m catalog.Member) bool { return !s.Cluster.Alive(m.ID) }) {
		return nil
	}
	for first := range 256 {
		err := s.eachBlob(ctx, byte(first), func(row catalog.Blob) error {
			if s.onlyInBucket(row) {
				return fmt.Errorf("the bucket has the only copy of blob %s outside of nodes that are down: start or remove them first: %w", row.Digest, catalog.ErrConflict)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// claim tests a bucket from every node, records in set whether it has versioning, and makes this cluster its owner.
func (s *Service) claim(ctx context.Context, set *catalog.BucketSettings, takeOver bool) error {
	store, err := s.Link.Open(set.URL)
	if err != nil {
		return s.refusal(err)
	}
	defer store.Close()
	if !takeOver {
		if err := s.checkFree(ctx, store); err != nil {
			return s.refusal(err)
		}
	}
	if set.Versioned, err = s.testEverywhere(ctx, set.URL); err != nil {
		return err
	}
	if !takeOver && set.KeepLocalMillis > 0 && !set.Versioned && !set.AllowUnversioned {
		return errUnversioned
	}
	if err := store.Claim(ctx); err != nil {
		return s.refusal(err)
	}
	return nil
}

// refusal hides the kind of an error of the bucket. Otherwise the client would take it for an outage of this node.
func (s *Service) refusal(err error) error {
	return fmt.Errorf("node %s: %s: %w", s.Members.NameOf(s.Self), catalog.Text(explainTimeout(err)), catalog.ErrConflict)
}

// checkFree returns an error if a bucket has the backup of another cluster.
func (s *Service) checkFree(ctx context.Context, store *backing.Store) error {
	const advice = "choose another bucket or prefix, or run `symkeep bucket take-over` in a cluster that was restored from this one"
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	switch owner, err := store.Owner(ctx); {
	case err != nil || owner == s.Catalog.ClusterID():
		return err
	case owner != "":
		return fmt.Errorf("the bucket belongs to cluster %q: %s", owner, advice)
	}
	return store.List(ctx, catalog.CatalogPrefix, func(o bucket.Object) error {
		return fmt.Errorf("the bucket has no owner, but the object %q: %s", o.Key, advice)
	})
}

func (s *Service) testEverywhere(ctx context.Context, url string) (versioned bool, err error) {
	test := func(ctx context.Context, m catalog.Member) (peerapi.BucketTestResult, error) {
		switch {
		case m.ID == s.Self:
			return s.TestBucket(ctx, peerapi.BucketTest{URL: url})
		case !s.Cluster.Alive(m.ID):
			return peerapi.BucketTestResult{}, errors.New("it is down, so start it or remove it")
		}
		return s.Peers.TestBucket(ctx, s.Cluster.PeerAddr(m.ID), peerapi.BucketTest{URL: url})
	}
	var failed []string
	versioned = true
	for a := range members.Ask(ctx, s.Members.All(), test) {
		if a.Err != nil {
			a.Value.Error = catalog.Text(a.Err)
		}
		if a.Value.Error != "" {
			failed = append(failed, fmt.Sprintf("node %s: %s", a.Member.Name, a.Value.Error))
		}
		versioned = versioned && a.Value.Versioned
	}
	if slices.Sort(failed); len(failed) > 0 {
		return false, fmt.Errorf("the test of the bucket failed, and nothing was changed: %s: %w", strings.Join(failed, "; "), catalog.ErrConflict)
	}
	return versioned, nil
}

// TestBucket tests a bucket with the credentials of this node.
func (s *Service) TestBucket(ctx context.Context, t peerapi.BucketTest) (result peerapi.BucketTestResult, _ error) {
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	store, err := s.Link.Open(t.URL)
	if err == nil {
		defer store.Close()
		traits, failed := store.Check(ctx)
		result.Versioned, err = traits.Versioned, failed
	}
	if err != nil {
		result.Error = catalog.Text(explainTimeout(err))
	}
	return result, nil
}
