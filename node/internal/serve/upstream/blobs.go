package upstream

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/watchdog"
	"symkeep/internal/upstream"
)

// Time limits of one read from another node, which has at most a group of a packed file.
const (
	readBegins = 4 * time.Second
	readEnds   = 30 * time.Second
)

// A place says where a file is cached.
type place struct {
	node catalog.NodeID
	id   fileID
	size int64 // packed

	folder string // of its upstream
}

// placeOf returns the place of a file that a node has found for a plan.
func (p plan) placeOf(node catalog.NodeID, f *upstream.File) place {
	at := place{node: node, id: cmp.Or(f.Entry, p.file), size: f.PackedSize}
	if srv := p.supplier(f); srv != nil {
		at.folder = srv.folder
	}
	return at
}

// OpenBlob implements deliver.Blobs for the files that a Finder has returned.
func (s *Service) OpenBlob(ctx context.Context, d catalog.Digest) (deliver.Blob, error) {
	s.mu.Lock()
	at, ok := s.places.get(d)
	s.mu.Unlock()
	switch {
	case !ok:
		return nil, errmsg.Errorf(catalog.ErrNotFound, "blob %s from an upstream: no node is known to have it", d)
	case at.node != s.cfg.Self:
		return remoteFile{s, d, at}, nil
	}
	b, err := s.OpenFile(ctx, at.id)
	if err != nil {
		s.forget(d)
	}
	return b, err
}

// Owners returns the node that has a file that a Finder has returned.
func (s *Service) Owners(d catalog.Digest) []catalog.NodeID {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.places.get(d); ok {
		return []catalog.NodeID{at.node}
	}
	return nil
}

// Materialize returns the path of a local copy of a file that a Finder has returned. The copy stays until release is called, even if
// the cache evicts the file.
func (s *Service) Materialize(ctx context.Context, d catalog.Digest) (path string, release func(), err error) {
	b, err := s.OpenBlob(ctx, d)
	if err != nil {
		return "", nil, err
	}
	defer b.Close()
	path = filepath.Join(s.cfg.Store.Dir(), "tmp", "copy-"+rand.Text())
	release = func() { os.Remove(path) }
	if f := b.File(); f != nil && os.Link(f.Name(), path) == nil {
		return path, release, nil
	}
	if err := s.copyTo(ctx, path, b); err != nil {
		release()
		return "", nil, err
	}
	return path, release, nil
}

func (s *Service) copyTo(ctx context.Context, path string, b deliver.Blob) error {
	free, err := s.cfg.Store.ReserveForAnswer(b.Size())
	if err != nil {
		return err
	}
	defer free()
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	part := make([]byte, cab.GroupSize)
	for off := int64(0); off < b.Size() && err == nil; off += cab.GroupSize {
		part = part[:min(b.Size()-off, cab.GroupSize)]
		if _, err = b.ReadAt(part, off); err == nil {
			_, err = out.Write(part)
		}
		err = cmp.Or(err, ctx.Err())
	}
	return errors.Join(err, out.Close())
}

// forget makes the next Finder for a blob ask the home node again.
func (s *Service) forget(d catalog.Digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places.delete(d)
}

// Suspect implements deliver.Blobs. The node that has the file verifies it in the background.
func (s *Service) Suspect(d catalog.Digest, _ error) {
	s.mu.Lock()
	at, ok := s.places.get(d)
	s.mu.Unlock()
	if !ok {
		return
	}
	s.spawn(func() { // if this fails, the next damaged answer starts it again
		if at.node == s.cfg.Self {
			_ = s.VerifyFile(s.base, at.id)
			return
		}
		ctx, cancel := context.WithTimeout(s.base, readEnds)
		defer cancel()
		_ = s.cfg.Peers.VerifyUpstreamFile(ctx, s.cfg.Members.PeerAddr(at.node), at.id)
	})
}

// OpenFile opens a file in the cache of this node. The error wraps catalog.ErrNotFound if there is none.
func (s *Service) OpenFile(_ context.Context, id catalog.Digest) (deliver.Blob, error) {
	f, e, err := s.cache.OpenFile(id)
	if err != nil {
		return nil, err
	}
	return localFile{f, e.Size}, nil
}

// VerifyFile deletes a file from the cache of this node if it is damaged.
func (s *Service) VerifyFile(ctx context.Context, id catalog.Digest) error {
	_, err, _ := s.checks.Do(string(id[:]), func() (any, error) {
		f, e, err := s.cache.OpenFile(id)
		if err != nil {
			return nil, err
		}
		_, err = blobstore.VerifyFile(ctx, f, e.Value.Digest)
		f.Close()
		if err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("deleted a corrupt file from the upstream cache", "upstream", e.Value.Upstream, "blob", e.Value.Digest, "err", err)
			s.cache.Remove(e)
		}
		return nil, ctx.Err()
	})
	return err
}

type localFile struct {
	f    *os.File
	size int64
}

func (l localFile) ReadAt(p []byte, off int64) (int, error) { return l.f.ReadAt(p, off) }
func (l localFile) Close() error                            { return l.f.Close() }
func (l localFile) Size() int64                             { return l.size }
func (l localFile) File() *os.File                          { return l.f }

// A remoteFile reads a file in the cache of another node, with one request for each read.
type remoteFile struct {
	s      *Service
	digest catalog.Digest
	at     place
}

func (r remoteFile) Close() error   { return nil }
func (r remoteFile) Size() int64    { return r.at.size }
func (r remoteFile) File() *os.File { return nil }

// ReadAt implements io.ReaderAt.
func (r remoteFile) ReadAt(p []byte, off int64) (int, error) {
	n := int(max(0, min(int64(len(p)), r.at.size-off)))
	if n > 0 {
		if err := r.read(p[:n], off); err != nil {
			r.s.forget(r.digest)
			return 0, errmsg.Errorf(catalog.ErrUnavailable, "blob %s on node %s: %v", r.digest, r.s.cfg.Members.NameOf(r.at.node), err)
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (r remoteFile) read(p []byte, off int64) error {
	ctx, dog := watchdog.Start(r.s.base, readBegins)
	defer dog.Stop()
	body, size, err := r.s.cfg.Peers.UpstreamFile(ctx, r.s.cfg.Members.PeerAddr(r.at.node), r.at.id, off, int64(len(p)))
	if err != nil {
		return dog.Explain(err)
	}
	defer body.Close()
	if size != r.at.size {
		return errors.New("the node has replaced the file")
	}
	dog.Reset(readEnds)
	_, err = io.ReadFull(body, p)
	return dog.Explain(err)
}
