package bucketbackup

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

// This file makes the directory in a node's settings the bucket of its cluster, without a command.

const (
	followerDelay  = 5 * time.Second  // lets the leader try first
	joinGrace      = 15 * time.Second // members that are still joining fail the test, which is no reason for an alarm
	lastClaimRetry = 8 * time.Second
)

// ownDirectory returns the backup directory in this node's settings, or "".
func (s *Service) ownDirectory() string {
	if dir := s.Link.Access.Directory; dir.IsDirectory() {
		return dir.String()
	}
	return ""
}

// wantsDirectory reports whether this node should claim its directory: the cluster has no bucket, and no operator has removed this one.
func (s *Service) wantsDirectory(b catalog.Bucket) bool {
	dir := s.ownDirectory()
	return dir != "" && b.URL == "" && b.RemovedDirectory != dir
}

// watchDirectory tries to claim this node's directory whenever the cluster has no bucket, until ctx ends. It keeps the reason for a
// failure in s.unclaimed.
func (s *Service) watchDirectory(ctx context.Context) {
	if b := s.Catalog.Bucket(); b.URL != "" && !b.IsDirectory() {
		s.Logger.Warn("--backup-dir is not used, because the cluster has a bucket; to switch, run `symkeep bucket set " + datadir.Quote(s.ownDirectory()) + "`")
	}
	wantedSince := time.Now()
	for pause := poll / 5; sleep.For(ctx, pause); {
		if !s.wantsDirectory(s.Catalog.Bucket()) {
			s.unclaimed.Store(nil)
			wantedSince, pause = time.Now(), poll
			continue
		}
		if !s.leading.Load() && time.Since(wantedSince) < followerDelay {
			continue
		}
		err := s.claimDirectory(ctx)
		if err == nil || errors.Is(err, catalog.ErrUnavailable) || ctx.Err() != nil { // a missing leader is not a problem of the directory
			continue
		}
		if len(s.Members.Others()) == 0 || time.Since(wantedSince) >= joinGrace {
			reason := errmsg.Line(err)
			s.unclaimed.Store(new("the cluster is not backing up to its --backup-dir: " + reason))
		}
		pause = min(max(2*pause, firstRetry), lastClaimRetry)
	}
}

// claimDirectory does what `symkeep bucket set` would do with this node's directory, unless the cluster has a bucket by now or the
// directory has an owner.
func (s *Service) claimDirectory(ctx context.Context) error {
	claimed := false
	_, err := cluster.ChangeSettings(ctx, s.Cluster, s.Catalog, catalog.SectionBucket, func() (raftfsm.Command, error) {
		if claimed = s.wantsDirectory(s.Catalog.Bucket()); !claimed {
			return nil, nil
		}
		if err := s.checkDirectoryUnowned(ctx); err != nil {
			return nil, errmsg.Errorf(catalog.ErrConflict, "%v", explainTimeout(err))
		}
		return s.testedCommandFor(ctx, api.SetBucketRequest{URL: s.ownDirectory()})
	})
	if err == nil && claimed {
		s.Logger.Info("backing up to the directory", "dir", s.ownDirectory())
	}
	return err
}

// checkDirectoryUnowned returns an error if this node's directory has an owner or a backup. It writes nothing. This cluster may be
// the owner only while there is no backup, as after an interrupted claim, because a clone has the same ID.
func (s *Service) checkDirectoryUnowned(ctx context.Context) error {
	store, err := s.Link.OpenNew(s.ownDirectory())
	if err != nil {
		return err
	}
	defer store.Close()
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	owner, err := store.Owner(ctx)
	if err != nil {
		return err
	}
	backup, err := anyBackup(ctx, store)
	isOwn := owner == s.Catalog.ClusterID()
	switch {
	case err != nil:
		return err
	case isOwn && backup != "":
		return errmsg.New(nil, remedy.Say("to continue them, stop any copy and run `symkeep bucket set %s`", datadir.Quote(s.ownDirectory())),
			"%s contains backups of this cluster or of a copy of it", store.URL())
	case backup != "":
		return s.errOtherBackup(store.URL())
	case owner != "" && !isOwn:
		return errmsg.New(nil, remedy.Say("choose another directory"),
			"%s belongs to cluster %q, which has saved no backup there yet", store.URL(), owner)
	}
	return nil
}

// errOtherBackup tells a server that has lost its data how to get it back.
func (s *Service) errOtherBackup(dir bucket.URL) error {
	return repo.OtherBackup(dir.String(), datadir.Command(s.Blobs.Dir(), "backup restore "+datadir.Quote(dir.String())))
}
