package bucketbackup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// TakeOverBucket makes this cluster the owner, unless a newer backup has packages that it never had.
func (s *Service) TakeOverBucket(ctx context.Context) (api.BucketStatus, error) {
	return s.takeOver(ctx, false)
}

// TakeOverDespiteNewer makes this cluster the owner, and keeps the newer backups that have other packages.
func (s *Service) TakeOverDespiteNewer(ctx context.Context) (api.BucketStatus, error) {
	return s.takeOver(ctx, true)
}

// takeOver makes this cluster the bucket's owner, and appends a link that displaces all other clusters and ends any objection. It
// fails if a backup arrives in the meantime. Unless despiteNewer is set, it also fails if a newer backup contains packages that
// this cluster never had.
func (s *Service) takeOver(ctx context.Context, despiteNewer bool) (st api.BucketStatus, err error) {
	base, err := cluster.BaseRevision(ctx, s.Cluster, s.Catalog, catalog.SectionBucket)
	if err != nil {
		return st, err
	}
	b, err := s.current(ctx)
	if err != nil {
		return st, err
	}
	if dir := s.replacementDirectory(b); dir != "" {
		return st, errmsg.Errorf(catalog.ErrConflict, "this cluster reads the backup in %s, but this node's backup directory is %s: %s, then run `%s`",
			b.URL, dir, awaitCopiesAdvice, setDirectoryCommand(dir))
	}
	store, err := s.Link.Current()
	if err != nil {
		return st, s.rejection(err)
	}
	next, err := s.planTakeOver(ctx, store, b)
	if err != nil {
		return st, s.rejection(err)
	}
	if len(next.others) > 0 && !despiteNewer {
		return st, s.errOtherPackages(&next.backupComparison)
	}
	revived, err := savedcatalog.PurgedButServed(ctx, store.Bucket, s.Catalog) // the leader will replace the list
	if err != nil && !isUnusable(err) {
		return st, s.rejection(err)
	}
	if err := s.claim(ctx, &b.BucketSettings, claimTakeOver); err != nil {
		return st, err
	}
	sleep.For(ctx, 2*repo.OwnerValid) // until the former owner has noticed
	chain, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil {
		return st, s.rejection(err)
	}
	if !chain.Newest.Is(next.chainEnd) {
		return st, errmsg.New(catalog.ErrConflict, remedy.Say("run the command again"),
			"a new backup, %s, was saved during the take-over", chain.LastKey())
	}
	if slices.Contains(chain.Unreadable, repo.ObjectionKey) { // the new link ends only an objection that can be read
		if err := store.WriteObjection(ctx, repo.Objection{}); err != nil {
			return st, s.rejection(err)
		}
		s.objectionUnreadable.Store(false)
	}
	c := raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings, TakeOver: true, At: s.Now().UTC(), Chain: next.chain}
	_, err = s.Cluster.ProposeBasedOn(ctx, c, base)
	st = s.Status()
	st.Revived = revived
	if err != nil || next.chain.Newest.Number == 0 {
		return st, err
	}
	if err := store.Publish(ctx, next.chain.Newest); err != nil {
		s.Logger.Warn("could not record the take-over in the backup location, the leader will retry", "err", err)
	}
	return st, nil
}

// errOtherPackages returns the error that rejects a take-over because a newer backup contains additional packages. It recommends
// whichever next step loses nothing.
func (s *Service) errOtherPackages(c *backupComparison) error {
	advice := "add --despite-newer, which keeps that backup in the backup location; restoring it instead would lose packages"
	if s.restoreLosesNothing(c) {
		advice = "it also contains all of this cluster's packages, so restore it with `symkeep backup " +
			"restore` (--despite-newer would continue without the extra packages)"
	}
	other := c.others[0]
	return errmsg.New(catalog.ErrConflict, remedy.Say("%s", advice),
		"the newer backup %s contains %s that this cluster never had (%s), so nothing was changed", other.Key, render.Count(other.Count, "package"), render.PackageNames(other.Packages))
}

// A takeOverPlan says how this cluster would continue the history of a bucket.
type takeOverPlan struct {
	backupComparison
	chain *catalog.Chain // keeps the other and the unreadable backups
}

// planTakeOver works out which newer backups a take-over would have to keep, and the link that it would append. It changes
// nothing. b is this cluster's record of the bucket.
func (s *Service) planTakeOver(ctx context.Context, store *repo.Store, b catalog.Bucket) (plan takeOverPlan, err error) {
	found, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil {
		return plan, err
	}
	plan.backupComparison = backupComparison{chainEnd: found.Newest, ownerSince: b.Since, index: s.Catalog.AppliedIndex()}
	last := b.Chain.Newest
	if found.Newest.Displaces(last) {
		last = found.Newest
	}
	newer, err := s.compareNewerBackups(ctx, store, b, last, found.Objection)
	if err != nil {
		return plan, err
	}
	keep := slices.Concat(b.Chain.Kept, last.Kept)
	if isBehind(b, found.Newest) { // this disk may have a history of its own
		other, err := s.compareWith(ctx, store, found.Newest.Key)
		if err != nil {
			return plan, err
		}
		newer, keep = append(newer, other), append(keep, found.Newest.Kept...)
	}
	for _, other := range newer {
		if (catalog.Chain{Kept: keep}).Keeps(other.Key) {
			continue
		}
		if other.Count > 0 {
			plan.others = append(plan.others, other)
		}
		if other.Count > 0 || other.Unreadable { // an operator may still recover an unreadable one
			keep = append(keep, catalog.KeptBackup{Key: other.Key, Packages: other.Count})
		}
	}
	plan.chain = &catalog.Chain{}
	for _, k := range keep {
		_, err := store.Stat(ctx, k.Key)
		if err != nil && !isUnusable(err) {
			return plan, err
		}
		if !errors.Is(err, bucket.ErrMissing) && !plan.chain.Keeps(k.Key) {
			plan.chain.Kept = append(plan.chain.Kept, k)
		}
	}
	if found.LastNumber > last.Number { // the last link is unreadable, so it is rebuilt from the newest catalog
		last = catalog.ChainLink{Layout: catalog.ChainLayout, Number: found.LastNumber, Key: last.Key}
		for _, other := range newer {
			last.Key = max(last.Key, other.Key)
		}
	}
	if last.Number > 0 { // a new link displaces every copy of this cluster at once
		last.Number++
		last.TakeOver = last.Number
		last.Kept = plan.chain.Kept
		last.State = s.Catalog.Info().Hash
		plan.chain.Newest = last
	}
	return plan, nil
}

// compareNewerBackups compares this cluster with the newest readable backup of each history: the chain that ends with last, a
// cluster that has objected, and a cluster that writes no links. The result includes the unreadable backups on the way.
func (s *Service) compareNewerBackups(ctx context.Context, store *repo.Store, b catalog.Bucket, last catalog.ChainLink, objection repo.Objection) ([]savedcatalog.Difference, error) {
	var newer []savedcatalog.Difference
	for link := last; link.Key != ""; {
		isAncestor := link.Number > 0 && (link.Is(b.Chain.Newest) || link.State == b.Chain.Restored)
		if isAncestor {
			break
		}
		other, err := s.compareWith(ctx, store, link.Key)
		if err != nil {
			return nil, err
		}
		newer = append(newer, other)
		if !other.Unreadable {
			break
		}
		link, err = repo.Predecessor(ctx, store.Bucket, link)
		if err != nil {
			return nil, err
		}
	}
	if objection.Against >= last.TakeOver && objection.Backup != "" && objection.Backup != b.Chain.Newest.Key {
		other, err := s.compareWith(ctx, store, objection.Backup)
		if err != nil {
			return nil, err
		}
		newer = append(newer, other)
	}
	after := cmp.Or(last.Key, b.Upload.Key)
	catalogs, err := repo.SearchCatalogs(ctx, store.Bucket, after)
	if err != nil {
		return nil, err
	}
	unlinked, err := s.compareUnlinked(ctx, store, catalogs, after)
	return append(newer, unlinked...), err
}
