package bucketbackup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
)

const (
	accessCheckEvery       = time.Minute
	leaderAccessCheckEvery = 15 * time.Second // much shorter than catalog.ObjectionTime
	lostEvery              = 10 * time.Second
	handOverEvery          = 10 * time.Second
	expiryWarning          = 3 * 24 * time.Hour // a SAS may last only seven days
)

// Run checks regularly that this node may use the bucket, and updates its alarm, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	defer s.Link.Close()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.watchOtherBackups(ctx) })
	if s.ownDirectory() != "" {
		tasks.Go(func() { s.watchDirectory(ctx) })
	}
	var reached time.Time
	var failed error
	for sleep.For(ctx, poll) {
		every := accessCheckEvery
		if _, failing := s.Link.Problem(); failing || failed != nil {
			every = firstRetry
		} else if s.leading.Load() {
			every = leaderAccessCheckEvery
		}
		if s.Catalog.Bucket().URL == "" {
			s.Link.Close()
			s.chainChecked.Store(true)
			s.conflict.Store(nil)
			reached = time.Time{}
		} else if time.Since(reached) >= every {
			err := s.checkAccess(ctx, testTime)
			s.recordAccess(err)
			if err == nil && failed != nil {
				s.Replicator.Hurry()
			}
			reached, failed = time.Now(), err
		}
		s.SetAlarm(catalog.AlarmBucket, s.alarmText())
	}
	return nil
}

// checkAccess checks within a time limit that this node can use the bucket. A restored cluster only reads the owner. Any other
// cluster calls reconcileChain, which may write. Being displaced is not an error here, because it is not a problem with this node.
func (s *Service) checkAccess(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	store, err := s.Link.Current()
	if err != nil {
		return err
	}
	if s.Catalog.Bucket().ReadOnly {
		_, err = store.Owner(ctx)
		if isUnusable(err) { // the take-over replaces the object
			return nil
		}
		return explainTimeout(err)
	}
	if store.URL().IsDirectory() {
		if err := s.checkDirectory(ctx, store); err != nil {
			return explainTimeout(err)
		}
	}
	err = s.reconcileChain(ctx, store)
	s.noteConflict(err)
	if errors.Is(err, repo.ErrNotBackingUp) || errors.Is(err, errDiskChanged) { // the leader's next backup deals with the disk
		return nil
	}
	return explainTimeout(err)
}

// recordAccess stores the result of checkAccess, for the bucket alarm and for the waiting period before deletions.
func (s *Service) recordAccess(err error) {
	if err == nil {
		s.reachableSince.CompareAndSwap(nil, new(time.Now()))
		s.chainChecked.Store(true)
	} else {
		s.reachableSince.Store(nil)
	}
	if !errors.Is(err, catalog.ErrUnavailable) { // a missing leader is not a bucket problem
		s.Link.Note(repo.Reach, err)
	}
}

// explainTimeout replaces a deadline error with a message for operators, and returns other errors unchanged.
func explainTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errmsg.New(nil, remedy.Say("check the storage server, and the endpoint and firewall or the mount"),
			"the backup location is not responding")
	}
	return err
}

// alarmText returns the worst problem of this node. The leader also reports the problems of the cluster.
func (s *Service) alarmText() string {
	b := s.Catalog.Bucket()
	if unclaimed := s.unclaimed.Load(); unclaimed != nil && s.wantsDirectory(b) {
		return *unclaimed
	}
	text, _ := s.Link.Problem()
	shared := s.clusterProblems(b)
	hasSecondCluster := b.Chain.DisplacedBy != "" || b.Chain.Objector != ""
	reportsShared := s.leading.Load() && (text == "" || hasSecondCluster)
	if len(shared) > 0 && (reportsShared || s.conflict.Load() != nil) {
		return shared[0]
	}
	if text == "" && s.hasLost.Load() {
		return "some files are neither on a node nor in the backup location, so a restore cannot recover them: see `symkeep package list --lost`"
	}
	if store, err := s.Link.Current(); text == "" && err == nil {
		if end := store.CredentialsExpire(); !end.IsZero() && end.Sub(s.Now()) < expiryWarning {
			return fmt.Sprintf("the SAS token expires at %s: write a new one to the file given by --bucket-credentials-file", render.Stamp(end))
		}
	}
	return text
}

// clusterProblems returns the problems that concern the whole cluster, the worst first.
func (s *Service) clusterProblems(b catalog.Bucket) (problems []string) {
	switch stopped := s.notBackingUp(b); {
	case b.URL == "", b.ReadOnly: // a restored cluster has no problem with the bucket, and stays healthy with cold files
	case stopped != nil:
		problems = append(problems, stopped.String())
	case b.Chain.Objector != "":
		problems = append(problems, errmsg.Line(repo.Objected(b.Chain.Objector)))
	case s.objectionUnreadable.Load():
		problems = append(problems, errmsg.Line(repo.DeletionsPaused(repo.ObjectionKey)))
	}
	backupFoundArchived := b.Upload.Archived > 0 && b.Upload.Index > b.Compare.Index
	if b.Compare.Archived > 0 || backupFoundArchived {
		problems = append(problems, "the bucket contains archived objects: restore them, remove the lifecycle rule that archived them, and run `symkeep bucket compare`")
	}
	if b.Writable() && b.Expires != "" {
		problems = append(problems, errmsg.Line(repo.Expiring(b.Expires))+", and run `symkeep bucket compare`")
	}
	needsVersioning := b.KeepLocalMillis > 0 && !b.AllowUnversioned
	if b.Writable() && needsVersioning && !b.Versioned {
		problems = append(problems, "versioning is no longer enabled on the bucket, so old files now stay on the nodes: enable it, then run `symkeep bucket compare`")
	}
	if b.Writable() && b.KeepLocalMillis > 0 && b.SameDisk {
		problems = append(problems, b.URL+" is on the same disk as a node's data, so old files stay on the nodes: mount another disk there, or run `symkeep bucket set --keep-local all`")
	}
	return problems
}

// watchLost runs on the leader until ctx ends. It keeps s.hasLost set while a needed blob is neither on a node nor in the bucket,
// which raises the bucket alarm.
func (s *Service) watchLost(ctx context.Context) {
	defer s.hasLost.Store(false)
	for pause := lostEvery; sleep.For(ctx, pause); {
		began := time.Now()
		fewestReplicas, hasBlobs := s.Catalog.MinHolders(0)
		mayBeLost := hasBlobs && fewestReplicas == 0 && s.Status().Waiting > 0
		if !mayBeLost {
			s.hasLost.Store(false)
		} else if lost, err := s.Replicator.Lost(ctx, nil); err == nil {
			s.hasLost.Store(lost.Needed > 0)
		}
		pause = lostEvery + 100*time.Since(began) // the count reads the rows of all blobs
	}
}
