package symbolicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"symkeep/internal/peerapi"
	"symkeep/node/internal/child"
)

// Sizes of the packed files of a job, in bytes.
const (
	tinyJob  = 512 << 10 // up to here, starting a process would be a large part of the cost
	smallJob = 8 << 20   // up to here, a build needs about a second
)

// maxTinyBuilds is the number of tiny jobs that fetch their files while they wait for the shared child.
const maxTinyBuilds = 16

// build makes an index in a child process, as soon as one may run. Tiny jobs share a child. If that dies, the job gets a child of its
// own, so a file is refused only for what it does itself.
func (s *Service) build(ctx context.Context, j peerapi.IndexJob) (*index, error) {
	var size int64
	for _, f := range j.Files() {
		size += s.packedSize(ctx, f)
	}
	if size <= tinyJob {
		if x, err := s.buildShared(ctx, j); !errors.Is(err, child.ErrInterrupted) {
			return x, err
		}
	}
	done, err := s.awaitTurn(ctx, size)
	if err != nil {
		return nil, err
	}
	defer done()
	return s.buildWith(ctx, j, func(job child.Index) error { return s.runChild(ctx, j, job, s.cfg.Child.BuildIndex) })
}

// buildShared makes an index in the shared child. The jobs ahead of it end with ctx too, so the waits need not watch it.
func (s *Service) buildShared(ctx context.Context, j peerapi.IndexJob) (*index, error) {
	s.tinyBuilds <- struct{}{}
	defer func() { <-s.tinyBuilds }()
	return s.buildWith(ctx, j, func(job child.Index) error {
		indexer := <-s.indexer
		defer func() { s.indexer <- indexer }()
		return s.runChild(ctx, j, job, indexer.BuildIndex)
	})
}

// buildWith fetches the files of a job, lets run write the index, and stores it.
func (s *Service) buildWith(ctx context.Context, j peerapi.IndexJob, run func(child.Index) error) (*index, error) {
	dir, err := s.tempDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	job := child.Index{Slice: j.Slice, Linked: len(j.Link) > 0, Out: filepath.Join(dir, "index")}
	for _, in := range []struct {
		from peerapi.IndexFile
		to   *child.File
	}{{j.File, &job.File}, {j.DWZ, &job.DWZ}, {j.DWP, &job.DWP}} {
		if in.from.Digest.IsZero() {
			continue
		}
		path, release, err := s.materialize(ctx, in.from)
		if err != nil {
			return nil, err
		}
		defer release()
		if *in.to, err = child.PackedFile(path); err != nil {
			s.storageOf(in.from).Suspect(in.from.Digest, err)
			return nil, err
		}
	}
	if err := run(job); err != nil {
		return nil, err
	}
	return s.store(j, job.Out)
}

// awaitTurn waits until a child may run for a job of a size. One more child may run for a small job, because a large job may need minutes.
func (s *Service) awaitTurn(ctx context.Context, size int64) (done func(), err error) {
	small := s.smallBuild
	if size > smallJob {
		small = nil
	}
	select {
	case s.builds <- struct{}{}:
		return func() { <-s.builds }, nil
	case small <- struct{}{}:
		return func() { <-small }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// packedSize returns the size of a packed file. If this node does not know the file, it returns more than smallJob.
func (s *Service) packedSize(ctx context.Context, f peerapi.IndexFile) int64 {
	if f.Upstream != nil {
		if found, _ := s.fetch(ctx, *f.Upstream, anyUpstream); found != nil { // materialize reports the error
			return found.PackedSize
		}
	} else if b, err := s.cfg.Catalog.Blob(f.Digest); err == nil {
		return b.Packed.Size
	}
	return smallJob + 1
}

func (s *Service) tempDir() (string, error) {
	return os.MkdirTemp(filepath.Join(s.cfg.Store.Dir(), "tmp"), "index-")
}

// materialize returns the path of a local copy of a packed file.
func (s *Service) materialize(ctx context.Context, f peerapi.IndexFile) (path string, release func(), err error) {
	if f.Upstream != nil { // the job may come from another node, and the storage only knows the results of finders
		// If the file has left the cache since packedSize, other builds must not wait for its download.
		wait, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		found, err := s.fetch(wait, *f.Upstream, anyUpstream)
		if err != nil {
			return "", nil, err
		}
		if found == nil || found.Digest != f.Digest {
			return "", nil, fmt.Errorf("blob %s is no longer available from any upstream", f.Digest)
		}
	}
	return s.storageOf(f).Materialize(ctx, f.Digest)
}

// runChild runs the job of the child for j, and counts and logs the result.
func (s *Service) runChild(ctx context.Context, j peerapi.IndexJob, job child.Index, build func(context.Context, child.Index) error) error {
	free, err := s.cfg.Store.ReserveForAnswer(job.TempBytes())
	if err != nil {
		return err
	}
	defer free()
	start := time.Now()
	err = build(ctx, job)
	switch refusal, refused := errors.AsType[*child.IndexRefusal](err); {
	case err == nil:
		s.metrics.count(resultBuilt)
		s.metrics.seconds.Add(time.Since(start).Seconds())
		s.cfg.Logger.Debug("index built", "blob", j.File.Digest, "bytes", job.File.Size, "took", time.Since(start))
	case ctx.Err() != nil, errors.Is(err, child.ErrInterrupted), refused && refusal.Link != nil:
	case refused:
		s.metrics.count(resultFailed)
		s.cfg.Logger.Warn("file cannot be indexed", "blob", j.File.Digest, "err", err)
	default: // the disk is full, or a copy is damaged
		s.metrics.count(resultFailed)
		s.quiet.Warn("cannot build index", "blob", j.File.Digest, "err", err)
		for _, f := range j.Files() {
			s.storageOf(f).Suspect(f.Digest, err)
		}
	}
	return err
}
