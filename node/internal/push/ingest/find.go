package ingest

import (
	"context"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/livepeers"
	"symkeep/node/internal/cluster/members"
)

const (
	// searchFrom is the file size from which a node always asks its peers whether they have begun to collect the file. For a
	// smaller file it asks only if another push may be sending it, and does not wait as long.
	searchFrom         = 8 << 20
	searchTimeout      = 2 * time.Second
	smallSearchTimeout = 500 * time.Millisecond
)

// FindParts returns the member that collects a blob, and how much it has. If none has begun, it returns this node. The package
// becomes the sender of the blob, unless the result tells it to wait.
func (g *Ingester) FindParts(ctx context.Context, p upload.Part) (upload.Progress, error) {
	f, err := g.fileOfPart(ctx, p)
	if err != nil {
		return upload.Progress{}, err
	}
	p.Prover = g.proverOf(p.Package, p.Digest)
	key := partKey(p, f)
	if _, ok := g.receiptFor(key); ok {
		return g.storedProgress(f), nil
	}
	// Register here before asking the peers. If two nodes do this at the same time, at least one of them sees the other.
	acquire := p
	acquire.Acquire = true
	best := g.localProgress(ctx, acquire, f)
	if f.Size >= searchFrom || g.isContended(p.Digest) {
		best = g.searchPeers(ctx, p, f, best)
	}
	if best.Node != g.self {
		g.senders.release(key, p.Package)
		ctx, cancel := context.WithTimeout(ctx, searchTimeout)
		defer cancel()
		acquired, err := g.peers.PartsProgress(ctx, g.cluster.PeerAddr(best.Node), acquire)
		if err == nil { // otherwise the client sends without a lease
			best = acquired
		}
	}
	best.Started = time.Time{}
	return best, nil
}

// searchPeers returns the progress of the best collector, which may be the local one.
func (g *Ingester) searchPeers(ctx context.Context, p upload.Part, f catalog.File, local upload.Progress) upload.Progress {
	timeout := searchTimeout
	if f.Size < searchFrom {
		timeout = smallSearchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ask := func(ctx context.Context, m catalog.Member) (upload.Progress, error) {
		return g.peers.PartsProgress(ctx, g.cluster.PeerAddr(m.ID), p)
	}
	best := local
	for response := range members.Ask(ctx, livepeers.Of(g.self, g.fsm.Members(), g.cluster.Alive), ask) {
		if response.Err == nil && isBetterCollector(response.Value, best) {
			best = response.Value
		}
	}
	return best
}

// isBetterCollector prefers the node that has more data, and then the one that was asked first. If the nodes' clocks differ, the
// worst outcome is that each node collects its own copy.
func isBetterCollector(a, b upload.Progress) bool {
	switch {
	case a.Offset != b.Offset:
		return a.Offset > b.Offset
	case a.Started.IsZero() || b.Started.IsZero():
		return !a.Started.IsZero()
	case a.Started.Equal(b.Started):
		return a.Node < b.Node
	}
	return a.Started.Before(b.Started)
}

// PartsProgress returns how much of a blob this node has collected. With p.Acquire, it also tries to make the package the sender.
func (g *Ingester) PartsProgress(ctx context.Context, p upload.Part) (upload.Progress, error) {
	f, err := g.fileOfPart(ctx, p)
	if err != nil {
		return upload.Progress{}, err
	}
	p.Prover = g.proverOf(p.Package, p.Digest)
	return g.localProgress(ctx, p, f), g.refuses()
}

// localProgress implements PartsProgress. It reports an offset only if it can lock the session, so that no client is sent back to a
// node whose disk has stalled.
func (g *Ingester) localProgress(ctx context.Context, p upload.Part, f catalog.File) upload.Progress {
	key := partKey(p, f)
	progress := upload.Progress{Node: g.self}
	other, hasOther := g.senders.other(key, p.Package)
	if s := g.sessions.find(key); s != nil {
		ctx, cancel := context.WithTimeout(ctx, searchTimeout)
		defer cancel()
		if err := s.awaitLock(ctx); err != nil {
			progress.OtherSender = hasOther && time.Now().Before(other.expires)
			return progress
		}
		progress.Offset = s.acked()
		s.unlock()
	}
	if !p.Acquire {
		progress.Started = other.started // a package's own lease must not keep it from failing over to another node
		return progress
	}
	// The blob is stored here, but its replicas are not confirmed yet. Any part completes such an upload, so ask for the smallest one.
	// Peers that look for a collector are not told this, so that another node can take over if the replication keeps failing.
	if g.isStored(key) {
		progress.Offset = lastBlock(f.Size)
	}
	current, admitted := g.senders.acquire(key, p.Package, g.sessions.activeLarge())
	progress.Started = current.started
	progress.Busy = !admitted
	progress.OtherSender = admitted && current.pkg != p.Package
	return progress
}

// lastBlock returns the offset of a file's last MSZIP block, where a part can start in either encoding.
func lastBlock(size int64) int64 {
	const blockSize = 32 << 10
	return max(size-1, 0) / blockSize * blockSize
}

// isContended reports whether several files list a blob, which suggests that another push is about to upload it too.
func (g *Ingester) isContended(d catalog.Digest) bool {
	b, err := g.fsm.Blob(d)
	return err == nil && b.Refs > 1
}

// contendedBlobs returns the contended blobs among those that a package still has to upload. The result is only a hint, so it is
// empty after an error.
func (g *Ingester) contendedBlobs(ctx context.Context, id catalog.PackageID, missing []catalog.Digest) []catalog.Digest {
	if len(missing) == 0 {
		return nil
	}
	// On a follower, wait until the local catalog contains the files that were just added.
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	last := missing[len(missing)-1]
	_, err := cluster.FindRow(ctx, g.cluster, func() (catalog.File, error) { return g.fsm.FileWith(id, last) })
	if err != nil {
		return nil
	}
	var contended []catalog.Digest
	for _, d := range missing {
		if g.isContended(d) {
			contended = append(contended, d)
		}
	}
	return contended
}
