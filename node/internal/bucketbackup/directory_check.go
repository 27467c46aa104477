package bucketbackup

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

// A URL leads every node to the same bucket, but a path may not. This file has the additional checks that a directory needs.

// checkDirectory checks that this node may and can write to the cluster's directory, and that the leader sees the same one. It precedes
// reconcileChain, because the chain in a wrong directory says nothing about this cluster.
func (s *Service) checkDirectory(ctx context.Context, store *repo.Store) error {
	if err := s.Link.Access.CheckWritable(store.URL()); err != nil {
		return s.adviseOnSetting(err)
	}
	b := s.Catalog.Bucket()
	if !b.Writable() {
		return nil
	}
	switch err := store.CheckID(ctx); {
	case errors.Is(err, repo.ErrOtherOwner): // reconcileChain finds out why
		return nil
	case errors.Is(err, bucket.ErrNoBackup):
		return errmsg.Advise(err, remedy.Say("check that it is mounted, or start again on an empty disk with `symkeep bucket remove` and then `symkeep bucket set %s`", datadir.Quote(b.URL)))
	case err != nil && !errors.Is(err, repo.ErrNoOwner):
		return err
	}
	traits, err := store.ProbeWith(ctx, func(key string) { s.compareWithLeader(ctx, store, key) })
	s.Link.Note(repo.Probe, explainTimeout(err)) // a full or read-only directory still serves cold files
	if errors.Is(err, bucket.ErrFull) {          // another cluster could not object, so the wait before deletions starts again
		s.reachableSince.Store(new(time.Now()))
	}
	if store.Astray.Load() {
		return repo.OtherDirectory(store.URL())
	}
	if traits.SameDisk && !b.SameDisk {
		_, err := s.Cluster.Propose(ctx, raftfsm.RecordBucketTasks{Number: store.Number, SameDisk: new(true)})
		if err != nil {
			return err
		}
	}
	_, err = s.Link.Measure(ctx, store)
	return err
}

// checkRelated returns an error if a directory with another owner has never been this cluster's. That is a wrong mount rather than a
// take-over, so this cluster must neither object there nor stop its backups.
func (s *Service) checkRelated(ctx context.Context, store *repo.Store, own catalog.ChainLink) error {
	related, err := repo.HasTraceOf(ctx, store.Bucket, own)
	if err == nil && !related {
		return s.errOtherBackup(store.URL())
	}
	return err
}

// adviseOnSetting assumes that an operator who has given this node another directory than the cluster's wants to move the backups.
func (s *Service) adviseOnSetting(err error) error {
	if dir := s.ownDirectory(); dir != "" {
		return errmsg.Advise(err, remedy.Say("to move the backups, give every node that setting and run `symkeep bucket set %s`", datadir.Quote(dir)))
	}
	return err
}

// compareWithLeader asks the leader for an object that this node has just written, and records the answer in store.Astray. If the leader
// can't tell, the previous answer stands.
func (s *Service) compareWithLeader(ctx context.Context, store *repo.Store, key string) {
	ctx, cancel := context.WithTimeout(ctx, testTime/3) // leaves time for the rest of the check if the leader's mount hangs
	defer cancel()
	var result peerapi.BucketTestResult
	err := s.AskLeader(ctx, testTime, func() error { return nil }, func(ctx context.Context, addr string) (err error) {
		result, err = s.Peers.TestBucket(ctx, addr, peerapi.BucketTest{URL: store.URL().String(), Witness: key, OnlyWitness: true})
		return err
	})
	if err == nil && (result.Error == "" || result.OtherDirectory) {
		store.Astray.Store(result.OtherDirectory)
	}
}

// errOtherDirectory is the result of a test whose witness this node doesn't see.
var errOtherDirectory = errmsg.New(nil, remedy.Say("mount the same storage there on every node"), "the nodes see different directories")

// checkSameDirectory returns an error unless this node may write to the directory of a test, and sees the same files there as the sender.
func (s *Service) checkSameDirectory(ctx context.Context, store *repo.Store, t peerapi.BucketTest) error {
	if err := s.Link.Access.CheckWritable(store.URL()); err != nil {
		return err
	}
	if t.Witness == "" {
		if current, err := s.Link.Current(); err == nil && current.Astray.Load() {
			return repo.OtherDirectory(current.URL())
		}
		return nil
	}
	_, err := store.Stat(ctx, t.Witness)
	if errors.Is(err, bucket.ErrMissing) {
		return errmsg.Errorf(errOtherDirectory, "%s is not the directory that the other node sees", store.URL())
	}
	return err
}

// testDirectoryFromAllMembers is testFromAllMembers with an object that each member must see before it writes anything.
func (s *Service) testDirectoryFromAllMembers(ctx context.Context, store *repo.Store, kind claimKind) (traits bucket.Traits, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*testTime)
	defer cancel()
	_, ownErr := store.ProbeWith(ctx, func(key string) {
		t := peerapi.BucketTest{URL: store.URL().String(), Witness: key, MayBeEmpty: kind == claimNew}
		traits, err = s.testFromAllMembers(ctx, t, kind)
	})
	if err == nil && ownErr != nil {
		err = s.rejection(ownErr)
	}
	return traits, err
}

// checkColdDirectory returns an error if the settings would make a directory the only place of old files without protection or consent.
func checkColdDirectory(set catalog.BucketSettings) error {
	switch {
	case set.SameDisk:
		return errmsg.New(catalog.ErrConflict, remedy.Say("use another disk, or --keep-local all"),
			"%s is on the same disk as a node's data, so it cannot take cold files", set.URL)
	case !set.AllowUnversioned:
		return errmsg.New(catalog.ErrConflict, remedy.Say("take snapshots of it, and add --allow-unversioned"),
			"a directory keeps no deleted files, so an accidental deletion would destroy the only copy of a cold file")
	}
	return nil
}
