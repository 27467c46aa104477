package deliver

import (
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

// Memory that one answer needs. If packed bytes are sent, it needs one packed group. If they are unpacked, it needs one packed
// and one raw group, and the same again for each group that is unpacked in advance.
const (
	packedBytes = cab.GroupSize + cab.GroupSize/8
	groupBytes  = packedBytes + cab.GroupSize

	// searchGroups is the number of raw groups in memory while a file is searched, because its tables are at both ends.
	searchGroups = 2
	searchBytes  = packedBytes + searchGroups*cab.GroupSize

	// maxSearches bounds the searches at the same time. The tables that a search reads need some KiB in most files, but up to
	// 40 MiB in the worst ones.
	maxSearches = 4
)

// A budget limits the memory of all running answers. One eighth of it is for groups that are unpacked in
// advance. If this part is used up, new answers unpack one group at a time. So a few slow clients do not
// block them, and if the processors are busy, this is not slower.
type budget struct{ all, ahead, searches *semaphore.Weighted }

func newBudget(bytes int64) *budget {
	return &budget{semaphore.NewWeighted(bytes - bytes/8), semaphore.NewWeighted(bytes / 8), semaphore.NewWeighted(maxSearches)}
}

// A reservation is the part of the budget that one answer uses.
type reservation struct{ all, ahead, searches int64 }

// reservePacked waits for the memory to send packed groups one after the other.
func (b *budget) reservePacked(ctx context.Context) (reservation, error) {
	return b.acquire(ctx, packedBytes)
}

// reserveUnpacked waits for the memory to unpack groups. window is how many groups may be in memory at the
// same time.
func (b *budget) reserveUnpacked(ctx context.Context, groups int64) (s reservation, window int, err error) {
	if s, err = b.acquire(ctx, groupBytes); err != nil {
		return s, 0, err
	}
	window = int(min(groups, int64(cab.Window())))
	if more := int64(window-1) * groupBytes; window > 1 && b.ahead.TryAcquire(more) {
		s.ahead = more
		return s, window, nil
	}
	return s, 1, nil
}

// reserveSearch waits for the memory to read some parts of a file, which may be packed.
func (b *budget) reserveSearch(ctx context.Context, packed bool) (reservation, error) {
	if err := b.searches.Acquire(ctx, 1); err != nil {
		return reservation{}, noMemory(err)
	}
	s := reservation{searches: 1}
	if !packed {
		return s, nil
	}
	groups, err := b.acquire(ctx, searchBytes)
	if err != nil {
		b.release(s)
		return reservation{}, err
	}
	s.all = groups.all
	return s, nil
}

func (b *budget) acquire(ctx context.Context, n int64) (reservation, error) {
	if err := b.all.Acquire(ctx, n); err != nil {
		return reservation{}, noMemory(err)
	}
	return reservation{all: n}, nil
}

func noMemory(err error) error {
	return fmt.Errorf("cannot reserve memory for decompression: %w: %v", catalog.ErrUnavailable, err)
}

func (b *budget) release(s reservation) {
	b.all.Release(s.all)
	b.ahead.Release(s.ahead)
	b.searches.Release(s.searches)
}
