// Package bucketbackup backs up a cluster to its bucket. It manages the bucket settings and alarms, and runs the leader's tasks:
// saving the catalog and the purge list, deleting unused objects, and comparing the bucket with the catalog. Package replication
// uploads the blobs.
//
// A cloned or rolled-back cluster has the same ID as the original, so the ID alone cannot decide who may delete objects. Instead,
// each backup appends a link to a chain in the bucket. A cluster that doesn't know the newest link is displaced: it stops backing
// up and writes an objection, which stops the other cluster from deleting anything. An operator resolves this with a take-over.
// The other cluster's newer backups are then kept until the operator discards them.
//
// The bucket may be a directory. Only a node's own settings choose its path, and the node then claims it by itself.
//
// internal/store/bucket/repo/FORMAT.md specifies the objects.
package bucketbackup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
	"symkeep/replication"
)

const (
	poll        = 500 * time.Millisecond // of the local catalog
	firstRetry  = 2 * time.Second
	lastRetry   = 4 * time.Minute
	oldAfter    = 3  // times catalog.Bucket.BackupEvery
	maxRequests = 16 // at a time
	pageRows    = 1000
	prefixRows  = 128 // in a page of eachBlob, which discards the rows that follow its prefix
)

// A Service is the part of a node that manages the bucket. It is safe for concurrent use.
type Service struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Members    *members.Directory
	Peers      *peerapi.Client
	Link       *repo.Link
	Blobs      *blobstore.Store
	Replicator *replication.Replicator
	Logger     *slog.Logger
	SetAlarm   func(code catalog.AlarmCode, text string) // an empty text ends the alarm
	HandOver   func(ctx context.Context, to catalog.NodeID) error
	AskLeader  func(ctx context.Context, limit time.Duration, local func() error, remote func(ctx context.Context, addr string) error) error
	PeerAddr   func() string    // of this node
	Now        func() time.Time // the wall clock

	leading        atomic.Bool
	hasLost        atomic.Bool               // see watchLost
	chainChecked   atomic.Bool               // this process has compared the chain with the catalog
	reachableSince atomic.Pointer[time.Time] // nil if the last check of the bucket has failed

	diskChanged    atomic.Bool               // see errDiskChanged
	madeRoomInVain atomic.Pointer[time.Time] // when deletions from a full directory last failed to make a catalog fit

	conflict            atomic.Pointer[api.NotBackingUp] // see noteConflict
	unclaimed           atomic.Pointer[string]           // see watchDirectory
	objectionUnreadable atomic.Bool                      // at the last check of the bucket
	failedCheck         atomic.Pointer[error]            // see checkedSnapshot
	purgeListChecks     atomic.Int64                     // counts the comparisons that have read the list of purges
	lastHandOver        atomic.Pointer[time.Time]        // see handOverIfUnhealthy

	comparison                   atomic.Pointer[backupComparison] // see watchOtherBackups
	sinceBackup, sinceComparison pushSearch
}

// Status returns the state in the local catalog.
func (s *Service) Status() api.BucketStatus {
	b := s.Catalog.Bucket()
	if b.URL == "" {
		return api.BucketStatus{Directory: s.ownDirectory(), Problems: s.withNodeProblems(nil, nil)}
	}
	age := s.Now().Sub(b.Since)
	if !b.Backup.At.IsZero() {
		age = s.Now().Sub(b.Backup.At)
	}
	st := api.BucketStatus{
		Bucket: b, BackupAgeSeconds: int64(max(age, 0) / time.Second), BackupOld: age > oldAfter*b.BackupEvery(),
		Waiting: max(0, s.Catalog.Counts().Blobs-b.Blobs), NotBackingUp: s.notBackingUp(b), Problems: s.clusterProblems(b),
		Unchecked: !s.chainChecked.Load() || s.diskChanged.Load(), Unreachable: s.Link.Unreachable(), Directory: s.ownDirectory(),
	}
	if sp := s.lastSpace(); sp.Size > 0 && !st.Unreachable {
		st.Space = &api.BackupSpace{SizeBytes: sp.Size, FreeBytes: sp.Free, ReserveBytes: sp.Reserve, Low: sp.Low}
	}
	if st.Waiting > 0 {
		st.WaitingSeconds = int64(s.Catalog.ClusterTime()-s.Replicator.OldestWaiting()) / 1000
	}
	st.Problems = s.withNodeProblems(st.Problems, st.NotBackingUp)
	if err := s.Link.Err(); err != nil {
		st.Advisories.Add(err.Error(), errmsg.RemedyOf(err))
	}
	return st
}

// withNodeProblems adds the bucket alarms of all nodes, except those that repeat a problem or the state of the cluster.
func (s *Service) withNodeProblems(problems []string, stopped *api.NotBackingUp) []string {
	for _, a := range s.Catalog.Alarms() {
		repeatsState := stopped != nil && a.IsAboutNotBackingUp()
		if a.Code == catalog.AlarmBucket && !repeatsState && !slices.Contains(problems, a.Text) {
			problems = append(problems, fmt.Sprintf("node %s: %s", s.Members.NameOf(a.Node), a.Text))
		}
	}
	return problems
}

// lastSpace returns the last measurement of the directory that the cluster backs up to, or the zero value.
func (s *Service) lastSpace() repo.Space {
	if b := s.Catalog.Bucket(); !b.IsDirectory() || !b.Writable() {
		return repo.Space{}
	}
	store, err := s.Link.Current()
	if err != nil {
		return repo.Space{}
	}
	return store.Space()
}

func (s *Service) hasAlarm(code catalog.AlarmCode) bool {
	return slices.ContainsFunc(s.Catalog.Alarms(), func(a catalog.Alarm) bool { return a.Code == code })
}

// Lead runs the tasks of the leader until ctx ends.
func (s *Service) Lead(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	s.leading.Store(true)
	defer s.leading.Store(false)
	deletions := &deleter{Service: s}
	backUp := func(ctx context.Context, store *repo.Store) error { return s.backUpMakingRoom(ctx, store, deletions) }
	tasks.Go(func() { s.repeat(ctx, repo.Backup, s.backupDue, backUp) })
	tasks.Go(func() { s.repeat(ctx, repo.Delete, deletions.due, deletions.deleteNext) })
	tasks.Go(func() { s.repeat(ctx, repo.Compare, s.compareDue, s.compare) })
	tasks.Go(func() { s.watchAccess(ctx) })
	purges := purgeList{Service: s}
	tasks.Go(func() { s.repeat(ctx, repo.Purges, purges.due, purges.upload) })
	tasks.Go(func() { s.watchLost(ctx) })
	defer s.SetAlarm(catalog.AlarmBackupOld, "")
	defer s.SetAlarm(catalog.AlarmNotBackingUp, "")
	defer s.SetAlarm(catalog.AlarmBackupDiskLow, "")
	for sleep.For(ctx, firstRetry) {
		st := s.Status()
		var old, stopped, low string
		if st.BackupOld {
			old = fmt.Sprintf("no complete backup has been saved to the backup location in the last %d hours: see `symkeep bucket status`", oldAfter*st.BackupEvery()/time.Hour)
		}
		if st.NotBackingUp != nil && st.NotBackingUp.UnsavedPushes {
			stopped = st.NotBackingUp.String()
		}
		if sp := s.lastSpace(); sp.Low {
			f := render.LowBackupSpace(st.Bucket, sp.Size)
			low = f.Found + ": " + f.Do
		}
		s.SetAlarm(catalog.AlarmBackupDiskLow, low)
		s.SetAlarm(catalog.AlarmBackupOld, old)
		s.SetAlarm(catalog.AlarmNotBackingUp, stopped)
	}
	return nil
}

// repeat runs a task whenever it is due. After an error it waits, unless an operator acts.
func (s *Service) repeat(ctx context.Context, work repo.Work, due func(catalog.Bucket) bool, task func(context.Context, *repo.Store) error) {
	defer s.Link.Note(work, nil)
	var tried catalog.Bucket
	var next time.Time
	for pause := firstRetry; sleep.For(ctx, poll); {
		b := s.Catalog.Bucket()
		if b.Number != tried.Number || b.BackupAsked != tried.BackupAsked || b.CompareAsked != tried.CompareAsked {
			next, pause = time.Time{}, firstRetry
		}
		tried = b
		if b.URL == "" || !due(b) || time.Now().Before(next) {
			continue
		}
		store, err := s.Link.Current()
		if err == nil {
			err = task(ctx, store)
		}
		if errors.Is(err, catalog.ErrFull) || errors.Is(err, schema.ErrDamaged) {
			s.handOverIfUnhealthy(ctx, err)
		}
		if errors.Is(err, repo.ErrNotBackingUp) { // the status reports that
			err = nil
		}
		s.Link.Note(work, err)
		if err == nil || ctx.Err() != nil {
			pause = firstRetry
			continue
		}
		s.Logger.Warn("bucket task failed, will retry", "task", string(work), "err", err)
		next, pause = time.Now().Add(pause), min(2*pause, lastRetry)
	}
}

// isDue reports whether a task has to run again. The wall clock may have been set back.
func (s *Service) isDue(last catalog.BucketRun, asked uint64, every time.Duration) bool {
	return asked > last.Index || s.Now().Sub(last.At).Abs() >= every
}

// eachBlob calls f for the rows whose digest begins with a byte.
func (s *Service) eachBlob(ctx context.Context, first byte, f func(catalog.Blob) error) error {
	for after := (catalog.Digest{first}); ctx.Err() == nil; { // no file has the digest that this skips
		rows, err := s.Catalog.Blobs(after, prefixRows)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			if after = row.Digest; after[0] != first {
				return nil
			}
			if err := f(row); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
