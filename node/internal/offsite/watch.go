package offsite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/store/backing"
	"symkeep/internal/sys/sleep"
	"symkeep/node/members"
)

const (
	reachEvery       = time.Minute
	leaderReachEvery = 15 * time.Second // much shorter than catalog.ObjectionTime
	lostEvery        = 10 * time.Second
	handOverEvery    = 10 * time.Second
	expiryWarning    = 3 * 24 * time.Hour // a SAS may last only seven days
)

// Run checks regularly that this node may use the bucket, and updates its alarm, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	defer s.Link.Close()
	var reached time.Time
	var failed error
	for sleep.For(ctx, poll) {
		every := reachEvery
		if _, failing := s.Link.Problem(); failing || failed != nil {
			every = firstRetry
		} else if s.leading.Load() {
			every = leaderReachEvery
		}
		if s.Catalog.Bucket().URL == "" {
			s.Link.Close()
			s.examined.Store(true)
			reached = time.Time{}
		} else if time.Since(reached) >= every {
			err := s.reach(ctx, testTime)
			if s.noteReach(err); err == nil && failed != nil {
				s.Replicator.Hurry()
			}
			reached, failed = time.Now(), err
		}
		s.SetAlarm(catalog.AlarmBucket, s.alarmText())
	}
	return nil
}

// reach returns nil also if the catalog says that the cluster is displaced, because that is no problem of this node.
func (s *Service) reach(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	store, err := s.Link.Current()
	if err != nil {
		return err
	}
	if s.Catalog.Bucket().ReadOnly {
		_, err = store.Owner(ctx)
	} else if err = s.examine(ctx, store); s.isRecorded(err) {
		return nil
	}
	return explainTimeout(err)
}

// isRecorded reports whether an error only repeats a conflict with another cluster that the catalog has.
func (s *Service) isRecorded(err error) bool {
	return errors.Is(err, backing.ErrNotOwner) && s.Catalog.Bucket().Chain.DisplacedBy != ""
}

func (s *Service) noteReach(err error) {
	if err == nil {
		s.reachedSince.CompareAndSwap(nil, new(time.Now()))
		s.examined.Store(true)
	} else {
		s.reachedSince.Store(nil)
	}
	if !errors.Is(err, catalog.ErrUnavailable) { // a missing leader is no problem of the bucket
		s.Link.Note(backing.Reach, err)
	}
}

func explainTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("the bucket does not answer: check its server, its endpoint and the firewall")
	}
	return err
}

// alarmText returns the worst problem of this node. The leader also reports the problems of the cluster.
func (s *Service) alarmText() string {
	b := s.Catalog.Bucket()
	text, _ := s.Link.Problem()
	if shared := clusterProblems(b); len(shared) > 0 && s.leading.Load() && (text == "" || b.Chain.DisplacedBy+b.Chain.Objector != "") {
		return shared[0]
	}
	if text == "" && s.hasLost.Load() {
		return "some files are neither on a node nor in the bucket, so a restore lacks them too: see `symkeep package list --lost`"
	}
	if store, err := s.Link.Current(); text == "" && err == nil {
		if end := store.CredentialsExpire(); !end.IsZero() && end.Sub(s.Now()) < expiryWarning {
			return fmt.Sprintf("the SAS token expires at %s: put a new one into the file of --bucket-credentials-file", render.Stamp(end))
		}
	}
	return text
}

// clusterProblems returns the problems that the catalog has recorded, the worst first.
func clusterProblems(b catalog.Bucket) (problems []string) {
	if b.Chain.DisplacedBy != "" {
		problems = append(problems, backing.Displaced(b.Chain.DisplacedBy).Error())
	} else if b.Chain.Objector != "" {
		problems = append(problems, backing.Objected(b.Chain.Objector).Error())
	}
	if b.Compare.Archived > 0 || b.Upload.Archived > 0 && b.Upload.Index > b.Compare.Index {
		problems = append(problems, "the bucket has archived objects: restore them, remove the lifecycle rule that moved them, and run `symkeep bucket compare`")
	}
	if b.Writable() && b.Expires != "" {
		problems = append(problems, backing.Expiring(b.Expires).Error()+", and run `symkeep bucket compare`")
	}
	if b.Writable() && b.KeepLocalMillis > 0 && !b.Versioned && !b.AllowUnversioned {
		problems = append(problems, "the bucket has no versioning any more, so no more files become cold: turn it on, and run `symkeep bucket compare`")
	}
	return problems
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

// watchAccess hands the leadership over if this node cannot use the bucket, and another voter can. Only the leader saves catalogs.
func (s *Service) watchAccess(ctx context.Context) {
	for pause := handOverEvery; sleep.For(ctx, pause); {
		if !s.Link.Fails(backing.Reach, backing.Backup) || !s.Catalog.Bucket().Writable() {
			pause = handOverEvery
			continue
		}
		pause = min(2*pause, lastRetry)
		test := peerapi.BucketTest{URL: s.Catalog.Bucket().URL, Large: !s.Link.Unreachable()}
		for _, id := range s.peersWithAccess(ctx, test) {
			own, _ := s.TestBucket(ctx, test)
			if own.Error == "" {
				break
			}
			if err := s.HandOver(ctx, id); err == nil {
				s.Logger.Warn("leadership handed over, because this node cannot use the bucket", "peer", string(id), "err", own.Error)
				break
			}
		}
	}
}

// peersWithAccess returns the other members that pass the test of the bucket.
func (s *Service) peersWithAccess(ctx context.Context, t peerapi.BucketTest) (ids []catalog.NodeID) {
	test := func(ctx context.Context, m catalog.Member) (peerapi.BucketTestResult, error) {
		if m.ID == s.Self {
			return peerapi.BucketTestResult{}, errors.ErrUnsupported
		}
		return s.testAt(ctx, m, t)
	}
	for a := range members.Ask(ctx, s.Members.All(), test) {
		if a.Err == nil && a.Value.Error == "" {
			ids = append(ids, a.Member.ID)
		}
	}
	return ids
}
