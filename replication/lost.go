package replication

import (
	"context"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// lostCost is how many times as long as it took to count lost blobs the number is good for: that reads the whole
// catalog.
const lostCost = 20

// A LostBlobs counts blobs of which no running member has a copy.
type LostBlobs struct {
	Needed  int // by a package that is not deleted
	Deleted int // needed by deleted packages only, and without a copy on any member
}

// A lostCount is the result of reading all blobs, which is cached for a moment.
type lostCount struct {
	mu     sync.Mutex
	blobs  LostBlobs
	copies map[int]int // is replaced, and never changed
	away   []catalog.NodeID
	until  time.Time
}

// Lost counts the blobs that packages list and of which only members that are away have a copy.
func (r *Replicator) Lost(ctx context.Context, away []catalog.NodeID) (LostBlobs, error) {
	lost, _, err := r.countBlobs(ctx, away)
	return lost, err
}

// Reachable returns how many blobs have each number of copies on members that are not away. It omits lost blobs that only
// deleted packages list. The caller must not change the map.
func (r *Replicator) Reachable(ctx context.Context, away []catalog.NodeID) (map[int]int, error) {
	_, copies, err := r.countBlobs(ctx, away)
	return copies, err
}

func (r *Replicator) countBlobs(ctx context.Context, away []catalog.NodeID) (LostBlobs, map[int]int, error) {
	c := &r.lost
	c.mu.Lock()
	defer c.mu.Unlock()
	begun := time.Now()
	if begun.Before(c.until) && slices.Equal(away, c.away) {
		return c.blobs, c.copies, nil
	}
	lost, copies := LostBlobs{}, map[int]int{}
	for after := (catalog.Digest{}); ; {
		blobs, err := r.cfg.Catalog.Blobs(after, 1000)
		if err != nil {
			return LostBlobs{}, nil, err
		}
		if len(blobs) == 0 {
			break
		}
		for _, b := range blobs {
			if b.Refs == 0 || b.Packed.Size == 0 || b.Cold {
				continue
			}
			if n := reachableCopies(b.Holders, away); n > 0 || b.InBucket {
				copies[n]++
				continue
			}
			needed, err := r.cfg.Catalog.Needed(b.Digest)
			switch {
			case err != nil:
				return LostBlobs{}, nil, err
			case needed:
				lost.Needed++
				copies[0]++
			case len(b.Holders) == 0:
				lost.Deleted++
			}
		}
		after = blobs[len(blobs)-1].Digest
		if err := ctx.Err(); err != nil {
			return LostBlobs{}, nil, errmsg.Errorf(catalog.ErrUnavailable, "could not count lost blobs: %v", err)
		}
	}
	c.blobs, c.copies, c.away, c.until = lost, copies, away, time.Now().Add(lostCost*time.Since(begun))
	return lost, copies, nil
}

func reachableCopies(holders, away []catalog.NodeID) (n int) {
	for _, id := range holders {
		if !slices.Contains(away, id) {
			n++
		}
	}
	return n
}
