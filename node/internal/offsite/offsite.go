// Package offsite manages the bucket of a cluster. It changes the settings, raises the alarms, and runs the leader's tasks: the
// backup of the catalog, the list of purges, and the comparison of the objects with the catalog. Package replication copies the blobs.
package offsite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
	"symkeep/node/cluster"
	"symkeep/node/members"
	"symkeep/raftfsm"
	"symkeep/replication"
)

const (
	poll       = 500 * time.Millisecond // of the local catalog
	reachEvery = time.Minute
	lostEvery  = 10 * time.Second
	firstRetry = 2 * time.Second
	lastRetry  = 4 * time.Minute
	oldAfter   = 3 // times catalog.Bucket.BackupEvery
	pageRows   = 1000
)

// A Service is the part of a node that manages the bucket. It is safe for concurrent use.
type Service struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Members    *members.Directory
	Peers      *peerapi.Client
	Link       *backing.Link
	Blobs      *blobstore.Store
	Replicator *replication.Replicator
	Logger     *slog.Logger
	SetAlarm   func(code catalog.AlarmCode, text string) // an empty text ends the alarm

	hasLost atomic.Bool // see watchLost
}

// Status returns the state in the local catalog.
func (s *Service) Status() api.BucketStatus {
	b := s.Catalog.Bucket()
	if b.URL == "" {
		return api.BucketStatus{}
	}
	age := fault.Now().Sub(b.Since)
	if !b.Backup.At.IsZero() {
		age = fault.Now().Sub(b.Backup.At)
	}
	st := api.BucketStatus{
		Bucket: b, BackupAgeSeconds: int64(max(age, 0) / time.Second), BackupOld: age > oldAfter*b.BackupEvery(),
		Waiting: max(0, s.Catalog.Counts().Blobs-b.Blobs),
	}
	if st.Waiting > 0 {
		st.WaitingSeconds = int64(s.Catalog.ClusterTime()-s.Replicator.OldestWaiting()) / 1000
	}
	for _, a := range s.Catalog.Alarms() {
		if a.Code == catalog.AlarmBucket {
			st.Problems = append(st.Problems, fmt.Sprintf("node %s: %s", s.Members.NameOf(a.Node), a.Text))
		}
	}
	return st
}

// Run checks regularly that this node reaches the bucket, and updates its alarm, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	defer s.Link.Close()
	var reached time.Time
	var failed error
	for sleep.For(ctx, firstRetry) {
		if s.Catalog.Bucket().URL == "" {
			s.Link.Close()
		} else if _, failing := s.Link.Problem(); failing || time.Since(reached) > reachEvery {
			err := s.reach(ctx)
			if s.Link.Note(backing.Reach, err); err == nil && failed != nil {
				s.Replicator.Hurry()
			}
			reached, failed = time.Now(), err
		}
		text, _ := s.Link.Problem()
		if b := s.Catalog.Bucket(); text == "" && b.Writable() && b.KeepLocalMillis > 0 && !b.Evicts() {
			text = "the bucket has no versioning any more, so no more files become cold: turn it on, and run `symkeep bucket compare`"
		}
		if text == "" && s.Catalog.Bucket().Compare.Archived > 0 {
			text = "the comparison found archived objects: restore them, remove the lifecycle rule that moved them, and run `symkeep bucket compare`"
		}
		if text == "" && s.hasLost.Load() {
			text = "some files are neither on a node nor in the bucket, so a restore lacks them too: see `symkeep package list --lost`"
		}
		s.SetAlarm(catalog.AlarmBucket, text)
	}
	return nil
}

func (s *Service) reach(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testTime)
	defer cancel()
	store, err := s.Link.Current()
	if err != nil {
		return err
	}
	if s.Catalog.Bucket().ReadOnly {
		_, err = store.Owner(ctx)
	} else {
		err = store.CheckOwner(ctx)
	}
	return explainTimeout(err)
}

func explainTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("the bucket does not answer: check its server, its endpoint and the firewall")
	}
	return err
}

// Lead runs the tasks of the leader until ctx ends.
func (s *Service) Lead(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.repeat(ctx, backing.Backup, backupDue, s.backUp) })
	tasks.Go(func() { s.repeat(ctx, backing.Compare, compareDue, s.compare) })
	purges := purgeList{Service: s}
	tasks.Go(func() { s.repeat(ctx, backing.Purges, purges.due, purges.upload) })
	tasks.Go(func() { s.watchLost(ctx) })
	defer s.SetAlarm(catalog.AlarmBackupOld, "")
	for sleep.For(ctx, firstRetry) {
		text := ""
		if st := s.Status(); st.BackupOld {
			text = fmt.Sprintf("the bucket has no complete backup of the last %d hours: see `symkeep bucket status`", oldAfter*st.BackupEvery()/time.Hour)
		}
		s.SetAlarm(catalog.AlarmBackupOld, text)
	}
	return nil
}

// watchLost lets the leader raise the alarm while a needed blob has no copy, as after the bucket has lost a cold file.
func (s *Service) watchLost(ctx context.Context) {
	defer s.hasLost.Store(false)
	for pause := lostEvery; sleep.For(ctx, pause); {
		began := time.Now()
		if fewest, some := s.Catalog.MinHolders(0); !some || fewest > 0 || s.Status().Waiting == 0 {
			s.hasLost.Store(false)
		} else if lost, err := s.Replicator.Lost(ctx, nil); err == nil {
			s.hasLost.Store(lost.Needed > 0)
		}
		pause = lostEvery + 100*time.Since(began) // the count reads the rows of all blobs
	}
}

// repeat runs a task whenever it is due. After an error it waits, unless an operator acts.
func (s *Service) repeat(ctx context.Context, work backing.Work, due func(catalog.Bucket) bool, task func(context.Context, *backing.Store) error) {
	defer s.Link.Note(work, nil)
	var tried catalog.Bucket
	var next time.Time
	for pause := firstRetry; sleep.For(ctx, poll); {
		b := s.Catalog.Bucket()
		if b.Number != tried.Number || b.BackupAsked != tried.BackupAsked || b.CompareAsked != tried.CompareAsked {
			next, pause = time.Time{}, firstRetry
		}
		if tried = b; b.URL == "" || !due(b) || time.Now().Before(next) {
			continue
		}
		store, err := s.Link.Current()
		if err == nil {
			err = task(ctx, store)
		}
		if s.Link.Note(work, err); err == nil || ctx.Err() != nil {
			pause = firstRetry
			continue
		}
		s.Logger.Warn("task for the bucket failed, will retry", "task", string(work), "err", err)
		next, pause = time.Now().Add(pause), min(2*pause, lastRetry)
	}
}

// isDue reports whether a task has to run again. The wall clock may have been set back.
func isDue(last catalog.BucketRun, asked uint64, every time.Duration) bool {
	return asked > last.Index || fault.Now().Sub(last.At).Abs() >= every
}

// eachBlob calls f for the rows whose digest begins with a byte.
func (s *Service) eachBlob(ctx context.Context, first byte, f func(catalog.Blob) error) error {
	for after := (catalog.Digest{first}); ctx.Err() == nil; { // no file has the digest that this skips
		rows, err := s.Catalog.Blobs(after, pageRows)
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

// countLost counts a blob in a run if it has no copy, and a package that is not deleted needs it.
func (s *Service) countLost(run *catalog.BucketRun, row catalog.Blob) error {
	if row.HasCopy() || row.Packed.Size == 0 {
		return nil
	}
	needed, err := s.Catalog.Needed(row.Digest)
	if needed {
		run.Lost++
	}
	return err
}
