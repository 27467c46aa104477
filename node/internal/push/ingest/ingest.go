// Package ingest accepts the files of packages: it opens a package, receives its files as uploads or in archives, has other
// members copy them, and commits the package when enough members have every file.
//
// Package internal/store/cab defines the packed form of files, internal/store/blobstore stores them on this node's disk, and replication
// copies them to other members. Package node/internal/push/validation checks their content later.
package ingest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/fault"
	"symkeep/internal/validate"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/push/unfinished"
	"symkeep/raftfsm"
	"symkeep/replication"
)

// Config of an Ingester. All fields are required.
type Config struct {
	Self       catalog.NodeID
	Catalog    *raftfsm.FSM
	Cluster    cluster.Client
	Store      *blobstore.Store
	Replicator *replication.Replicator
	Peers      *peerapi.Client
	Logger     *slog.Logger
	// Refuses returns why this node refuses new files now, for example because its disk is full, or nil.
	Refuses func() error
}

// An Ingester accepts packages from agents. It is safe for concurrent use.
type Ingester struct {
	self     catalog.NodeID
	fsm      *raftfsm.FSM
	cluster  cluster.Client
	store    *blobstore.Store
	repl     *replication.Replicator
	peers    *peerapi.Client
	log      *slog.Logger
	refuses  func() error
	sessions *sessionTable
	senders  senderTable
	proofs   proofTable
	parked   *unfinished.Store
	receipts chan catalog.Receipt

	packing    chan struct{}       // capacity maxPacking
	archives   chan struct{}       // capacity maxArchives
	earlyBytes *semaphore.Weighted // capacity maxEarlyBytes
	batchFiles *semaphore.Weighted // capacity maxBatchFiles
}

// New returns an Ingester. Call Run.
func New(cfg Config) *Ingester {
	g := &Ingester{
		fsm: cfg.Catalog, cluster: cfg.Cluster, store: cfg.Store, repl: cfg.Replicator, peers: cfg.Peers, log: cfg.Logger, refuses: cfg.Refuses,
		self: cfg.Self, sessions: newSessionTable(), receipts: make(chan catalog.Receipt, receiptQueue),
		packing: make(chan struct{}, maxPacking), archives: make(chan struct{}, maxArchives), earlyBytes: semaphore.NewWeighted(maxEarlyBytes),
		batchFiles: semaphore.NewWeighted(maxBatchFiles),
	}
	g.parked = unfinished.New(unfinished.Config{
		Catalog: cfg.Catalog, Disk: cfg.Store, Prefix: "parked-", MaxBytes: catalog.MaxFileBytes, Logger: cfg.Logger, RenewLease: g.RenewLease,
	})
	return g
}

// Run records copies and removes abandoned uploads until ctx ends. Then it removes all incomplete uploads.
func (g *Ingester) Run(ctx context.Context) error {
	var work errgroup.Group
	work.Go(func() error { return g.runSessions(ctx) })
	work.Go(func() error { return g.runReceipts(ctx) })
	work.Go(func() error { return g.parked.Run(ctx) })
	return work.Wait()
}

// OpenPackage opens a package. If a package with the same idempotency key exists, it returns this package.
func (g *Ingester) OpenPackage(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	return g.open(ctx, opening{OpenRequest: r})
}

// An opening is a request to open a package, with what only the node can know.
type opening struct {
	api.OpenRequest
	incoming bool // as in catalog.Package
}

func (g *Ingester) open(ctx context.Context, o opening) (api.OpenResponse, error) {
	r := o.OpenRequest
	if r.IdempotencyKey == "" {
		return api.OpenResponse{}, errmsg.New(catalog.ErrInvalid, remedy.Say("send a random key for each push"), "idempotency key is empty")
	}
	if err := g.refuses(); err != nil {
		return api.OpenResponse{}, err
	}
	policy, err := validate.Require(catalog.PolicyOf(r.Policy), r.Require)
	if err := cmp.Or(err, validate.CheckPolicy(policy)); err != nil {
		return api.OpenResponse{}, err
	}
	labels, tags, err := g.tagsToStore(r)
	if err != nil {
		return api.OpenResponse{}, err
	}
	similar := g.similarProduct(ctx, r.Product) // before the package creates its product
	p, res, err := cluster.Value[catalog.Package](g.cluster.ProposeForAgent(ctx, raftfsm.OpenPackage{
		ID: catalog.NewPackageID(fault.Now()), IdempotencyKey: r.IdempotencyKey,
		Product: r.Product, Version: r.Version, Labels: labels, CommitTags: tags, Comment: r.Comment,
		LeaseMillis: catalog.PackageLease.Milliseconds(), At: fault.Now().UTC(), Policy: policy.Ref(),
		Origin: g.origin(ctx), Sources: g.sourceReport(ctx, r), Incoming: o.incoming,
	}))
	switch {
	case err != nil && !policy.IsZero():
		return api.OpenResponse{}, fmt.Errorf("cannot open a package with a policy that %s: %w", policy, err)
	case err != nil:
		return api.OpenResponse{}, err
	}
	if err := checkReopened(ctx, p, r, policy); err != nil {
		return api.OpenResponse{}, err
	}
	return api.OpenResponse{
		Package: p.ID, State: p.State, ClusterID: g.fsm.ClusterID(), Index: res.Index, Policy: p.Policy, Sources: r.Sources, SimilarProduct: similar,
		Parts: true, Zstd: g.fsm.Raised(),
	}, nil
}

// checkReopened returns an error if the idempotency key of a request belongs to another push.
func checkReopened(ctx context.Context, p catalog.Package, r api.OpenRequest, policy catalog.Policy) error {
	if t := access.CallerOf(ctx).Token; !t.Hash.IsZero() && !t.MayChange(p.Product) {
		return errmsg.New(catalog.ErrConflict, remedy.Say("use a new key for each push"), "idempotency key %q is already in use", r.IdempotencyKey)
	}
	if p.Product != r.Product || p.Version != r.Version {
		return errmsg.New(catalog.ErrConflict, remedy.Say("use a new key for each push"),
			"idempotency key %q was already used for package %s (%q version %q), but this push is for %q version %q", r.IdempotencyKey, p.ID, p.Product, p.Version, r.Product, r.Version)
	}
	if has := catalog.PolicyOf(p.Policy); !has.Equal(policy) {
		return errmsg.New(catalog.ErrConflict, remedy.Say("use a new key for each push"),
			"idempotency key %q was already used for package %s with the policy %q, but this push has the policy %q", r.IdempotencyKey, p.ID, has, policy)
	}
	return nil
}

// origin returns who sent the request, for the row of the package. It returns nil if this is not known.
func (g *Ingester) origin(ctx context.Context) *catalog.Origin {
	o := access.CallerOf(ctx).Origin
	if o == (catalog.Origin{}) {
		return nil
	}
	return &o
}

// sourceReport returns what the package stores about its source files.
func (g *Ingester) sourceReport(ctx context.Context, r api.OpenRequest) catalog.SourceReport {
	report, token := r.SourceReport, access.CallerOf(ctx).Token
	report.PushOnly = report.Unchanged && !token.Hash.IsZero() && !token.MayDestroy(r.Product)
	return report
}

// AddFiles adds files to an open package, and returns the digests of the blobs that the client has to upload.
func (g *Ingester) AddFiles(ctx context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error) {
	if len(r.Files) > api.MaxFilesPerRequest {
		return api.AddFilesResponse{}, errmsg.Errorf(catalog.ErrInvalid, "package %s: too many files in one request: %d, the limit is %d", id, len(r.Files), api.MaxFilesPerRequest)
	}
	if err := g.refuses(); err != nil {
		return api.AddFilesResponse{}, err
	}
	began := time.Now()
	out := api.AddFilesResponse{Lacking: []catalog.Digest{}}
	cmd := raftfsm.AddFiles{Package: id, First: r.First, LimitedTo: cluster.LimitOf(ctx)}
	size := 0
	flush := func() error {
		if len(cmd.Files) == 0 {
			return nil
		}
		cmd.NoBinary = !slices.ContainsFunc(cmd.Files, mayBeBinary)
		v, _, err := cluster.Value[raftfsm.AddFilesValue](g.cluster.ProposeForAgent(ctx, cmd))
		if err != nil {
			return err
		}
		out.Lacking = append(out.Lacking, v.Lacking...)
		cmd.First += len(cmd.Files)
		cmd.Files, size = nil, 0
		return nil
	}
	var digests []catalog.Digest
	for _, f := range r.Files {
		digests = append(digests, f.SHA256)
		if size += len(f.Path) + len(f.Source) + 160; size > raftfsm.MaxCommandBytes/2 { // JSON may escape a path
			if err := flush(); err != nil {
				return out, err
			}
		}
		cmd.Files = append(cmd.Files, raftfsm.FileEntry(f))
	}
	if err := flush(); err != nil {
		return out, err
	}
	out.Contended = g.contendedBlobs(ctx, id, out.Lacking)
	unproven, err := g.needingProof(id, cmd.LimitedTo, digests)
	out.Lacking = appendMissing(out.Lacking, unproven)
	out.TookMS = time.Since(began).Milliseconds()
	return out, err
}

// RenewLease extends the time after which an open package expires.
func (g *Ingester) RenewLease(ctx context.Context, id catalog.PackageID) error {
	_, err := g.cluster.ProposeForAgent(ctx, raftfsm.RenewLease{Package: id, LeaseMillis: catalog.PackageLease.Milliseconds()})
	return err
}

// openPackage returns a package if it still accepts files.
func (g *Ingester) openPackage(ctx context.Context, id catalog.PackageID) (catalog.Package, error) {
	p, err := cluster.FindRow(ctx, g.cluster, func() (catalog.Package, error) { return g.fsm.Package(id) })
	if err == nil && p.State != catalog.StateOpen {
		err = errmsg.Errorf(catalog.ErrConflict, "package %s is %s and no longer accepts files", p.ID, p.State)
	}
	return p, err
}

// copiesNeeded returns how many members must hold a blob before its package can be committed.
func (g *Ingester) copiesNeeded() int {
	return catalog.WriteQuorum(g.fsm.Settings().Replicas, len(g.fsm.Members()))
}
