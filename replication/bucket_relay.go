package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/download"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
)

// This file lets a node use the bucket through a peer. The node in charge of a blob still decides, retries and commits the result, so
// nodes need not agree on which of them reach the bucket. A peer without access refuses.

// maxRelays bounds the peers that one attempt asks.
const maxRelays = 4

// routes returns the members through which this node tries to reach an object. This node comes first, unless it is known to have no
// access. Holders come before other peers, because they can upload without a download.
func (r *Replicator) routes(row catalog.Blob) []catalog.NodeID {
	var holders, others []catalog.NodeID
	members := r.members()
	for _, i := range rand.Perm(len(members)) {
		switch id := members[i]; {
		case r.cfg.Relay == nil || id == r.cfg.Self || !r.cfg.Works(id):
		case slices.Contains(row.Holders, id):
			holders = append(holders, id)
		default:
			others = append(others, id)
		}
	}
	peers := slices.Concat(holders[:min(len(holders), maxRelays-1)], others)
	peers = peers[:min(len(peers), maxRelays)]
	if r.cfg.Bucket.Unreachable() {
		return append(peers, r.cfg.Self)
	}
	return slices.Insert(peers, 0, r.cfg.Self)
}

// runAnywhere runs a bucket task on this node, or on a peer if this node has no access. It records this node's own result for the
// bucket alarm.
func (r *Replicator) runAnywhere(ctx context.Context, work repo.Work, t peerapi.ObjectTask, row catalog.Blob) error {
	var own error
	for _, id := range r.routes(row) {
		if id == r.cfg.Self {
			own = r.runHere(ctx, t, row)
			if download.PeerMayHelp(own) {
				continue
			}
			break
		}
		err := r.runOnPeer(ctx, id, t)
		if err == nil || repo.IsBad(err) {
			if own != nil {
				r.cfg.Bucket.Note(work, own)
			}
			return err
		}
	}
	switch {
	case work == repo.Upload && own != nil:
		r.cfg.Bucket.NoteBlob(row.Digest, own)
	case work == repo.Read && repo.IsBad(own):
		r.cfg.Bucket.Note(work, nil)
	default:
		r.cfg.Bucket.Note(work, own)
	}
	return own
}

// runOnPeer asks a peer to run a bucket task. There is no timeout while the peer is alive, because a task may take hours and the
// peer aborts stalled transfers. If the peer finds the object missing or corrupt, the error wraps bucket.ErrDamaged.
func (r *Replicator) runOnPeer(ctx context.Context, peer catalog.NodeID, t peerapi.ObjectTask) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for sleep.For(ctx, bucketPoll) {
			if !r.cfg.Works(peer) {
				cancel()
			}
		}
	}()
	result, err := r.cfg.Relay.RunObjectTask(ctx, r.cfg.PeerAddr(peer), t)
	if err != nil {
		r.log.Debug("peer could not run a bucket task", "peer", peer, "blob", t.Digest, "err", err)
	} else if result.Bad != "" {
		err = fmt.Errorf("member %s: %s: %w", peer, result.Bad, bucket.ErrDamaged)
	}
	return err
}

func (r *Replicator) newTask(kind peerapi.ObjectTaskKind, row catalog.Blob) peerapi.ObjectTask {
	return peerapi.ObjectTask{Kind: kind, Bucket: r.cfg.Bucket.State().Number, Digest: row.Digest, Key: row.ObjectKey()}
}

var errUnreachable = errmsg.Errorf(catalog.ErrUnavailable, "this node cannot reach the backup location either")

// RunObjectTask runs a task for a peer, with the same checks as a task of this node. It never passes the task on.
func (r *Replicator) RunObjectTask(ctx context.Context, t peerapi.ObjectTask) (result peerapi.ObjectTaskResult, err error) {
	if t.Kind != peerapi.FetchObject && r.cfg.Bucket.Unreachable() {
		return result, errUnreachable
	}
	confirming, cancel := context.WithTimeout(ctx, commitFor)
	defer cancel()
	if err := r.cfg.ConfirmApplied(confirming); err != nil {
		return result, err
	}
	row, err := r.cfg.Catalog.Blob(t.Digest)
	switch {
	case err != nil:
		return result, err
	case t != r.newTask(t.Kind, row) || row.Retired:
		return result, errmsg.Errorf(catalog.ErrConflict, "object %s: the blob or the backup location has changed since the request was sent", t.Key)
	case t.Kind == peerapi.FetchObject:
		return result, r.fetchForPeer(ctx, t.Digest)
	}
	err = r.runHere(ctx, t, row)
	if repo.IsBad(err) && t.Kind != peerapi.UploadObject {
		return peerapi.ObjectTaskResult{Bad: errmsg.Line(err)}, nil
	}
	if err != nil {
		err = errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	return result, err
}

// awaitFirstKeeper asks the first live member that should store a blob to download it from the bucket, and waits for that. The
// other members can then copy it from there, so it is downloaded only once. It does nothing if this node is that member.
func (r *Replicator) awaitFirstKeeper(ctx context.Context, row catalog.Blob) {
	keepers := r.Placement().keepers(row.Digest, r.down())
	if i := slices.IndexFunc(keepers, r.cfg.Works); r.cfg.Relay != nil && i >= 0 && keepers[i] != r.cfg.Self {
		_ = r.runOnPeer(ctx, keepers[i], r.newTask(peerapi.FetchObject, row)) // after an error, the pull uses the bucket
	}
}

// fetchForPeer pulls a blob now if this node would pull it anyway.
func (r *Replicator) fetchForPeer(ctx context.Context, d catalog.Digest) error {
	select {
	case r.peerFetches <- struct{}{}:
		defer func() { <-r.peerFetches }()
	case <-ctx.Done():
		return ctx.Err()
	}
	row, local, err := r.look(d)
	if err != nil || r.decide(r.view(), d, row, local) != pull {
		return err
	}
	defer r.Notify(d)
	_, err = r.pull(ctx, Wanted{d, row.RawSize, row.Packed}, r.sources(*row), balancing)
	return err
}

// objectSource describes how this node can download a blob from the bucket, directly or through peers.
func (r *Replicator) objectSource(row catalog.Blob) download.Source {
	return download.Source{
		Row: row, Self: r.cfg.Self,
		Routes: func() []catalog.NodeID { return r.routes(row) },
		Note:   func(err error) { r.noteRead(row, err) },
		Request: func(ctx context.Context, route catalog.NodeID, offset int64) (io.ReadCloser, error) {
			return r.requestObject(ctx, route, row, offset)
		},
	}
}

// requestObject opens a blob's object at offset, directly if route is this node, and otherwise through that peer. The caller
// closes the body.
func (r *Replicator) requestObject(ctx context.Context, route catalog.NodeID, row catalog.Blob, offset int64) (io.ReadCloser, error) {
	if route == r.cfg.Self {
		s, err := r.cfg.Bucket.Current()
		if err != nil {
			return nil, err
		}
		return s.Stream(ctx, row, offset)
	}
	ctx, dog := watchdog.Start(ctx, r.cfg.Stall)
	body, total, err := r.cfg.Relay.Object(ctx, r.cfg.PeerAddr(route), row.Digest, offset)
	if err == nil && total != row.Packed.Size {
		body.Close()
		err = errOtherCopy
	}
	if err != nil {
		defer dog.Stop()
		return nil, dog.Explain(err)
	}
	return struct {
		io.Reader
		io.Closer
	}{dog.Reader(body, r.cfg.Stall, nil), body}, nil
}

// OpenObject opens the object of a blob for a peer, which verifies the bytes. It never asks another peer. Reads fail after ctx has ended.
func (r *Replicator) OpenObject(ctx context.Context, d catalog.Digest) (Blob, error) {
	if r.cfg.Bucket.Unreachable() {
		return nil, errUnreachable
	}
	row, err := r.stored(d)
	if err != nil {
		return nil, err
	}
	s, err := r.cfg.Bucket.Current()
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
	}
	return relayedObject{s.Reader(ctx, row.ObjectKey(), row.Packed.Size), r, row}, nil
}

type relayedObject struct {
	*bucket.Reader
	r   *Replicator
	row catalog.Blob
}

// ReadAt implements io.ReaderAt. This node handles a missing object, because the peer sees only a broken connection.
func (o relayedObject) ReadAt(p []byte, off int64) (int, error) {
	n, err := o.Reader.ReadAt(p, off)
	if !errors.Is(err, io.EOF) {
		o.r.noteRead(o.row, err)
	}
	return n, err
}

// File implements Blob.
func (relayedObject) File() *os.File { return nil }
