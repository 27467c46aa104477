// Package symbolicate turns offsets in modules into functions, files and lines, with the indexes of package addrmap.
//
// Each request asks the catalog for the files of a module (keys.go, files.go), so a deleted or failed package is never used. An
// index is only a cache (cache.go, FORMAT.md). If this node lacks one, it gets it once for all waiting requests (obtain.go): it
// copies the index from the first owner of the blob (peer.go), or builds it in a child process (build.go). Large files get their
// index soon after their verdict (prebuild.go).
//
// The callers unwind stacks and speak HTTP. A Service is safe for concurrent use, a Module is not.
package symbolicate

import (
	"context"
	"log/slog"
	"path/filepath"
	"runtime"
	"sync"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/serve/ranking"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/symid"
	"symkeep/internal/sys/quietlog"
	"symkeep/internal/upstream"
	"symkeep/node/internal/child"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// A Locator finds the files that debuggers would get. node/internal/serve/lookup describes the methods.
type Locator interface {
	Locate(ctx context.Context, keys []symid.Key) (catalog.Candidate, error)
	ServedKeys(ctx context.Context, starts []symid.BareID) ([]symid.Key, error)
}

// A Storage has packed files: the blobs of packages, or the files of upstreams.
type Storage interface {
	deliver.Blobs
	// Owners returns the nodes that should have a file, the best first.
	Owners(d catalog.Digest) []catalog.NodeID
	// Materialize returns the path of a local copy, which stays until release is called.
	Materialize(ctx context.Context, d catalog.Digest) (path string, release func(), err error)
}

// Upstreams fetches the files that no package has. Its Storage has the files that a Finder has returned.
type Upstreams interface {
	Storage
	ranking.Rater
	// FinderWithin returns nil if no upstream may be asked for the key.
	FinderWithin(scope catalog.Scope, k symid.Key) upstream.Finder
}

// Members describes the other nodes.
type Members interface {
	Alive(id catalog.NodeID) bool
	PeerAddr(id catalog.NodeID) string
	NameOf(id catalog.NodeID) string
}

// Config holds what a Service needs. All fields are required.
type Config struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Locator    Locator
	Blobs      Storage
	Upstreams  Upstreams
	Members    Members
	Peers      *peerapi.Client
	Store      *blobstore.Store // its directory and its disk space are shared with the cache
	CacheBytes int64
	Child      child.Runner
	Used       func(catalog.PackageID) // called with the package of each file that a request uses
	Logger     *slog.Logger
}

// A Service opens modules for one node.
type Service struct {
	cfg     Config
	quiet   *slog.Logger
	cache   *cache
	metrics metrics

	builds, smallBuild chan struct{}       // one element for each child process
	tinyBuilds         chan struct{}       // one element for each job that uses or waits for the indexer
	indexer            chan *child.Indexer // contains the shared child while no job uses it

	base  context.Context // of all flights; ends with Run
	stop  context.CancelFunc
	tasks sync.WaitGroup

	mu       sync.Mutex // also orders the start of a task and the end of base
	flights  map[flightID]*flight
	failures map[name]failure
}

// New opens the cache of indexes. The caller calls Run.
func New(cfg Config) (*Service, error) {
	c, err := openCache(filepath.Join(cfg.Store.Dir(), "indexes"), cfg.CacheBytes)
	if err != nil {
		return nil, err
	}
	s := &Service{
		cfg: cfg, quiet: quietlog.Omit(cfg.Logger), cache: c, metrics: newMetrics(c),
		builds: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), smallBuild: make(chan struct{}, 1),
		tinyBuilds: make(chan struct{}, maxTinyBuilds), indexer: make(chan *child.Indexer, 1),
		flights: map[flightID]*flight{}, failures: map[name]failure{},
	}
	s.indexer <- cfg.Child.NewIndexer()
	s.base, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Run builds the indexes of large files after their verdict. When ctx ends, it cancels all builds and copies, and waits for them.
func (s *Service) Run(ctx context.Context) error {
	s.prebuild(ctx)
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.tasks.Wait()
	(<-s.indexer).Close()
	s.cache.closeOldest(0)
	return nil
}

// Erase deletes the indexes that were made from a blob that retired selects.
func (s *Service) Erase(retired func(catalog.Digest) bool) {
	s.cache.Erase(func(e *entry) bool { return e.Value.madeFrom(retired) })
}

// Cache returns the cache of indexes, for the store that shares the disk with it.
func (s *Service) Cache() blobstore.Evictable { return s.cache }

// storageOf returns the storage that has a file.
func (s *Service) storageOf(f peerapi.IndexFile) Storage {
	if f.Upstream != nil {
		return s.cfg.Upstreams
	}
	return s.cfg.Blobs
}

// views returns the part of the catalog that a request may read.
func (s *Service) views(ctx context.Context) view.Views {
	return s.cfg.Catalog.Within(access.ScopeOf(ctx))
}
