package membership

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A copyCount counts the blobs on some members, and the blobs that need the copies there.
type copyCount struct {
	blobs, bytes         int64 // blobs that packages refer to and these members have, with their packed size
	needed, neededBytes  int64 // blobs that would have fewer lasting copies than wanted without these members
	onlyBlobs, onlyBytes int64 // blobs that would have no copy without these members
	want                 int   // wanted copies of each blob on other members
}

// countCopies counts the blobs on the members ids. Copies on dead members do not count as other copies, because these members
// may never come back. Copies on draining members count as other copies, but not as lasting ones.
func (s *Service) countCopies(ctx context.Context, ids ...catalog.NodeID) (copyCount, error) {
	h := copyCount{want: s.CopiesWithout(ids...)}
	away, drains := map[catalog.NodeID]bool{}, map[catalog.NodeID]bool{}
	for _, m := range s.members.All() {
		away[m.ID], drains[m.ID] = slices.Contains(ids, m.ID) || !s.members.Alive(m.ID), m.Draining
	}
	bucketCounts := s.fsm.Bucket().Writable() && !slices.ContainsFunc(s.fsm.Alarms(), func(a catalog.Alarm) bool { return a.Code == catalog.AlarmBucket })
	for after := (catalog.Digest{}); ; {
		blobs, err := s.fsm.Blobs(after, 1000)
		if err != nil || len(blobs) == 0 {
			return h, err
		}
		for _, b := range blobs {
			if after = b.Digest; b.Refs == 0 || b.Packed.Size == 0 || b.Cold {
				continue
			}
			holds, others, stay := false, 0, 0
			if b.InBucket && bucketCounts {
				others++
			}
			for _, holder := range b.Holders {
				switch {
				case slices.Contains(ids, holder):
					holds = true
				case away[holder]:
				case drains[holder]:
					others++
				default:
					others++
					stay++
				}
			}
			if holds {
				h.count(b.Packed.Size, others, stay)
			}
		}
		if err := ctx.Err(); err != nil {
			return h, errmsg.Errorf(catalog.ErrUnavailable, "cannot count the replicas on %d members: %v", len(ids), err)
		}
	}
}

func (h *copyCount) count(size int64, others, stay int) {
	h.blobs++
	h.bytes += size
	if stay < h.want {
		h.needed++
		h.neededBytes += size
	}
	if others == 0 {
		h.onlyBlobs++
		h.onlyBytes += size
	}
}

// CopiesWithout returns how many copies each blob should have after some members are removed: the configured number of
// replicas, or the number of remaining members that are not draining if it is lower.
func (s *Service) CopiesWithout(ids ...catalog.NodeID) int {
	keepers := 0
	for _, m := range s.members.All() {
		if !slices.Contains(ids, m.ID) && !m.Draining {
			keepers++
		}
	}
	return min(s.fsm.Settings().Replicas, max(keepers, 1))
}

// checkUnneeded returns an error if blobs need a member: for a living member, if some would have too few copies without it;
// for a dead member, if some would have none.
func (s *Service) checkUnneeded(ctx context.Context, m catalog.Member) error {
	if !s.members.Alive(m.ID) && !s.answers(ctx, m) {
		return s.checkLastCopies(ctx, m)
	}
	return s.retriableIfSilent(ctx, m, s.checkCopiesWithout(ctx, m))
}

// checkCopiesWithout returns an error if blobs would have too few copies without a living member.
func (s *Service) checkCopiesWithout(ctx context.Context, m catalog.Member) error {
	h, err := s.countCopies(ctx, m.ID)
	if err != nil || h.needed == 0 {
		return err
	}
	do := fmt.Sprintf("run `symkeep cluster drain %s`, and wait until `symkeep cluster status` shows the drain as finished", m.Name)
	if m.Draining {
		do = "wait until `symkeep cluster status` shows its drain as finished"
	}
	return errmsg.New(catalog.ErrConflict, remedy.Say("%s", do),
		"removing member %s would leave %d blobs (%d bytes) with fewer than %d replicas on the remaining live members", m.Name, h.needed, h.neededBytes, h.want)
}

// checkLastCopies returns an error if a dead member has the only copy of a blob.
func (s *Service) checkLastCopies(ctx context.Context, m catalog.Member) error {
	h, err := s.countCopies(ctx, m.ID)
	if err != nil || h.onlyBlobs == 0 {
		return err
	}
	return errmsg.New(catalog.ErrConflict, remedy.Say("start it and wait until they are replicated, or use --force and lose them"),
		"member %s is dead, and %d of its blobs (%d bytes) have no replica on a running member", m.Name, h.onlyBlobs, h.onlyBytes)
}

// A drainTable caches the progress of drains, because counting reads the whole catalog.
type drainTable struct {
	mu    sync.Mutex
	known map[catalog.NodeID]drain
}

type drain struct {
	api.DrainProgress
	until time.Time
}

// drainCacheFactor is how long a result is valid, as a multiple of the time that counting took.
const drainCacheFactor = 20

// DrainProgress returns how many blobs a draining member has, and how many of them still need its copies.
func (s *Service) DrainProgress(ctx context.Context, m catalog.Member) api.DrainProgress {
	s.drains.mu.Lock()
	d, ok := s.drains.known[m.ID]
	s.drains.mu.Unlock()
	begun := time.Now()
	if ok && begun.Before(d.until) {
		return d.DrainProgress
	}
	h, err := s.countCopies(ctx, m.ID)
	if err != nil {
		return d.DrainProgress // the previous result, or zero, which is not finished
	}
	d.DrainProgress = api.DrainProgress{Blobs: h.blobs, Bytes: h.bytes, Needed: h.needed, Finished: h.needed == 0}
	d.until = time.Now().Add(drainCacheFactor * time.Since(begun))
	s.drains.mu.Lock()
	defer s.drains.mu.Unlock()
	if s.drains.known == nil || len(s.drains.known) > len(s.members.All()) {
		s.drains.known = map[catalog.NodeID]drain{}
	}
	s.drains.known[m.ID] = d
	return d.DrainProgress
}
