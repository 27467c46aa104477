// Package replication moves packed blobs between nodes: it decides where they
// belong, brings them there, proves that they are there, and takes away what the
// cluster has retired. It knows blobs, not products.
//
// Blobs move by pulling. Whoever wants another node to hold a blob asks it to pull,
// and the answer comes after that copy is verified and durable. Only the small blobs
// of an uploaded batch are first sent to their owners, see ReplicateAll.
// The committed catalog says what should be where; a durable queue in local.db,
// fed by its changes and by full passes, makes it so on this node. A node only
// ever changes its own copies.
//
// A copy is removed after this node has applied everything the leader had
// committed when it took the digest's lock: any package that was promised the
// blob before is seen then, and any that is promised it later finds it gone.
//
// All methods are safe for concurrent use.
package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/bucket/download"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/fault"
)

// A Catalog is what replication reads of the committed state, as this node has
// applied it. A *raftfsm.FSM is one.
type Catalog interface {
	Members() []catalog.Member
	Settings() catalog.Settings
	// Layout says where copies belong.
	Layout() catalog.Layout
	// KeptLayouts returns the former layouts that members still move away from, the
	// newest first.
	KeptLayouts() []catalog.Layout
	// FrozenFor returns for how many more milliseconds nothing may be retired: the
	// catalog may know less than there is, as after it was restored.
	FrozenFor() int64
	// ClusterTime is the clock of the cluster, which no wall clock moves.
	ClusterTime() catalog.ClusterTime
	// Blob returns a row; the error wraps catalog.ErrNotFound if there is none.
	Blob(d catalog.Digest) (catalog.Blob, error)
	// Blobs returns up to limit rows in digest order, those after the given digest,
	// retired ones included; the zero digest starts at the beginning.
	Blobs(after catalog.Digest, limit int) ([]catalog.Blob, error)
	// Needed reports whether a package that is not deleted lists a blob.
	Needed(d catalog.Digest) (bool, error)
}

// A Proposer puts facts about copies into the committed state.
type Proposer interface {
	// PutReceipts records holders. It fails if the proposal does; a receipt that is
	// refused is not an error.
	PutReceipts(ctx context.Context, receipts []catalog.Receipt) error
	// DropHolders records that a node has no copies of the digests.
	DropHolders(ctx context.Context, node catalog.NodeID, digests []catalog.Digest) error
}

// Peers sends requests to other members, at the addresses of Config.PeerAddr. An *peerapi.Client does.
type Peers interface {
	// Have asks which of at most 4096 blobs a node holds; entries are nil where it
	// has no copy.
	Have(ctx context.Context, addr string, digests []catalog.Digest) ([]*catalog.Packed, error)
	// Blob streams n packed bytes from offset on, all that follow if n is negative.
	// total is the packed size of the node's copy. The caller closes the body.
	Blob(ctx context.Context, addr string, d catalog.Digest, offset, n int64) (body io.ReadCloser, total int64, err error)
	// Fetch makes a node pull a blob, see Accept, which is the other end. The
	// error wraps catalog.ErrConflict if the node keeps other packed bytes.
	Fetch(ctx context.Context, addr string, d catalog.Digest, r peerapi.FetchRequest) error
	// StoreBatch sends packed files to a node, see Replicator.StoreBatch.
	StoreBatch(ctx context.Context, addr string, body []byte) ([]*catalog.Packed, error)
}

// An Order tells a node to pull a blob and to store it.
type Order struct {
	Digest catalog.Digest
	peerapi.FetchRequest
}

// Config of a Replicator.
type Config struct {
	Self     catalog.NodeID
	Store    *blobstore.Store
	Catalog  Catalog
	Proposer Proposer
	Peers    Peers
	PeerAddr func(catalog.NodeID) string
	// ConfirmApplied returns once this node has applied everything that the leader had
	// committed when the call began.
	ConfirmApplied func(context.Context) error

	// Alive reports whether a member is running; nil means all are.
	Alive func(catalog.NodeID) bool
	// Works reports whether a member is running and responds to requests; nil means Alive. Other members are asked last, and a push
	// doesn't wait for them. It has no effect on where replicas belong.
	Works func(catalog.NodeID) bool
	// Down returns the members that have been away for so long that their copies
	// are made anew elsewhere; nil means none. It is ignored when it names more than
	// a third of the members: that is rather a partition.
	Down func() []catalog.NodeID
	// Synced is called, until it returns nil once, when a full pass has found this
	// node to hold all it should. It may be nil.
	Synced func(context.Context) error
	// LayoutSynced is called, until it returns nil, when a full pass at a layout
	// version above 0 has found this node to hold all that the layout gives it. It may
	// be nil.
	LayoutSynced func(ctx context.Context, version uint64) error
	// Damaged is told of every copy of this node that turned out damaged and was set
	// aside, and why. It must not block. It may be nil.
	Damaged func(d catalog.Digest, reason string)
	// ReportBadReplica tells the member at addr that repair found its replica missing or corrupt. It may be nil.
	ReportBadReplica func(ctx context.Context, addr string, d catalog.Digest) error

	// Bucket is the access to the bucket of the cluster. It may be nil if the cluster never has one.
	Bucket *repo.Link
	// Relay asks other members to use the bucket for this node. If it is nil, this node relies on its own access.
	Relay *peerapi.Client

	Workers  int           // blobs brought in at the same time, and others worked on; 0 means 32
	ScrubAge time.Duration // every copy is verified again at this age; 0 means 30 days
	Window   int64         // bytes asked of a peer at a time while pulling; 0 means 64 MiB
	Stall    time.Duration // patience with a transfer that stands still; 0 means 20 s

	Now    func() time.Time // wall clock, for what is stored; nil means fault.Now
	Logger *slog.Logger     // may be nil
}

// Small blobs wait for syncs, so many are brought in at a time; large ones for the
// disk itself, and each has space reserved for it, so few are.
const (
	maxLarge  = 4
	largeFrom = 16 << 20 // packed bytes
)

// A Replicator is one node's part in replication.
type Replicator struct {
	pace   pace // of repair
	memory *memory
	lost   lostCount
	cfg    Config
	store  *blobstore.Store
	log    *slog.Logger
	queue  *queue

	started    time.Time
	reconciled atomic.Bool // the local index agrees with the files

	present  latest        // placement
	formerly latest        // that of the layout before
	pulls    chan struct{} // bounds the transfers in flight
	large    chan struct{} // bounds those of large blobs that mend placement
	wake     chan struct{} // the resync loop has something to do
	rescan   chan struct{} // the pass loop has something to do
	scrubNow chan struct{} // a round of the scrub is asked for
	idle     chan struct{} // the queue has run empty
	budget   budget        // of repair
	pulled   atomic.Int64  // bytes, to mend placement
	damaged  atomic.Int64  // copies set aside

	fetches, largeFetches chan struct{} // as pulls and large, for the bucket
	largeUploads          chan struct{}
	opening               chan struct{} // see maxOpening
	peerFetches           chan struct{} // bounds the fetches for peers, so that readers still get one
	shared                *download.Objects
	oldestWaiting         atomic.Int64 // see OldestWaiting

	mu       sync.Mutex // guards what follows
	fresh    map[catalog.Digest]bool
	overflow bool // fresh was full
	hurry    bool // Hurry was called
	flights  map[flightKey]*flight
	suspects map[catalog.Digest]bool
	doubts   map[doubt]time.Time
	silent   map[catalog.NodeID]time.Time // when a member last gave nothing
	unread   map[catalog.Digest]bool      // of the suspects, those whose copy the disk did not give back
	failing  map[catalog.Digest]string
	pass     passResult
	round    round
	synced   bool
	syncedAt uint64 // newest layout version of which this node was found to hold all
	running  int    // blobs being worked on
}

// New returns a Replicator. Run it.
func New(cfg Config) (*Replicator, error) {
	if cfg.Self == "" || cfg.Store == nil || cfg.Catalog == nil || cfg.Proposer == nil || cfg.Peers == nil || cfg.PeerAddr == nil || cfg.ConfirmApplied == nil {
		return nil, errors.New("replication: Self, Store, Catalog, Proposer, Peers, PeerAddr and ConfirmApplied are required")
	}
	setDefault(&cfg.Workers, 32)
	setDefault(&cfg.ScrubAge, 30*24*time.Hour)
	setDefault(&cfg.Window, 64<<20)
	setDefault(&cfg.Stall, 20*time.Second)
	if cfg.Alive == nil {
		cfg.Alive = func(catalog.NodeID) bool { return true }
	}
	if cfg.Works == nil {
		cfg.Works = cfg.Alive
	}
	if cfg.Down == nil {
		cfg.Down = func() []catalog.NodeID { return nil }
	}
	if cfg.Damaged == nil {
		cfg.Damaged = func(catalog.Digest, string) {}
	}
	if cfg.Now == nil {
		cfg.Now = fault.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	q, err := openQueue(cfg.Store.DB())
	if err != nil {
		return nil, fmt.Errorf("replication: queue: %w", err)
	}
	o, err := openScrub(cfg.Store.DB())
	if err != nil {
		return nil, fmt.Errorf("replication: scrub: %w", err)
	}
	r := &Replicator{
		memory: newMemory(memorySize), cfg: cfg, store: cfg.Store, log: cfg.Logger, queue: q, started: cfg.Now(),
		pulls: make(chan struct{}, 2*cfg.Workers), large: make(chan struct{}, maxLarge),
		fetches: make(chan struct{}, 2*bucketWorkers), largeFetches: make(chan struct{}, maxLarge), opening: make(chan struct{}, maxOpening),
		peerFetches: make(chan struct{}, bucketWorkers/2), largeUploads: make(chan struct{}, bucketWorkers),
		shared: download.NewObjects(cfg.Store),
		wake:   make(chan struct{}, 1), rescan: make(chan struct{}, 1), scrubNow: make(chan struct{}, 1), round: o,
		idle: make(chan struct{}, 1), fresh: make(map[catalog.Digest]bool), flights: make(map[flightKey]*flight),
		suspects: make(map[catalog.Digest]bool), doubts: make(map[doubt]time.Time), silent: make(map[catalog.NodeID]time.Time), unread: make(map[catalog.Digest]bool), failing: make(map[catalog.Digest]string),
	}
	r.YieldToClients(false)
	return r, nil
}

func setDefault[T int | int64 | time.Duration](v *T, to T) {
	if *v == 0 {
		*v = to
	}
}

// Run brings this node to what the catalog asks of it and keeps it there, until
// ctx ends. The other methods work without it, but nothing catches up.
func (r *Replicator) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.resyncLoop(ctx) })
	g.Go(func() error { return r.passLoop(ctx) })
	g.Go(func() error { return r.scrubLoop(ctx) })
	if r.cfg.Bucket != nil {
		g.Go(func() error { return r.bucketLoop(ctx) })
	}
	return g.Wait()
}

// Notify says that the catalog's row of a blob has changed. It never blocks.
func (r *Replicator) Notify(d catalog.Digest) {
	r.mu.Lock()
	if len(r.fresh) < maxFresh {
		r.fresh[d] = true
	} else {
		r.overflow = true
	}
	r.mu.Unlock()
	signal(r.wake)
}

// Rescan asks for a full pass soon: members or settings have changed, or changes
// were lost. It never blocks.
func (r *Replicator) Rescan() { signal(r.rescan) }

// Hurry makes blobs that wait for another try due now: a member came back. It never
// blocks.
func (r *Replicator) Hurry() {
	r.mu.Lock()
	r.hurry = true
	r.mu.Unlock()
	signal(r.wake)
}

// Suspect says that a copy Open gave did not decode. This node's own copy is not
// used again until it has been verified, and is replaced if it is damaged. It
// never blocks.
func (r *Replicator) Suspect(d catalog.Digest, err error) {
	r.memory.forget(d)
	r.shared.Forget(d)
	if !r.store.Has(d) {
		return
	}
	r.log.Warn("could not decompress blob, verifying the replica", "blob", d, "err", err)
	r.mu.Lock()
	r.suspects[d] = true
	r.mu.Unlock()
	r.Notify(d)
}

// Erase removes the blobs that retired selects from the memory, the downloads and the quarantine. The caller must have confirmed that its catalog
// is up to date. While the catalog is frozen, the quarantine loses only purged blobs, because a newer catalog may need the others.
func (r *Replicator) Erase(retired func(catalog.Digest) bool) error {
	r.memory.erase(retired)
	r.shared.Erase(retired)
	if r.frozen() {
		return r.store.EraseQuarantine(r.isPurged)
	}
	return r.store.EraseQuarantine(retired)
}

func (r *Replicator) isPurged(d catalog.Digest) bool {
	row, err := r.cfg.Catalog.Blob(d)
	return err == nil && row.Purged
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
