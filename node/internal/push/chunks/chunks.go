// Package chunks stores the chunks in which sentry-cli sends files, until the files are a committed package.
//
// A chunk stays on the node that has received it, and has no other copy. The node that assembles the files fetches the chunks from
// there. If a node with chunks restarts, the client has to send them again.
//
// An upload of debug files has an open package, and each node learns which chunks this package needs. Package
// node/internal/push/unfinished removes the chunks that no open package needs. The chunks of an upload without a package expire.
package chunks

import (
	"context"
	"crypto/sha256"
	"io"
	"log/slog"
	"os"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/blobstore"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/push/unfinished"
	"symkeep/raftfsm"
)

const (
	askTimeout   = 10 * time.Second // for a member to say which chunks it has
	fetchTimeout = 2 * time.Minute  // for one chunk of another member
)

// Config of a Service. All fields are required.
type Config struct {
	Self    catalog.NodeID
	Catalog *raftfsm.FSM
	Store   *blobstore.Store
	Members *members.Directory
	Peers   *peerapi.Client
	Logger  *slog.Logger
	// Refuses returns why this node refuses new files now, or nil.
	Refuses func() error
	// RenewLease extends the time after which an open package expires.
	RenewLease func(context.Context, catalog.PackageID) error
}

// A Service stores the chunks of one node and finds those of the others. It is safe for concurrent use.
type Service struct {
	cfg   Config
	store *unfinished.Store
}

// New returns a Service. Call Run.
func New(cfg Config) *Service {
	return &Service{cfg, unfinished.New(unfinished.Config{
		Catalog: cfg.Catalog, Disk: cfg.Store, Prefix: "chunk-", MaxBytes: upload.MaxChunkedBytes, Logger: cfg.Logger, RenewLease: cfg.RenewLease,
	})}
}

// Run removes chunks that are no longer needed, and renews the leases of running uploads, until ctx ends. Then it removes all chunks.
func (s *Service) Run(ctx context.Context) error { return s.store.Run(ctx) }

// PutChunk stores a chunk for the caller in ctx. r has to fail if it has more than upload.ChunkSize bytes, or not those of sum.
func (s *Service) PutChunk(ctx context.Context, sum upload.SHA1, r io.Reader) error {
	if err := s.cfg.Refuses(); err != nil {
		return err
	}
	return s.store.Put(nameOf(ctx, sum), r)
}

// nameOf returns the name of a chunk of the caller in ctx. Each token has its own chunks, so that it can neither read the bytes of
// another token, nor replace them with others of the same SHA-1.
func nameOf(ctx context.Context, sum upload.SHA1) catalog.Digest {
	token := access.CallerOf(ctx).Token.Hash
	return sha256.Sum256(append(token[:], sum[:]...))
}

// FindChunks tells all living members that a package needs chunks of the caller in ctx, and returns those that have arrived. The
// chunks of a member that does not answer count as missing.
func (s *Service) FindChunks(ctx context.Context, id catalog.PackageID, sums []upload.SHA1) (upload.Chunks, error) {
	r := peerapi.ChunksRequest{Package: id}
	for _, sum := range sums {
		r.Chunks = append(r.Chunks, nameOf(ctx, sum))
	}
	own, err := s.ExpectChunks(ctx, r)
	if err != nil {
		return nil, err
	}
	found := located{s, map[upload.SHA1]catalog.NodeID{}}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ask := func(ctx context.Context, m catalog.Member) ([]bool, error) {
		if !s.cfg.Members.Works(m.ID) {
			return nil, nil
		}
		return s.cfg.Peers.ExpectChunks(ctx, s.cfg.Members.AddrOf(m), r)
	}
	for a := range members.Ask(ctx, s.cfg.Members.Others(), ask) {
		if a.Err != nil {
			s.cfg.Logger.Warn("cannot list chunks on peer", "package", string(id), "peer", a.Member.Name, "err", a.Err)
		}
		found.add(a.Member.ID, sums, a.Value)
	}
	found.add(s.cfg.Self, sums, own.Have)
	return found, nil
}

// ExpectChunks records that a package needs chunks, and reports which of them this node has.
func (s *Service) ExpectChunks(_ context.Context, r peerapi.ChunksRequest) (peerapi.ChunksResponse, error) {
	if r.Package == "" {
		return peerapi.ChunksResponse{Have: s.store.Renew(r.Chunks...)}, nil
	}
	have, err := s.store.Expect(r.Package, r.Chunks...)
	return peerapi.ChunksResponse{Have: have}, err
}

// OpenChunk opens a chunk of this node for another member. The error wraps catalog.ErrNotFound if there is none.
func (s *Service) OpenChunk(name catalog.Digest) (file *os.File, size int64, err error) {
	return s.store.Open(name)
}

// located implements upload.Chunks.
type located struct {
	*Service
	holders map[upload.SHA1]catalog.NodeID
}

func (l located) add(holder catalog.NodeID, sums []upload.SHA1, have []bool) {
	for i := range have {
		if have[i] {
			l.holders[sums[i]] = holder
		}
	}
}

// Has implements upload.Chunks.
func (l located) Has(sum upload.SHA1) bool { return l.holders[sum] != "" }

// Open implements upload.Chunks.
func (l located) Open(ctx context.Context, sum upload.SHA1) (r io.ReadCloser, err error) {
	holder, name := l.holders[sum], nameOf(ctx, sum)
	if holder == l.cfg.Self {
		r, _, err = l.store.Open(name)
	} else {
		r, err = l.fetch(ctx, holder, name)
	}
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "chunk %s on node %s: %v", sum, l.cfg.Members.NameOf(holder), err)
	}
	return r, nil
}

func (s *Service) fetch(ctx context.Context, holder catalog.NodeID, name catalog.Digest) (io.ReadCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	body, err := s.cfg.Peers.Chunk(ctx, s.cfg.Members.PeerAddr(holder), name)
	if err != nil {
		cancel()
		return nil, err
	}
	return timedBody{body, cancel}, nil
}

// A timedBody ends its context when it is closed.
type timedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (b timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
