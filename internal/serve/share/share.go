package share

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A Catalog says what the tree should hold. Its methods read the replicated state
// and may be called at any time.
type Catalog interface {
	// StoreKeys returns at most limit keys of kind symid.KindPE and KindPDB that
	// follow after in a fixed order, whatever answers them; "" starts.
	StoreKeys(ctx context.Context, after symid.IndexKey, limit int) ([]symid.Key, error)
	// Candidates returns files of good packages that have key, the one that answers it
	// first. Of many packages with the same file it may leave out some.
	Candidates(ctx context.Context, key symid.Key) ([]catalog.Candidate, error)
	// Files returns at most limit files of a package, numbered from first on, by
	// number; none at the end.
	Files(ctx context.Context, id catalog.PackageID, first, limit int) ([]catalog.File, error)
	// Package returns a package, whatever became of it, or an error that wraps
	// catalog.ErrNotFound.
	Package(ctx context.Context, id catalog.PackageID) (catalog.Package, error)
	// Packages returns at most limit packages with ids below before, and the before of
	// the next page; "" starts and ends.
	Packages(ctx context.Context, before catalog.PackageID, limit int) ([]catalog.Package, catalog.PackageID, error)
	// Applied returns a log index up to which the other methods show all changes.
	Applied() uint64
}

// Blobs is the node's store of packed files.
type Blobs interface {
	// Path returns where the blob is if the node has it, on the file system of
	// the data directory.
	Path(d catalog.Digest) string
	// Fetch gets a blob the node lacks from a peer; it may block for long.
	Fetch(ctx context.Context, d catalog.Digest) error
}

// Config of a Share.
type Config struct {
	Dir     string // the tree; made if missing, else empty or ours
	DataDir string // the node's data directory
	// Unpacked makes it a tree of files that are not compressed, of at most so many bytes; 0: it is one of
	// cabinets. Such a tree may be on another file system than the data directory.
	Unpacked int64
	Cluster  catalog.ClusterID // the tree belongs to

	Rescan   time.Duration // between full passes; default 24 h
	Retry    time.Duration // until the full pass after one with failures, doubled each time; default 1 min
	RetryMax time.Duration // bound of that; default 1 h
	Relief   time.Duration // between looks at the disk of unpacked files; default 1 min
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{Rescan: 24 * time.Hour, Retry: time.Minute, RetryMax: time.Hour, Relief: time.Minute}
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	var errs []error
	if c.Dir == "" || c.DataDir == "" || c.Cluster == "" {
		errs = append(errs, fmt.Errorf("share: directory %q, data directory %q, cluster %q: all three are required", c.Dir, c.DataDir, c.Cluster))
	}
	if c.Unpacked < 0 {
		errs = append(errs, fmt.Errorf("share: the size limit for uncompressed files (%d) must not be negative", c.Unpacked))
	}
	if c.Rescan <= 0 || c.Retry <= 0 || c.RetryMax < c.Retry || c.Relief <= 0 {
		errs = append(errs, fmt.Errorf("share: rescan %v, retry %v to %v, relief %v: expected positive durations, with the minimum retry delay first", c.Rescan, c.Retry, c.RetryMax, c.Relief))
	}
	return errors.Join(errs...)
}

// Stats count what a Share did.
type Stats struct {
	// Since the start.
	Linked, Copied, Removed, Failed int64
	Records                         int64 // files of 000Admin and refs.ptr that were changed
	Passes                          int64 // full passes

	// In the last full pass.
	Present int64          // files that are as they should be
	Foreign int64          // entries that are not ours and were left alone
	Skipped map[string]int // keys without a file, by reason
}

// Deps are what a Share works with.
type Deps struct {
	Catalog Catalog
	Blobs   Blobs
	Now     func() time.Time // wall clock, for pingme.txt
	Log     *slog.Logger
	// Excess returns how many bytes have to go from the disk of the tree before there is room for what can
	// be made again, 0 or less if there is some. nil: nothing has to.
	Excess func() int64
	// Incomplete is called after each update with a text that names the missing files, or with "". It may be nil.
	Incomplete func(text string)
}

func (d Deps) excess() int64 {
	if d.Excess == nil {
		return math.MinInt64 / 2
	}
	return d.Excess()
}

// maxChanged bounds the packages that wait for a look; with more, everything is
// looked at.
const maxChanged = 4096

// maxBatch is how many changed packages share one update of the lists of transactions.
const maxBatch = 64

// A Share is one node's share tree.
type Share struct {
	cfg     Config
	deps    Deps
	tree    *tree
	budget  budget        // of Run alone
	numbers numbers       // of Run alone
	gaps    gaps          // of Run alone
	wake    chan struct{} // holds a token when changed or all has news

	mu      sync.Mutex
	changed []catalog.PackageID // in the order of the changes
	all     bool                // a full pass is due
	stats   Stats
}

// Open takes the directory: it is made, or is empty, or carries the marker of the
// cluster. It is an error if files of the data directory cannot be hard-linked
// there, or if another process uses it.
func Open(cfg Config, d Deps) (*Share, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	f := packed
	if cfg.Unpacked > 0 {
		f = unpacked
	}
	t, err := openTree(cfg.Dir, cfg.Cluster, f)
	if err != nil {
		return nil, fmt.Errorf("share directory %s: %w", cfg.Dir, err)
	}
	if f == packed {
		if err := t.probe(cfg.DataDir); err != nil {
			t.close()
			return nil, fmt.Errorf("share directory %s: %w", cfg.Dir, err)
		}
	}
	return &Share{
		cfg: cfg, deps: d, tree: t, budget: budget{most: cfg.Unpacked},
		wake: make(chan struct{}, 1),
	}, nil
}

// Close lets go of the directory. Call it after Run.
func (s *Share) Close() { s.tree.close() }

// Changed says that a package became good, was deleted, restored or purged. It never
// blocks. Call it in the order of the changes, once the change can be read from the
// Catalog.
func (s *Share) Changed(id catalog.PackageID) {
	s.mu.Lock()
	if len(s.changed) < maxChanged {
		s.changed = append(s.changed, id)
	} else {
		s.all = true
		s.changed = nil
	}
	s.mu.Unlock()
	s.nudge()
}

// Resync says that anything may have changed, as after a restored snapshot.
func (s *Share) Resync() {
	s.mu.Lock()
	s.all = true
	s.mu.Unlock()
	s.nudge()
}

func (s *Share) nudge() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Stats returns a copy of the counts.
func (s *Share) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.Skipped = maps.Clone(st.Skipped)
	return st
}

// Run keeps the tree until ctx ends and then returns nil. It starts with a full
// pass. Files that cannot be made are tried again; nothing ends Run early.
func (s *Share) Run(ctx context.Context) error {
	retry, retrying := s.cfg.Retry, false
	timer := time.NewTimer(0)
	defer timer.Stop()
	relief := time.NewTicker(s.cfg.Relief)
	defer relief.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-relief.C:
			s.relieve()
			continue
		case <-timer.C:
			s.Resync()
		case <-s.wake:
		}
		full, failures := s.work(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case failures > 0 && (full || !retrying): // later failures do not put a retry off
			timer.Reset(retry)
			retry, retrying = min(2*retry, s.cfg.RetryMax), true
		case full:
			timer.Reset(s.cfg.Rescan)
			retry, retrying = s.cfg.Retry, false
		}
	}
}

// work does whatever is due. It reports whether that was everything.
func (s *Share) work(ctx context.Context) (full bool, failures int) {
	s.mu.Lock()
	full, s.all = s.all, false
	s.mu.Unlock()
	p := &pass{s: s}
	if full {
		p.everything(ctx)
	}
	p.drain(ctx)
	p.close()
	s.updateAndReportGaps(ctx)
	if p.failures > 0 && ctx.Err() == nil {
		s.deps.Log.Warn("file share is incomplete, will retry", "failures", p.failures, "err", p.first)
	}
	return full, p.failures
}

// next takes the packages that have waited longest for a look. due reports whether everything has to be looked at, too.
func (s *Share) next() (batch []catalog.PackageID, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := min(len(s.changed), maxBatch)
	batch, s.changed = s.changed[:n:n], s.changed[n:]
	return batch, s.all
}
