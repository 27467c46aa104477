package ingest

import (
	"cmp"
	"context"
	"fmt"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
)

const (
	// maxBatchFiles limits the staging files that the batches of this node keep open, here and on each other member.
	maxBatchFiles = 2 * upload.MaxBatchBlobs
	// maxBatchWait is how long a batch waits for others. It leaves time for the work before the client gives up.
	maxBatchWait = upload.MaxQueueWait / 2
)

// A batchFile is a blob of a batch, with its file in the package.
type batchFile struct {
	catalog.File
	content part
	key     sessionKey
}

// AddBatch verifies several whole blobs, syncs them to the disk together, and returns when enough other members have copied all of
// them. If one blob is invalid, it stores none.
func (g *Ingester) AddBatch(ctx context.Context, b upload.Batch) (upload.BatchResult, error) {
	blobs, err := upload.ParseBatch(b.Body)
	if err := cmp.Or(g.checkEncoding(b.Encoding), err); err != nil {
		return upload.BatchResult{}, fmt.Errorf("package %s: %w", b.Package, err)
	}
	files, err := g.neededFiles(ctx, b, blobs)
	if err != nil {
		return upload.BatchResult{}, err
	}
	waiting, cancel := context.WithTimeout(ctx, maxBatchWait)
	defer cancel()
	if err := g.batchFiles.Acquire(waiting, int64(len(files))); err != nil {
		return upload.BatchResult{}, errmsg.New(catalog.ErrUnavailable, remedy.Say("try again later"), "this node is busy with other batches")
	}
	defer g.batchFiles.Release(int64(len(files)))
	if err := g.storeBatch(ctx, files); err != nil {
		g.logDiskError(b.Package, err)
		return upload.BatchResult{}, err
	}
	if err := g.replicateBatch(ctx, files); err != nil {
		return upload.BatchResult{}, err
	}
	result := upload.BatchResult{Stored: len(blobs)}
	for _, f := range files {
		if g.isContended(f.SHA256) {
			result.Contended = append(result.Contended, f.SHA256)
		}
	}
	return result, nil
}

// neededFiles checks that the package accepts all blobs, and returns those of which the cluster has too few copies.
func (g *Ingester) neededFiles(ctx context.Context, b upload.Batch, blobs []upload.BatchBlob) ([]batchFile, error) {
	if _, err := g.openPackage(ctx, b.Package); err != nil {
		return nil, err
	}
	var files []batchFile
	var total int64
	for _, blob := range blobs {
		f, err := g.listedFile(ctx, upload.Blob{Package: b.Package, Digest: blob.Digest})
		if err != nil {
			return nil, err
		}
		content, err := parsePart(upload.Part{Encoding: b.Encoding}, f, blob.Content)
		if err != nil {
			return nil, err
		}
		if content.to != f.Size {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "file %q: the batch contains only %d of its %d bytes", f.Path, content.to, f.Size)
		}
		total += f.Size
		if total > upload.MaxPartRaw {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "package %s: the batch exceeds the limit of %d uncompressed bytes", b.Package, upload.MaxPartRaw)
		}
		key := sessionKey{digest: f.SHA256, length: f.Size, parts: b.Encoding, prover: g.proverOf(b.Package, f.SHA256)}
		if _, held := g.receiptFor(key); !held {
			files = append(files, batchFile{f, content, key})
		}
	}
	return files, nil
}

// storeBatch returns when this node has stored all files. Their sessions are not in the table, because nobody can continue them. If
// another upload stores one of the blobs meanwhile, the store keeps the first copy.
func (g *Ingester) storeBatch(ctx context.Context, files []batchFile) error {
	var staged []blobstore.Staged
	for _, f := range files {
		if g.isStored(f.key) {
			continue
		}
		s := &session{sessionKey: f.key}
		defer g.endSession(s)
		if err := g.writePart(ctx, s, f.File, f.content); err != nil {
			return partError(f.File, err)
		}
		info, err := g.verify(ctx, s, f.File)
		if err != nil {
			return err
		}
		staged = append(staged, blobstore.Staged{Staging: s.staging, Info: info})
	}
	return diskError(g.store.CommitAll(staged))
}

// replicateBatch returns when enough members have all files.
func (g *Ingester) replicateBatch(ctx context.Context, files []batchFile) error {
	var digests []catalog.Digest
	for _, f := range files {
		digests = append(digests, f.SHA256)
	}
	receipts, err := g.repl.ReplicateAll(ctx, digests, g.copiesNeeded())
	for _, r := range receipts {
		g.queueReceipt(r)
	}
	return err
}
