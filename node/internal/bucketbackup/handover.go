package bucketbackup

import (
	"context"
	"errors"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/members"
)

// watchAccess runs on the leader until ctx ends, and transfers leadership if this node cannot use the bucket but another voter
// can. This keeps backups running, because only the leader saves catalogs.
func (s *Service) watchAccess(ctx context.Context) {
	for pause := handOverEvery; sleep.For(ctx, pause); {
		if !s.Link.Fails(repo.Reach, repo.Backup) || !s.Catalog.Bucket().Writable() {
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
				s.Logger.Warn("leadership transferred because this node cannot use the backup location", "peer", string(id), "err", own.Error)
				break
			}
		}
	}
}

// handOverIfUnhealthy lets another member lead because this node's disk is full or its catalog is corrupt. It does so at most once an
// hour, so that the leadership does not circulate if all members have that problem.
func (s *Service) handOverIfUnhealthy(ctx context.Context, cause error) {
	if last := s.lastHandOver.Load(); last != nil && time.Since(*last) < time.Hour {
		return
	}
	hasAlarm := func(id catalog.NodeID, code catalog.AlarmCode) bool {
		return slices.ContainsFunc(s.Catalog.Alarms(), func(a catalog.Alarm) bool { return a.Node == id && a.Code == code })
	}
	var withSpace, nearlyFull []catalog.NodeID
	for _, id := range s.peersWithAccess(ctx, peerapi.BucketTest{URL: s.Catalog.Bucket().URL}) {
		switch {
		case hasAlarm(id, catalog.AlarmDiverged):
		case hasAlarm(id, catalog.AlarmDiskFull):
			nearlyFull = append(nearlyFull, id)
		default:
			withSpace = append(withSpace, id)
		}
	}
	for _, id := range slices.Concat(withSpace, nearlyFull) {
		err := s.HandOver(ctx, id)
		if err == nil || ctx.Err() != nil { // ctx ends with the leadership
			s.lastHandOver.Store(new(time.Now()))
			s.Logger.Warn("leadership transferred because this node cannot save backups", "peer", string(id), "err", cause)
			return
		}
	}
}

// peersWithAccess returns the other members that pass the test of the bucket.
func (s *Service) peersWithAccess(ctx context.Context, t peerapi.BucketTest) (ids []catalog.NodeID) {
	test := func(ctx context.Context, m catalog.Member) (peerapi.BucketTestResult, error) {
		if m.ID == s.Self {
			return peerapi.BucketTestResult{}, errors.ErrUnsupported
		}
		return s.testFromMember(ctx, m, t)
	}
	for a := range members.Ask(ctx, s.Members.All(), test) {
		if a.Err == nil && a.Value.Error == "" {
			ids = append(ids, a.Member.ID)
		}
	}
	return ids
}
