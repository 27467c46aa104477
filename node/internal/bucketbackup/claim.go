package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/cluster/members"
)

const (
	testTime      = 15 * time.Second
	largeTestTime = 5 * time.Minute
)

// A claimKind says why a cluster claims a bucket.
type claimKind int

const (
	claimSettings claimKind = iota
	claimURL                // also tests a large upload
	claimNew                // is claimURL for a bucket that replaces the present one, and so may be an empty directory
	claimTakeOver           // accepts another owner, members that are down, and a bucket that is unfit for cold files
)

// claim tests a bucket from every node, records its traits in set, and makes this cluster its owner.
func (s *Service) claim(ctx context.Context, set *catalog.BucketSettings, kind claimKind) error {
	open := s.Link.Open
	if kind == claimNew {
		open = s.Link.OpenNew
	}
	store, err := open(set.URL)
	if err != nil {
		return s.rejection(err)
	}
	defer store.Close()
	if kind != claimTakeOver {
		if err := s.checkUnclaimed(ctx, store); err != nil {
			return s.rejection(err)
		}
	}
	var traits bucket.Traits
	if set.IsDirectory() {
		traits, err = s.testDirectoryFromAllMembers(ctx, store, kind)
	} else {
		traits, err = s.testFromAllMembers(ctx, peerapi.BucketTest{URL: set.URL, Large: kind == claimURL || kind == claimNew}, kind)
	}
	if err != nil {
		return err
	}
	set.Versioned, set.SameDisk = traits.Versioned, traits.SameDisk
	if kind != claimTakeOver && set.KeepLocalMillis > 0 {
		if err := checkCold(ctx, store, *set, traits); err != nil {
			return err
		}
	}
	if err := store.Claim(ctx); err != nil {
		return s.rejection(err)
	}
	s.conflict.Store(nil)
	return nil
}

// checkCold returns an error if a bucket is unfit for cold files.
func checkCold(ctx context.Context, store *repo.Store, set catalog.BucketSettings, traits bucket.Traits) error {
	if set.IsDirectory() {
		return checkColdDirectory(set)
	}
	if rule := expiry(ctx, store, traits); rule != "" {
		return errmsg.New(catalog.ErrConflict, remedy.Say("%s, or use --keep-local all", repo.KeepCurrentObjects), "%v", repo.Expiring(rule))
	}
	if !set.Versioned && !set.AllowUnversioned {
		return errUnversioned
	}
	return nil
}

// rejection converts a bucket error into a catalog.ErrConflict that names this node if there are several. If the original error were
// wrapped, the client would mistake it for an outage of the node.
func (s *Service) rejection(err error) error {
	if len(s.Members.All()) == 1 {
		return errmsg.Errorf(catalog.ErrConflict, "%v", explainTimeout(err))
	}
	return errmsg.Errorf(catalog.ErrConflict, "node %s: %v", s.Members.NameOf(s.Self), explainTimeout(err))
}

// checkUnclaimed returns an error if the bucket belongs to another cluster, or has no owner but already contains backups.
func (s *Service) checkUnclaimed(ctx context.Context, store *repo.Store) error {
	const advice = "choose another backup location or prefix, or restore a cluster from this backup location and run `symkeep bucket take-over` there"
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	switch owner, err := store.Owner(ctx); {
	case err != nil || owner == s.Catalog.ClusterID():
		return err
	case owner != "":
		return errmsg.New(nil, remedy.Say("%s", advice), "the backup location belongs to cluster %q", owner)
	}
	key, err := anyBackup(ctx, store)
	if key != "" {
		return errmsg.New(nil, remedy.Say("%s", advice), "the backup location has no owner, but already contains the object %q", key)
	}
	return err
}

// anyBackup returns the key of an object which shows that a bucket contains a backup, or "". It ignores foreign files.
func anyBackup(ctx context.Context, store *repo.Store) (key string, err error) {
	errFound := errors.New("one is enough")
	for _, prefix := range []string{catalog.CatalogPrefix, repo.HeadKey} {
		err := store.List(ctx, prefix, func(o bucket.Object) error {
			if _, isCatalog := catalog.ParseCatalogKey(o.Key); !isCatalog && o.Key != repo.HeadKey {
				return nil
			}
			key = o.Key
			return errFound
		})
		if key != "" {
			return key, nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}

// testFromMember runs the bucket test on one member, which may be this node. The error means that the member could not be asked; a
// failed test is reported in the result.
func (s *Service) testFromMember(ctx context.Context, m catalog.Member, t peerapi.BucketTest) (peerapi.BucketTestResult, error) {
	switch {
	case m.ID == s.Self:
		return s.TestBucket(ctx, t)
	case !s.Cluster.Alive(m.ID):
		return peerapi.BucketTestResult{}, errors.New("the node is down")
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout(t)+firstRetry)
	defer cancel()
	return s.Peers.TestBucket(ctx, s.Cluster.PeerAddr(m.ID), t)
}

func testTimeout(t peerapi.BucketTest) time.Duration {
	if t.Large {
		return largeTestTime
	}
	return testTime
}

// testFromAllMembers runs the bucket test on every member and returns the traits that are least safe. The error lists
// all members that failed. A take-over ignores unreachable members.
func (s *Service) testFromAllMembers(ctx context.Context, t peerapi.BucketTest, kind claimKind) (bucket.Traits, error) {
	test := func(ctx context.Context, m catalog.Member) (peerapi.BucketTestResult, error) {
		return s.testFromMember(ctx, m, t)
	}
	var silent, failed []string
	var advice remedy.Remedy
	traits := bucket.Traits{Versioned: true}
	for a := range members.Ask(ctx, s.Members.All(), test) {
		if a.Err != nil && kind == claimTakeOver { // the member checks the bucket itself when it is back
			continue
		}
		if a.Err != nil {
			silent = append(silent, a.Member.Name)
		}
		if a.Value.Error != "" {
			failed = append(failed, fmt.Sprintf("node %s: %s", a.Member.Name, cmp.Or(a.Value.Text, a.Value.Error)))
			advice = cmp.Or(advice, a.Value.Remedy)
		}
		traits.Versioned = traits.Versioned && a.Value.Versioned
		traits.Expires = cmp.Or(traits.Expires, a.Value.Expires)
		traits.SameDisk = traits.SameDisk || a.Value.SameDisk
	}
	slices.Sort(failed)
	slices.Sort(silent)
	switch {
	case len(failed) > 0:
		return traits, errmsg.New(catalog.ErrConflict, advice, "the backup test failed, so nothing was changed: %s", strings.Join(failed, "; "))
	case len(silent) > 0:
		return traits, errmsg.New(catalog.ErrConflict, remedy.Say("start the nodes that are down, or remove them if they are permanently lost"),
			"nothing was changed, because every node must test the backup location, and %s did not respond", strings.Join(silent, ", "))
	}
	return traits, nil
}

// TestBucket tests a bucket with this node's credentials. A failure is reported in the result, never as an error.
func (s *Service) TestBucket(ctx context.Context, t peerapi.BucketTest) (peerapi.BucketTestResult, error) {
	traits, err := s.test(ctx, t)
	if err != nil {
		explained := explainTimeout(err)
		return peerapi.BucketTestResult{
			Error: errmsg.Line(explained), Text: explained.Error(), Remedy: errmsg.RemedyOf(explained), OtherDirectory: errors.Is(err, errOtherDirectory),
		}, nil
	}
	return peerapi.BucketTestResult{Versioned: traits.Versioned, Expires: traits.Expires, SameDisk: traits.SameDisk}, nil
}

// test writes, reads, lists and deletes a test object, and also tries a large upload if t requests it.
func (s *Service) test(ctx context.Context, t peerapi.BucketTest) (traits bucket.Traits, err error) {
	open := s.Link.Open
	if t.MayBeEmpty {
		open = s.Link.OpenNew
	}
	store, err := open(t.URL)
	if err != nil {
		return traits, err
	}
	defer store.Close()
	ctx, cancel := context.WithTimeout(ctx, testTimeout(t))
	defer cancel()
	quick, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	if store.URL().IsDirectory() {
		if err := s.checkSameDirectory(quick, store, t); err != nil || t.OnlyWitness {
			return traits, err
		}
	}
	traits, err = store.Check(quick)
	if err == nil && t.Large {
		err = store.CheckLargePut(ctx)
	}
	return traits, err
}
