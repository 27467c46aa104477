package retention

import (
	"context"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

const (
	reportDelay = 5 * time.Second  // lets one command report all packages of a debugging session
	retryDelay  = 10 * time.Minute // after a report has failed
	maxUses     = 100_000          // packages in one report; further ones are not reported
)

// uses are the packages from which debuggers have fetched files through this node since the last report.
type uses struct {
	mu       sync.RWMutex
	packages map[catalog.PackageID]bool
	added    chan struct{} // capacity 1
}

// Used records that a debugger fetches a file of a package. It is called for each request.
func (s *Service) Used(id catalog.PackageID) {
	s.uses.mu.RLock()
	known, full := s.uses.packages[id], len(s.uses.packages) >= maxUses
	s.uses.mu.RUnlock()
	if known || full {
		return
	}
	s.uses.mu.Lock()
	defer s.uses.mu.Unlock()
	s.uses.packages[id] = true
	select {
	case s.uses.added <- struct{}{}:
	default:
	}
}

// removeAll removes and returns all packages.
func (u *uses) removeAll() map[catalog.PackageID]bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	taken := u.packages
	u.packages = map[catalog.PackageID]bool{}
	return taken
}

// RunUses reports used packages to the catalog until ctx ends.
func (s *Service) RunUses(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.uses.added:
		}
		if !sleep.For(ctx, reportDelay) {
			return nil
		}
		if err := s.reportUses(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("could not report package usage, will retry", "err", err)
			sleep.For(ctx, retryDelay)
		}
	}
}

func (s *Service) reportUses(ctx context.Context) error {
	recent := s.fsm.ClusterTime() - catalog.ClusterTime(catalog.UseInterval.Milliseconds())
	var used []catalog.PackageID
	for id := range s.uses.removeAll() {
		if p, err := s.fsm.Package(id); err == nil && (p.Used == 0 || p.Used < recent) {
			used = append(used, id)
		}
	}
	slices.Sort(used)
	for part := range slices.Chunk(used, raftfsm.MaxUsedPackages) {
		if _, err := s.cluster.Propose(ctx, raftfsm.MarkPackagesUsed{Packages: part}); err != nil {
			for _, id := range used {
				s.Used(id) // for the next report
			}
			return err
		}
	}
	return nil
}
