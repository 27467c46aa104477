package ingest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// filesPerRead limits how many files are read from the catalog at a time.
const filesPerRead = 400

// CommitPackage asks the members which blobs of the package they have, records the answers, and commits the package. If some
// blobs have too few copies, it returns their digests and does not commit.
func (g *Ingester) CommitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	if err := g.cluster.LeaderMissing(); err != nil {
		return api.CommitResponse{}, fmt.Errorf("package %s: %w", id, err)
	}
	if err := g.cluster.ConfirmApplied(ctx); err != nil {
		return api.CommitResponse{}, fmt.Errorf("package %s: %w", id, err)
	}
	p, err := cluster.FindRow(ctx, g.cluster, func() (catalog.Package, error) { return g.fsm.Package(id) })
	if err != nil {
		return api.CommitResponse{}, err
	}
	if p.State != catalog.StateOpen {
		return g.proposeCommit(ctx, id, r)
	}
	if p.Files == 0 && r.Files == 0 {
		return api.CommitResponse{}, errmsg.Errorf(catalog.ErrConflict, "package %s contains no symbol files or executables, so there is nothing to commit", id)
	}
	lacking, err := g.confirmCopies(ctx, p)
	if err != nil || len(lacking) > 0 {
		return api.CommitResponse{State: p.State, Lacking: lacking}, err
	}
	return g.proposeCommit(ctx, id, r)
}

func (g *Ingester) proposeCommit(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	fault.Point("commit-before-propose")
	v, res, err := cluster.Value[raftfsm.CommitValue](g.cluster.ProposeForAgent(ctx, raftfsm.CommitPackage{Package: id, Files: r.Files, At: fault.Now().UTC()}))
	fault.Point("commit-after-propose")
	if errors.Is(err, catalog.ErrUnavailable) && len(v.Short) > 0 {
		return api.CommitResponse{State: v.State, Index: res.Index, Lacking: v.Short}, nil
	}
	return api.CommitResponse{State: v.State, Index: res.Index}, err
}

// confirmCopies asks the members which blobs of a package they have, and records the answers. It returns the blobs that have
// too few copies, or that the package has to upload anyway.
func (g *Ingester) confirmCopies(ctx context.Context, p catalog.Package) (lacking []catalog.Digest, err error) {
	seen := map[catalog.Digest]bool{}
	for after := -1; ; {
		files, err := g.fsm.Files(p.ID, after, filesPerRead)
		if err != nil || len(files) == 0 {
			return lacking, err
		}
		var digests []catalog.Digest
		for _, f := range files {
			after = f.No
			if !seen[f.SHA256] {
				seen[f.SHA256] = true
				digests = append(digests, f.SHA256)
			}
		}
		short, err := g.confirmBlobs(ctx, digests)
		if err != nil {
			return nil, err
		}
		unproven, err := g.unprovenAnywhere(ctx, p, digests)
		if err != nil {
			return nil, err
		}
		lacking = append(lacking, appendMissing(short, unproven)...)
	}
}

// confirmBlobs is confirmCopies for some blobs. If a member does not answer, it may still have a blob, so the agent has to
// retry. If all members that had the blob are dead, the agent has to upload it again.
func (g *Ingester) confirmBlobs(ctx context.Context, digests []catalog.Digest) (lacking []catalog.Digest, err error) {
	receipts, err := g.repl.Confirm(ctx, digests)
	needed := g.copiesNeeded()
	enough := map[catalog.Digest]bool{} // false: too few members hold it
	for _, r := range receipts {
		enough[r.Digest] = len(r.Holders) >= needed
	}
	mayBeHeld := func(d catalog.Digest) bool { return !enough[d] && !g.holdersDead(d) }
	if err != nil && (errors.Is(err, catalog.ErrUnavailable) || !errors.Is(err, catalog.ErrNotFound)) && slices.ContainsFunc(digests, mayBeHeld) {
		return nil, err
	}
	var lost []catalog.Digest
	for _, d := range digests {
		ok, held := enough[d]
		if !ok {
			lacking = append(lacking, d)
		}
		if !held {
			lost = append(lost, d)
		}
	}
	if errors.Is(err, catalog.ErrNotFound) && !errors.Is(err, catalog.ErrUnavailable) { // every member has answered
		if err := g.dropHolders(ctx, lost); err != nil {
			return lacking, err
		}
	}
	receipts = slices.DeleteFunc(receipts, g.isRecorded)
	return lacking, cluster.PutReceipts(ctx, g.cluster.ProposeForAgent, receipts)
}

// isRecorded reports whether the catalog already contains everything in a receipt, as it does for most unchanged files.
func (g *Ingester) isRecorded(r catalog.Receipt) bool {
	b, err := g.fsm.Blob(r.Digest)
	if err != nil || b.Packed != r.Packed || b.RawSize != r.RawSize {
		return false
	}
	isNewHolder := func(id catalog.NodeID) bool { return !slices.Contains(b.Holders, id) }
	return !slices.ContainsFunc(r.Holders, isNewHolder)
}

// dropHolders records that no member has some blobs any more. Otherwise the catalog would refuse new uploads of these blobs.
func (g *Ingester) dropHolders(ctx context.Context, lost []catalog.Digest) error {
	byHolder := map[catalog.NodeID][]catalog.Digest{}
	for _, d := range lost {
		if b, err := g.fsm.Blob(d); err == nil {
			for _, id := range b.Holders {
				byHolder[id] = append(byHolder[id], d)
			}
		}
	}
	for id, digests := range byHolder {
		if _, err := g.cluster.ProposeForAgent(ctx, raftfsm.DropHolders{Node: id, Digests: digests}); err != nil {
			return err
		}
	}
	return nil
}

// holdersDead reports whether all members that hold the blob, according to the catalog, are dead.
func (g *Ingester) holdersDead(d catalog.Digest) bool {
	b, err := g.fsm.Blob(d)
	return err == nil && !slices.ContainsFunc(b.Holders, g.cluster.Alive)
}
