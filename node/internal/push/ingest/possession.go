package ingest

import (
	"context"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/lru"
	"symkeep/node/internal/cluster/livepeers"
	"symkeep/node/internal/cluster/members"
)

// A package normally gets a stored blob just by listing its SHA-256. But PDBs contain the hashes of their source files, so a scoped token
// could then copy another product's source code into its own package. It therefore has to upload such a file once, although the
// cluster has it. The node that receives the upload remembers that in memory, and the commit asks all nodes.

// maxProofs bounds the uploads that a node remembers. It is more than the source files of one push.
const maxProofs = 250_000

// A proofTable records which blobs a package has uploaded in full. Its zero value is ready, and it is safe for concurrent use.
type proofTable struct {
	mu       sync.Mutex
	packages lru.Map[catalog.PackageID, map[catalog.Digest]bool]
}

func (t *proofTable) add(id catalog.PackageID, d catalog.Digest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	proven, exists := t.packages.Get(id)
	if !exists {
		proven = map[catalog.Digest]bool{}
	}
	proven[d] = true
	t.packages.Put(id, proven, int64(len(proven)))
	t.packages.Trim(maxProofs)
}

// missing returns the digests without a proof.
func (t *proofTable) missing(id catalog.PackageID, digests []catalog.Digest) []catalog.Digest {
	t.mu.Lock()
	defer t.mu.Unlock()
	proven, _ := t.packages.Get(id)
	return slices.DeleteFunc(slices.Clone(digests), func(d catalog.Digest) bool { return proven[d] })
}

// Unproven returns those of some blobs that a package has not uploaded to this node in full.
func (g *Ingester) Unproven(_ context.Context, blobs peerapi.PackageBlobs) (peerapi.PackageBlobs, error) {
	blobs.Digests = g.proofs.missing(blobs.Package, blobs.Digests)
	return blobs, nil
}

// needingProof returns the blobs that a package with a limit has to upload even if they are stored, unless another node has received them.
func (g *Ingester) needingProof(id catalog.PackageID, limit catalog.Limit, digests []catalog.Digest) ([]catalog.Digest, error) {
	if len(limit) == 0 || !g.fsm.Raised() { // a node of the previous release would skip the upload
		return nil, nil
	}
	scope := catalog.Grant{Role: catalog.RolePusher, Products: limit}.Scope()
	hidden, err := g.fsm.Within(scope).HiddenSources(digests)
	return g.proofs.missing(id, hidden), err
}

// proverOf returns id if that package has to upload a blob even if it is stored, and otherwise "". An error of the catalog is left to the commit.
func (g *Ingester) proverOf(id catalog.PackageID, d catalog.Digest) catalog.PackageID {
	p, _ := g.fsm.Package(id)
	if needed, _ := g.needingProof(id, p.LimitedTo, []catalog.Digest{d}); len(needed) == 0 {
		return ""
	}
	return id
}

// unprovenAnywhere is needingProof for all nodes that respond.
func (g *Ingester) unprovenAnywhere(ctx context.Context, p catalog.Package, digests []catalog.Digest) ([]catalog.Digest, error) {
	unproven, err := g.needingProof(p.ID, p.LimitedTo, digests)
	if err != nil || len(unproven) == 0 {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	asked := peerapi.PackageBlobs{Package: p.ID, Digests: slices.Clone(unproven)}
	ask := func(ctx context.Context, m catalog.Member) (peerapi.PackageBlobs, error) {
		return g.peers.Unproven(ctx, g.cluster.PeerAddr(m.ID), asked)
	}
	for response := range members.Ask(ctx, livepeers.Of(g.self, g.fsm.Members(), g.cluster.Alive), ask) {
		if response.Err == nil {
			unproven = slices.DeleteFunc(unproven, func(d catalog.Digest) bool { return !slices.Contains(response.Value.Digests, d) })
		}
		if len(unproven) == 0 {
			break
		}
	}
	return unproven, nil
}

// appendMissing adds the digests that a list does not have yet.
func appendMissing(list, more []catalog.Digest) []catalog.Digest {
	for _, d := range more {
		if !slices.Contains(list, d) {
			list = append(list, d)
		}
	}
	return list
}
