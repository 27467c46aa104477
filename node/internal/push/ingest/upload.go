package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster"
)

// UploadState returns how many bytes of a blob this node has acknowledged.
func (g *Ingester) UploadState(ctx context.Context, u upload.Blob) (upload.State, error) {
	f, err := g.uploadedFile(ctx, u)
	if err != nil {
		return upload.State{}, err
	}
	u.Prover = g.proverOf(u.Package, u.Digest)
	key := blobKey(u, f)
	if r, ok := g.receiptFor(key); ok {
		return upload.State{Offset: r.RawSize, Length: r.RawSize, Receipt: &r}, nil
	}
	s := g.sessions.find(key)
	if s == nil {
		if u.Length > 0 { // the client is about to send this many bytes, so return an error if the disk is full
			release, err := g.store.Reserve(u.Length)
			if err != nil {
				return upload.State{}, err
			}
			release()
		}
		return upload.State{Length: f.Size}, nil
	}
	return upload.State{Offset: s.acked(), Length: s.length}, nil
}

// uploadedFile returns the file of an open package that has the blob, and checks the length of the upload.
func (g *Ingester) uploadedFile(ctx context.Context, u upload.Blob) (catalog.File, error) {
	if _, err := g.openPackage(ctx, u.Package); err != nil {
		return catalog.File{}, err
	}
	return g.listedFile(ctx, u)
}

// listedFile is uploadedFile for a package that is known to be open.
func (g *Ingester) listedFile(ctx context.Context, u upload.Blob) (catalog.File, error) {
	f, err := cluster.FindRow(ctx, g.cluster, func() (catalog.File, error) { return g.fsm.FileWith(u.Package, u.Digest) })
	if err != nil {
		return catalog.File{}, err
	}
	if u.Length != 0 && u.Length != f.Size {
		return catalog.File{}, errmsg.New(catalog.ErrInvalid, remedy.Say("push again"),
			"blob %s: the upload is %d bytes, but package %s lists a size of %d, so the file has changed", u.Digest, u.Length, u.Package, f.Size)
	}
	return f, nil
}

// heldReceipt returns a receipt if, according to the catalog, enough living members have the blob. A commit does not count
// copies on dead members, so the agent has to upload blobs again that only have such copies.
func (g *Ingester) heldReceipt(d catalog.Digest) (catalog.Receipt, bool) {
	b, err := g.fsm.Blob(d)
	if err != nil || b.Retired {
		return catalog.Receipt{}, false
	}
	living := 0
	for _, id := range b.Holders {
		if g.cluster.Alive(id) {
			living++
		}
	}
	if living < g.copiesNeeded() {
		return catalog.Receipt{}, false
	}
	return catalog.Receipt{Digest: d, RawSize: b.RawSize, Packed: b.Packed, Holders: b.Holders}, true
}

// Upload appends body to the blob. When the blob is complete, Upload verifies it, syncs it to the disk, and returns when
// enough other members have copied it.
func (g *Ingester) Upload(ctx context.Context, u upload.Blob, body io.Reader) (catalog.Receipt, error) {
	f, err := g.uploadedFile(ctx, u)
	if err != nil {
		return catalog.Receipt{}, err
	}
	if f.Size == 0 {
		return catalog.Receipt{}, errmsg.Errorf(catalog.ErrInvalid, "file %q is empty, so debuggers cannot use it", f.Path)
	}
	u.Prover = g.proverOf(u.Package, u.Digest)
	if r, ok := g.receiptFor(blobKey(u, f)); ok {
		return r, nil
	}
	return g.storeBlob(ctx, u, f, body)
}

// storeBlob is Upload for a blob of which the cluster has too few copies.
func (g *Ingester) storeBlob(ctx context.Context, u upload.Blob, f catalog.File, body io.Reader) (catalog.Receipt, error) {
	key := blobKey(u, f)
	if s := g.sessions.find(key); s != nil {
		if err := discardAcked(&u, s.acked(), body); err != nil { // before the lock, because nothing is written
			return catalog.Receipt{}, err
		}
	}
	s, err := g.lockSession(ctx, key)
	if err != nil {
		return catalog.Receipt{}, err
	}
	defer s.unlock()
	if err := g.receive(ctx, s, u, f, body); err != nil {
		g.logDiskError(u.Package, err)
		return catalog.Receipt{}, err
	}
	return g.replicateUpload(ctx, u.Digest)
}

// logDiskError logs the error of an upload if an operator has to act on it.
func (g *Ingester) logDiskError(id catalog.PackageID, err error) {
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) {
		g.log.Error("cannot store upload", "package", id, "err", err)
	}
}

// replicateUpload returns when enough members have a blob that this node has stored.
func (g *Ingester) replicateUpload(ctx context.Context, d catalog.Digest) (catalog.Receipt, error) {
	fault.Point("upload-before-replicate")
	r, err := g.repl.Replicate(ctx, d, g.copiesNeeded())
	if err != nil {
		g.queueReceipt(r) // record the copies although there are too few, so that they are deleted if the push is abandoned
		return catalog.Receipt{}, err
	}
	fault.Point("upload-after-replicate")
	g.queueReceipt(r)
	return r, nil
}

// discardAcked reads and discards the bytes that this node already has, if the client sends the blob from the beginning.
func discardAcked(u *upload.Blob, acked int64, body io.Reader) error {
	if !u.Anew || u.Offset >= acked {
		return nil
	}
	n, err := io.CopyN(io.Discard, body, acked-u.Offset)
	if u.Offset += n; err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: the request body was truncated at byte %d, before the resume offset %d: %v", u.Digest, u.Offset, acked, err)
	}
	return nil
}

// limitPacking calls work, which needs the processor and the disk, for at most maxPacking uploads at a time. work must not
// wait for the network.
func (g *Ingester) limitPacking(ctx context.Context, work func() error) error {
	select {
	case g.packing <- struct{}{}:
		defer func() { <-g.packing }()
		return work()
	case <-ctx.Done():
		return errmsg.Errorf(catalog.ErrUnavailable, "this node is busy compressing %d other uploads", maxPacking)
	}
}

// receive returns when this node has stored the whole blob. The caller has locked the session.
func (g *Ingester) receive(ctx context.Context, s *session, u upload.Blob, f catalog.File, body io.Reader) error {
	if g.isStored(s.sessionKey) { // another upload completed it during the wait for the lock
		g.endSession(s)
		return nil
	}
	acked := s.acked()
	if err := discardAcked(&u, acked, body); err != nil {
		return err
	}
	if u.Offset != acked {
		return &upload.OffsetError{Digest: u.Digest, Found: u.Offset, Acked: acked}
	}
	if err := g.openStaging(s, f); err != nil {
		g.endSession(s)
		return err
	}
	buf := make([]byte, min(s.length, uploadBuffer))
	for began := time.Now(); ; {
		m, rerr := io.ReadFull(body, buf)
		if err := g.write(ctx, s, f, buf[:m]); err != nil {
			return fmt.Errorf("blob %s: %w", u.Digest, err)
		}
		if rerr == io.EOF || rerr == io.ErrUnexpectedEOF {
			break
		}
		if rerr != nil {
			return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: the upload was interrupted after %d of %d bytes: %v", u.Digest, s.acked(), s.length, rerr)
		}
		if s.tooSlow(began, u.Offset) {
			return fmt.Errorf("blob %s: %w", u.Digest, errBusy)
		}
	}
	if got := s.acked(); got < s.length {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("send the rest"), "blob %s: received only %d of %d bytes", u.Digest, got, s.length)
	}
	defer g.endSession(s)
	return g.complete(ctx, s, f)
}

// complete verifies a received blob and syncs it to the disk. Syncs are not limited in number, because the disk writes its
// journal once for all blobs that wait for it.
func (g *Ingester) complete(ctx context.Context, s *session, f catalog.File) error {
	info, err := g.verify(ctx, s, f)
	if err != nil {
		return err
	}
	if _, err := s.staging.Commit(info); err != nil {
		return diskError(err)
	}
	s.staging = nil
	return nil
}

// verify finishes the staging file of a received blob, and compares its content with the digest.
func (g *Ingester) verify(ctx context.Context, s *session, f catalog.File) (info cab.Info, err error) {
	err = g.limitPacking(ctx, func() (err error) {
		if info, err = s.writer.Close(); err == nil {
			info, err = g.correctContainer(ctx, s, info)
		}
		return err
	})
	if err != nil {
		return info, fmt.Errorf("blob %s: %w", s.digest, diskError(err))
	}
	if catalog.Digest(info.RawSHA256) != s.digest {
		return info, errmsg.New(catalog.ErrInvalid, remedy.Say("push again"),
			"file %q changed during the push or was corrupted in transit: the uploaded data has SHA-256 %x, expected %s", f.Path, info.RawSHA256, s.digest)
	}
	if s.prover != "" {
		g.proofs.add(s.prover, s.digest)
	}
	return info, nil
}

// diskError wraps the catalog error for a full or failing disk, so that agents push to another node.
func diskError(err error) error {
	switch {
	case durable.IsNoSpace(err):
		return errmsg.New(catalog.ErrFull, remedy.Say("%s", blobstore.FullAdvice), "%v", err)
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("push to another node"), "this node's disk is failing: %w", err)
	}
	return err
}
