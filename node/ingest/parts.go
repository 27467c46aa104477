package ingest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/livepeers"
	"symkeep/node/members"
)

// One node collects all parts of a blob. A load balancer may send each part to another node, which forwards it.
const (
	searchFrom    = 8 << 20 // size of a file from which other members are asked whether they have begun to collect it
	searchTimeout = 2 * time.Second
	// A forwarded part may take forwardTimeout, and the time to copy the whole blob at copyRate bytes per second.
	forwardTimeout = 30 * time.Second
	copyRate       = 8 << 20
)

// FindParts returns the member that has collected most of a blob, and how much. If none has begun, it returns this node.
func (g *Ingester) FindParts(ctx context.Context, p upload.Part) (upload.Progress, error) {
	f, err := g.fileOfPart(ctx, p)
	if err != nil {
		return upload.Progress{}, err
	}
	if _, ok := g.heldReceipt(p.Digest); ok {
		return g.storedProgress(f), nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	best := g.collected(ctx, p, f)
	if f.Size < searchFrom {
		return best, nil
	}
	others := livepeers.Of(g.self, g.fsm.Members(), g.cluster.Alive)
	ask := func(ctx context.Context, m catalog.Member) (upload.Progress, error) {
		return g.peers.PartsProgress(ctx, g.cluster.PeerAddr(m.ID), p)
	}
	for a := range members.Ask(ctx, others, ask) {
		if a.Err == nil && a.Value.Offset > best.Offset {
			best = a.Value
		}
	}
	return best, nil
}

// PartsProgress returns how much of a blob this node has collected.
func (g *Ingester) PartsProgress(ctx context.Context, p upload.Part) (upload.Progress, error) {
	f, err := g.fileOfPart(ctx, p)
	if err != nil {
		return upload.Progress{}, err
	}
	return g.collected(ctx, p, f), g.refuses()
}

// collected returns how much of a blob this node has received. It reports nothing unless it can lock the session, so that no client
// is sent back to a node whose disk has stalled.
func (g *Ingester) collected(ctx context.Context, p upload.Part, f catalog.File) upload.Progress {
	progress := upload.Progress{Node: g.self}
	s := g.sessions.find(sessionKey{p.Digest, f.Size, p.Encoding})
	if s == nil {
		return progress
	}
	if err := s.lockFor(ctx, s.form); err != nil {
		return progress
	}
	defer s.unlock()
	progress.Offset = s.acked()
	return progress
}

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
	if _, ok := g.heldReceipt(p.Digest); ok { // another push was faster, so nobody will complete the session
		if s := g.sessions.find(sessionKey{p.Digest, f.Size, p.Encoding}); s != nil {
			g.abandonSession(ctx, s)
		}
		return g.storedProgress(f), nil
	}
	offset, err := g.collectPart(ctx, p, f, body)
	if err != nil || offset < f.Size {
		g.logDiskError(p.Package, p.Digest, err)
		return upload.Progress{Node: g.self, Offset: offset}, err
	}
	if _, err := g.replicateUpload(ctx, p.Digest); err != nil {
		return upload.Progress{}, err
	}
	return g.storedProgress(f), nil
}

// forwardPart sends a part to the member that collects it. It gives up once that member is considered dead, because a machine that
// loses power does not close its connections, and the timeout for a large file is many minutes.
func (g *Ingester) forwardPart(ctx context.Context, p upload.Part, f catalog.File, body []byte) (upload.Progress, error) {
	gone := fmt.Errorf("blob %s: node %.64q, which was receiving this upload, is not responding: restart the upload: %w", p.Digest, p.Node, catalog.ErrUnavailable)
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
	if p.Encoding != upload.Raw && p.Encoding != upload.MSZIP {
		return catalog.File{}, fmt.Errorf("blob %s: unknown part encoding %.20q, expected %s or %s: %w", p.Digest, p.Encoding, upload.Raw, upload.MSZIP, catalog.ErrInvalid)
	}
	return g.uploadedFile(ctx, upload.Blob{Package: p.Package, Digest: p.Digest})
}

func (g *Ingester) storedProgress(f catalog.File) upload.Progress {
	return upload.Progress{Node: g.self, Offset: f.Size, Stored: true}
}
