package share

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/internal/sys/sleep"
)

// A Catalog says what the share should hold. Its methods are those of raftfsm.FSM, without a scope.
type Catalog interface {
	Find(keys []symid.Key) (c catalog.Candidate, found bool, err error)
	Lookup(key symid.IndexKey) ([]catalog.Candidate, error)
	LookupAll(key symid.IndexKey, limit int) ([]catalog.Candidate, error)
	LookupPreferGood(key symid.IndexKey, limit int) ([]catalog.Candidate, error)
	Keys(kinds []symid.Kind, after symid.IndexKey, limit int) ([]symid.IndexKey, error)
	SharedKeys(kind symid.Kind, idPrefix string, after symid.IndexKey, limit int) ([]symid.IndexKey, error)
	KeysOfBlob(d catalog.Digest) ([]symid.Key, error)
	Blob(d catalog.Digest) (catalog.Blob, error)
	Files(id catalog.PackageID, after, limit int) ([]catalog.File, error)
	Package(id catalog.PackageID) (catalog.Package, error)
	// AllPackages is FSM.Packages without a filter.
	AllPackages(before catalog.PackageID, limit int) (page []catalog.Package, next catalog.PackageID, err error)
	AppliedIndex() uint64
}

// Blobs gives access to the contents of files.
type Blobs interface {
	// Path returns where the node stores its replica of a blob, if it has one.
	Path(d catalog.Digest) string
	// Download copies a blob to a file in the data directory, which exists until release is called. It may block for long, and calls
	// progress while bytes arrive.
	Download(ctx context.Context, d catalog.Digest, progress func()) (path string, release func(), err error)
	// NeedsBucket reports whether no running node has a replica, so that Download would wait for the bucket.
	NeedsBucket(b catalog.Blob) bool
	// Suspect reports that the node's replica could not be decoded.
	Suspect(d catalog.Digest, err error)
}

// Config of a Share. All durations must be positive.
type Config struct {
	Dir     string // the share's directory
	DataDir string // the node's data directory
	// Unpacked is the size limit in bytes for a share of uncompressed files, which may be on any file system. 0 selects CAB files.
	Unpacked int64

	Check  time.Duration // between checks of the directory and the disk; default 1 s
	Retry  time.Duration // until a failed file is tried again; default 5 s
	Repeat time.Duration // minimum pause before a pass that follows an error; default 15 s
	Rescan time.Duration // between regular passes, and between verifications; default 24 h
	Stall  time.Duration // without progress until that is a problem; default 5 min
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{Check: time.Second, Retry: 5 * time.Second, Repeat: 15 * time.Second, Rescan: 24 * time.Hour, Stall: 5 * time.Minute}
}

func (c Config) form() form {
	if c.Unpacked > 0 {
		return unpacked
	}
	return packed
}

// Deps are what a Share works with.
type Deps struct {
	Catalog Catalog
	Blobs   Blobs
	Now     func() time.Time
	Log     *slog.Logger
	// Current returns nil if the catalog has everything that was committed before the call.
	Current func(context.Context) error
	// Room returns how many bytes the share's file system can take before it reaches the no-rebalance level. Above that, it is negative.
	Room func() int64
}

// maxChanged bounds the changes that wait. A pass replaces any more.
const maxChanged = 4096

// A Share is one share directory of a node. Its methods are safe for concurrent use.
type Share struct {
	cfg  Config
	deps Deps
	wake chan struct{} // holds a value when there is news for Run

	mu     sync.Mutex
	news   news
	report report
}

// news are the changes that Run has not taken yet.
type news struct {
	packages []catalog.PackageID // in the order of the changes
	damaged  []catalog.Digest
	resync   bool // anything may have changed
}

func (n news) count() int { return len(n.packages) + len(n.damaged) }

// New returns a Share. Nothing is read or written before Run.
func New(cfg Config, d Deps) *Share {
	return &Share{cfg: cfg, deps: d, wake: make(chan struct{}, 1), report: report{comparing: true}}
}

// Changed says that a package became good, or was deleted, undeleted or purged. It never blocks. Call it in the order of the changes,
// once the change can be read from the Catalog.
func (s *Share) Changed(id catalog.PackageID) {
	s.tell(func(n *news) { n.packages = append(n.packages, id) })
}

// Damaged says that the node's replica of a blob was corrupt. The share may have hard links to it.
func (s *Share) Damaged(d catalog.Digest) {
	s.tell(func(n *news) { n.damaged = append(n.damaged, d) })
}

// Resync says that anything may have changed, as after a restored snapshot.
func (s *Share) Resync() {
	s.tell(func(n *news) { n.resync = true })
}

func (s *Share) tell(add func(*news)) {
	s.mu.Lock()
	add(&s.news)
	if len(s.news.packages) > maxChanged {
		s.news.packages, s.news.resync = nil, true
	}
	s.mu.Unlock()
	s.nudge()
}

func (s *Share) nudge() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// take returns the news, and counts them as backlog until the next report. If a resync is due, it returns only that: changes may have
// been lost, so new transactions cannot be numbered before the pass.
func (s *Share) take() (n news) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.news.resync {
		s.news.resync, s.report.comparing = false, true
		return news{resync: true}
	}
	n, s.news = s.news, news{}
	s.report.backlog += n.count()
	return n
}

// Run keeps the directory up to date until ctx ends. While the directory is unusable, Status says why, and Run keeps trying to open it.
func (s *Share) Run(ctx context.Context, cluster catalog.ClusterID) {
	s.publish(report{comparing: true, progressAt: s.deps.Now()})
	for reopened := false; ; reopened = true {
		t, err := openTree(s.cfg, cluster)
		if err != nil {
			s.publish(report{comparing: true, problem: "cannot be used: " + errmsg.Line(err), progressAt: s.deps.Now()})
		} else {
			s.use(ctx, t, reopened)
		}
		// The pause also lets someone who empties or replaces the directory finish.
		if !sleep.For(ctx, s.cfg.Check) {
			return
		}
	}
}

// use updates a tree until ctx ends, or the tree is no longer the configured directory. It closes the tree.
func (s *Share) use(ctx context.Context, t *tree, reopened bool) {
	defer t.close()
	s.publish(report{comparing: true, progressAt: s.deps.Now()})
	for s.deps.Current(ctx) != nil { // otherwise the share would lose the files of packages that the catalog does not have yet
		if !sleep.For(ctx, s.cfg.Check) {
			return
		}
	}
	session := newSession(s, t)
	session.passes.repeat = reopened // files may still be disappearing during the first pass
	if err := session.run(ctx); ctx.Err() == nil {
		s.publish(report{comparing: true, progressAt: s.deps.Now()})
		s.deps.Log.Warn("file share directory has changed, opening it again", "dir", s.cfg.Dir, "err", err)
	}
}
