package packages

import (
	"context"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// UnpinPackage removes the mark of PinPackage, lifts the pin of the package's Git tag, and takes it out of its release. Unless a filter
// has chosen the package, it can then be deleted or purged by its ID even if a release needs it.
func (s *Service) UnpinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error {
	byID, isRaised := !r.UnlessProtected, s.fsm.Raised()
	s.earlyUnpins.forget(id)
	if err := s.change(ctx, raftfsm.PinPackage{Package: id, By: changedBy(ctx, ""), Removable: byID && isRaised}); err != nil {
		return err
	}
	if byID && !isRaised {
		s.earlyUnpins.record(id, s.fsm.AppliedIndex())
	}
	return nil
}

// earlyUnpins stands in for catalog.Package.RemovableIndex before the raise, when the catalog cannot store it. It is kept in memory,
// so another node or a restarted one refuses the removal, and asks for the unpin again.
type earlyUnpins struct {
	mu      sync.Mutex
	indexes map[catalog.PackageID]uint64
}

func (u *earlyUnpins) record(id catalog.PackageID, index uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.indexes == nil {
		u.indexes = map[catalog.PackageID]uint64{}
	}
	u.indexes[id] = index
}

func (u *earlyUnpins) forget(id catalog.PackageID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.indexes, id)
}

// addTo returns a row with the unpin that this node remembers.
func (u *earlyUnpins) addTo(p catalog.Package) catalog.Package {
	u.mu.Lock()
	defer u.mu.Unlock()
	p.RemovableIndex = max(p.RemovableIndex, u.indexes[p.ID])
	return p
}
