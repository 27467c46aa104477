package symbolicate

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/sys/watchdog"
	"symkeep/node/internal/child"
)

const (
	pollTime    = 2 * time.Second  // after which a node answers that it is still building
	peerTimeout = 10 * time.Second // for a poll, and for each part of a copy
	copyPart    = 1 << 20          // bytes
)

// PrepareIndex builds an index for another node, unless this node has it. It waits some seconds at most.
func (s *Service) PrepareIndex(ctx context.Context, j peerapi.IndexJob) (peerapi.IndexState, error) {
	if j.Version != addrmap.Version {
		return peerapi.IndexState{}, errmsg.Errorf(catalog.ErrConflict, "index format version %d was requested, but this node builds version %d", j.Version, addrmap.Version)
	}
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	x, err := s.obtainHere(ctx, j)
	x.release()
	switch refusal, refused := errors.AsType[*child.IndexRefusal](err); {
	case refused:
		return peerapi.IndexState{Refusal: refusal.Reason, Link: refusal.Link}, nil
	case err != nil && ctx.Err() == nil:
		return peerapi.IndexState{}, unavailable(err)
	}
	return peerapi.IndexState{Ready: err == nil}, nil
}

// OpenIndex opens a file of the cache for another node. The error wraps catalog.ErrNotFound if there is none.
func (s *Service) OpenIndex(_ context.Context, id catalog.Digest) (deliver.Blob, error) {
	f, e, err := s.cache.OpenFile(id)
	if err != nil {
		return nil, err
	}
	return deliver.FileBlob(f, e.Size), nil
}

// copyFrom lets another node build an index, and copies it into the cache.
func (s *Service) copyFrom(ctx context.Context, node catalog.NodeID, j peerapi.IndexJob) (*index, error) {
	addr := s.cfg.Members.PeerAddr(node)
	if err := s.awaitPeer(ctx, addr, j); err != nil {
		return nil, err
	}
	dir, err := s.tempDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "index")
	if err := s.download(ctx, addr, nameOf(j), path); err != nil {
		return nil, err
	}
	x, err := s.store(j, path)
	if err == nil {
		s.metrics.count(resultCopied)
	}
	return x, err
}

// awaitPeer polls a node until it has an index.
func (s *Service) awaitPeer(ctx context.Context, addr string, j peerapi.IndexJob) error {
	for {
		poll, cancel := context.WithTimeout(ctx, peerTimeout)
		state, err := s.cfg.Peers.PrepareIndex(poll, addr, j)
		cancel()
		switch {
		case err != nil || state.Ready:
			return err
		case state.Refusal != "":
			return &child.IndexRefusal{Reason: state.Refusal, Link: state.Link}
		}
	}
}

func (s *Service) download(ctx context.Context, addr string, n name, path string) error {
	ctx, dog := watchdog.Start(ctx, peerTimeout)
	defer dog.Stop()
	body, size, err := s.cfg.Peers.Index(ctx, addr, n.id())
	if err != nil {
		return dog.Explain(err)
	}
	defer body.Close()
	free, err := s.cfg.Store.ReserveForAnswer(size)
	if err != nil {
		return err
	}
	defer free()
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	for ; size > 0 && err == nil; size -= copyPart {
		dog.Reset(peerTimeout)
		_, err = io.CopyN(out, body, min(size, copyPart))
	}
	return errors.Join(dog.Explain(err), out.Close())
}
