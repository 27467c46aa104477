// Package releases checks whether a version of a product has all its debug symbols, and finds failed pushes that still need
// attention. The catalog has no index of versions, so each node builds one in memory.
//
// The package uses these terms:
//   - A part is a binary or debug file, or one slice of a universal binary.
//   - A program is one build of an executable or library: all parts with the same ID.
//   - A pinned release keeps its members, and only its own builds among them count for it; see members.go.
//   - A shipment is the files that a check is given. shipment.go finds the builds that they come from.
//   - A gap is a problem that makes a version incomplete. check.go finds them.
//   - The baselines of a version are the earlier versions that it is compared with. lineage.go chooses them.
//   - A lasting gap is one that later versions inherit from their baselines; see lasting.go.
//   - A version or a failed push needs action if it is shown in red. attention.go decides that.
//   - An acceptance is a user's decision to tolerate a gap; see accept.go.
package releases

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/lru"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

const (
	maxPackages = 5000    // of a version that can be checked
	maxParts    = 100_000 // of a version that can be checked
	cachedParts = 50_000  // each needs about 700 bytes
	maxChecks   = 4       // at the same time, which bounds their memory

	updatePause = 100 * time.Millisecond
	warmPause   = time.Minute
)

// A Service answers questions about versions. It is safe for concurrent use.
type Service struct {
	fsm       *raftfsm.FSM
	cluster   cluster.Client
	upstreams Upstreams
	log       *slog.Logger
	behind    func(context.Context) string
	checks    chan struct{} // has an element for each running check

	indexMu sync.Mutex
	index   index

	progressMu sync.Mutex
	progress   map[catalog.PackageID]*progress

	cacheMu sync.Mutex
	cache   lru.Map[catalog.PackageID, *content]
	results lru.Map[resultKey, cachedResult]
}

// New returns a Service. behind waits until the catalog is up to date, or else returns why it may not be.
func New(fsm *raftfsm.FSM, c cluster.Client, upstreams Upstreams, log *slog.Logger, behind func(context.Context) string) *Service {
	return &Service{
		fsm: fsm, cluster: c, upstreams: upstreams, log: log, behind: behind, checks: make(chan struct{}, maxChecks),
		index: index{fsm: fsm, changes: fsm.Subscribe()}, progress: map[catalog.PackageID]*progress{},
	}
}

// Run updates the index and compares new failures until ctx ends, so that requests have little of this work left.
func (s *Service) Run(ctx context.Context) error {
	var warmed time.Time
	for {
		began := time.Now()
		err := s.withProducts(ctx, func(map[string]*product) error { return nil })
		pause := updatePause + 4*time.Since(began) // a burst of changes may force one build after another
		if err == nil && time.Since(warmed) > warmPause {
			_, err = s.unfixedPushes(ctx)
			warmed = time.Now()
		}
		if err != nil && ctx.Err() == nil {
			s.log.Warn("could not index versions", "err", err)
			pause = warmPause
		}
		if !sleep.For(ctx, pause) {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.index.changes.Ready():
		}
	}
}

// withProducts calls f with the current products. All requests select their packages here. f copies the lists that it needs later;
// a push, and the name and rank of a version, never change.
func (s *Service) withProducts(ctx context.Context, f func(map[string]*product) error) error {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	if err := s.index.update(ctx); err != nil {
		return err
	}
	limit := access.ScopeOf(ctx).Products
	if len(limit) == 0 {
		return f(s.index.products)
	}
	allowed := map[string]*product{}
	for _, name := range limit {
		if p := s.index.products[name]; p != nil {
			allowed[name] = p
		}
	}
	return f(allowed)
}

// withProduct is withProducts for one product. It does not call f if there is none.
func (s *Service) withProduct(ctx context.Context, name string, f func(*product)) error {
	return s.withProducts(ctx, func(products map[string]*product) error {
		if p := products[name]; p != nil {
			f(p)
		}
		return nil
	})
}

// acquireCheckSlot waits until fewer than maxChecks run.
func (s *Service) acquireCheckSlot(ctx context.Context) (done func(), err error) {
	select {
	case s.checks <- struct{}{}:
		return func() { <-s.checks }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// shown returns a row as lists of the API have it.
func shown(p catalog.Package, pins *view.Pins) (catalog.Package, error) {
	p, err := pins.Describe(p)
	p.IdempotencyKey = "" // only the agent that opened the package may know the key
	p.Findings, p.BuiltAt = nil, p.TransactionTime()
	return p, err
}

// pins returns the current pins, for one request.
func (s *Service) pins() *view.Pins { return s.fsm.Pins(s.fsm.Settings()) }

// content returns a package in its current state.
func (s *Service) content(ctx context.Context, id catalog.PackageID) (*content, error) {
	p, err := s.fsm.Package(id)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	s.cacheMu.Lock()
	c, ok := s.cache.Get(id)
	s.cacheMu.Unlock()
	if ok && c.State == p.State && c.VerdictIndex == p.VerdictIndex && c.Warnings == p.Warnings { // GEN-OWNER may come or go later
		return c, nil
	}
	files, err := s.fsm.SymbolFiles(id, maxParts+1)
	if err != nil {
		return nil, err
	}
	c = newContent(p, files)
	if !s.fsm.PredatesProtection(p.OpenedIndex) {
		c.markFollowsRaise()
	}
	if p.State.Decided() {
		s.cacheMu.Lock()
		defer s.cacheMu.Unlock()
		s.cache.Put(id, c, int64(len(c.parts))+3) // the row needs as much as three parts
		s.cache.Trim(cachedParts)
	}
	return c, nil
}
