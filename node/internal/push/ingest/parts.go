package ingest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

// One node collects all parts of a blob. A load balancer may send each part to another node, which forwards it.
const (
	// A forwarded part may take forwardTimeout, and the time to copy the whole blob at copyRate bytes per second.
	forwardTimeout = 30 * time.Second
	copyRate       = 8 << 20
)

// AddPart adds a part to its upload, on the node that the part names. If that completes the blob, AddPart verifies it, syncs it
// to the disk, and returns when enough other members have copied it. The caller must not change body afterwards.
func (g *Ingester) AddPart(ctx context.Context, p upload.Part, body []byte) (upload.Progress, error) {
	f, err := g.fileOfPart(ctx, p)
	if err != nil {
		return upload.Progress{}, err
	}
	if p.Node != "" && p.Node != g.self {
		return g.forwardPart(ctx, p, f, body)
	}
	p.Prover = g.proverOf(p.Package, p.Digest)
	key := partKey(p, f)
	progress, err := g.storePart(ctx, p, f, body)
	switch {
	case err != nil:
		g.senders.release(key, p.Package)
	case progress.Stored:
		g.senders.finish(key)
	default:
		_, progress.OtherSender = g.senders.other(key, p.Package)
	}
	return progress, err
}

// storePart is AddPart on the collecting node.
func (g *Ingester) storePart(ctx context.Context, p upload.Part, f catalog.File, body []byte) (upload.Progress, error) {
	key := partKey(p, f)
	if _, ok := g.receiptFor(key); ok { // another push was faster, so nobody will complete the session
		if s := g.sessions.find(key); s != nil {
			g.abandonSession(ctx, s)
		}
		return g.storedProgress(f), nil
	}
	offset, err := g.collectPart(ctx, p, f, body)
	if err != nil {
		g.logDiskError(p.Package, err)
		return upload.Progress{Node: g.self, Offset: offset}, err
	}
	g.senders.advance(key, offset)
	if offset < f.Size {
		return upload.Progress{Node: g.self, Offset: offset}, nil
	}
	if _, err := g.replicateUpload(ctx, p.Digest); err != nil {
		return upload.Progress{}, err
	}
	progress := g.storedProgress(f)
	progress.Contended = g.isContended(p.Digest) // only for a new blob, or it would reveal which stored files other products contain
	return progress, nil
}

func partKey(p upload.Part, f catalog.File) sessionKey {
	return sessionKey{digest: p.Digest, length: f.Size, parts: p.Encoding, prover: p.Prover}
}

// forwardPart sends a part to the member that collects it. It gives up once that member is considered dead, because a machine that
// loses power does not close its connections, and the timeout for a large file is many minutes.
func (g *Ingester) forwardPart(ctx context.Context, p upload.Part, f catalog.File, body []byte) (upload.Progress, error) {
	gone := errmsg.New(catalog.ErrUnavailable, remedy.Say("restart the upload"),
		"blob %s: node %.64q, which was receiving this upload, is not responding", p.Digest, p.Node)
	isMember := slices.ContainsFunc(g.fsm.Members(), func(m catalog.Member) bool { return m.ID == p.Node })
	if !isMember || !g.cluster.Alive(p.Node) {
		return upload.Progress{}, gone
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout+time.Duration(f.Size/copyRate)*time.Second)
	defer cancel()
	watching.Go(func() {
		for sleep.For(ctx, time.Second) {
			if !g.cluster.Alive(p.Node) {
				cancel()
			}
		}
	})
	progress, err := g.peers.ForwardPart(ctx, g.cluster.PeerAddr(p.Node), p, body)
	if err != nil && ctx.Err() != nil {
		err = gone
	}
	return progress, err
}

// fileOfPart checks the encoding of a part, and returns the file in its package that it belongs to.
func (g *Ingester) fileOfPart(ctx context.Context, p upload.Part) (catalog.File, error) {
	f, err := g.uploadedFile(ctx, upload.Blob{Package: p.Package, Digest: p.Digest})
	if err != nil {
		return catalog.File{}, err
	}
	// Once this node has the package, it also knows about a raise that the client has learned of.
	if err := g.checkEncoding(p.Encoding); err != nil {
		return catalog.File{}, fmt.Errorf("blob %s: %w", p.Digest, err)
	}
	return f, nil
}

// checkEncoding returns an error that wraps catalog.ErrInvalid unless the cluster accepts an encoding.
func (g *Ingester) checkEncoding(e upload.Encoding) error {
	if e == upload.Zstd && !g.fsm.Raised() {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("use %s", upload.MSZIP), "the part encoding %s requires feature level %d", e, raftfsm.MaxFeature)
	}
	return e.Validate()
}

// storedProgress returns the response that tells a client that f is already stored completely.
func (g *Ingester) storedProgress(f catalog.File) upload.Progress {
	return upload.Progress{Node: g.self, Offset: f.Size, Stored: true}
}
