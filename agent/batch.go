package agent

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/store/cab"
)

const (
	// maxBatchedSize is the size of the largest file that shares a request with others. It is at most one group.
	maxBatchedSize = min(blob.MaxPartBytes/4, cab.GroupSize)
	// minBatched is how many small files it takes to use batches. Fewer fit into the window as parallel requests.
	minBatched = 16
	// maxBatchedInFlight limits the files in all running batches. More would only wait on the node.
	maxBatchedInFlight = 4 * blob.MaxBatchBlobs
)

// A batch is a list of small files that are sent in one request, so that the node can store them with one round of syncs.
type batch []*partUpload

// planBatches puts the small files into batches, and returns the others as single.
func planBatches(uploads []*partUpload) (single []*partUpload, batches []batch) {
	var small []*partUpload
	for _, u := range uploads {
		if u.file.Size <= maxBatchedSize {
			small = append(small, u)
		} else {
			single = append(single, u)
		}
	}
	if len(small) < minBatched {
		return uploads, nil
	}
	var next batch
	var total int64
	for _, u := range small {
		size := maxBytesInBatch(u.file.Size)
		if len(next) == blob.MaxBatchBlobs || total+size > blob.MaxPartBytes {
			batches = append(batches, next)
			next, total = nil, 0
		}
		next = append(next, u)
		total += size
	}
	return single, append(batches, next)
}

// maxBytesInBatch returns the space that a file takes in a batch if it is incompressible.
func maxBytesInBatch(size int64) int64 {
	const blockOverhead = 64 // generous; the division covers the blocks after the first
	return int64(blob.BatchHeaderBytes) + size + size/256 + blockOverhead
}

// uploadBatches tries each batch once, and returns the files that are not stored. It stops at the first error, because single uploads
// handle every cause: they retry, fail over, adapt to a proxy's size limit, name a faulty file, and work with older nodes.
func (s *partSender) uploadBatches(ctx context.Context, batches []batch) []*partUpload {
	g, untilError := errgroup.WithContext(ctx)
	g.SetLimit(s.window.maxRunning)
	room := semaphore.NewWeighted(maxBatchedInFlight)
	for _, b := range batches {
		if room.Acquire(untilError, int64(len(b))) != nil {
			break
		}
		g.Go(func() error {
			defer room.Release(int64(len(b)))
			send := slices.DeleteFunc(slices.Clone(b), func(u *partUpload) bool { return s.contention.shouldAskFirst(u.file) })
			if len(send) == 0 || untilError.Err() != nil {
				return nil
			}
			return s.uploadBatch(ctx, send)
		})
	}
	_ = g.Wait() // the single uploads meet the error again, and handle it
	return slices.DeleteFunc(slices.Concat(batches...), func(u *partUpload) bool { return u.storedInBatch })
}

// uploadBatch sends a batch to the server that responded last.
func (s *partSender) uploadBatch(ctx context.Context, b batch) error {
	body, err := s.encodeBatch(ctx, b)
	if err != nil {
		return err
	}
	release, err := s.window.acquire(ctx, len(body))
	if err != nil {
		return err
	}
	var result blob.BatchResult
	err = s.servers.try(ctx, s.servers.sticky(), func(ctx context.Context, server Server) error {
		return s.sendBody(ctx, server, body, 0, func(ctx context.Context, body api.PartBody) (err error) {
			result, err = server.SendBatch(ctx, s.id, b[0].encoding, body)
			return err
		})
	})
	release(err)
	if err != nil {
		return err
	}
	if result.Stored != len(b) { // such as a proxy's maintenance notice in JSON
		return fmt.Errorf("the response confirms %d of %d blobs", result.Stored, len(b))
	}
	for _, u := range b {
		if slices.Contains(result.Contended, u.file.SHA256) {
			s.contention.observe(u.file)
		}
		u.storedInBatch = true
		s.reportSent(u.file, u.file.Size)
		s.reportStored(u.file)
	}
	return nil
}

// encodeBatch reads and compresses the files of a batch.
func (s *partSender) encodeBatch(ctx context.Context, b batch) ([]byte, error) {
	select {
	case s.compressors <- struct{}{}:
		defer func() { <-s.compressors }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var body, content []byte
	for _, u := range b {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		src, err := u.file.content()
		if err != nil {
			return nil, err
		}
		content, err = u.appendGroup(content[:0], src, 0, 0)
		src.Close()
		if err != nil {
			return nil, err
		}
		body = blob.BatchBlob{Digest: u.file.SHA256, Content: content}.Append(body)
	}
	return body, nil
}
