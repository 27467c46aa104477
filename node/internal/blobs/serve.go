package blobs

import (
	"context"
	"errors"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/replication"
)

// The HTTP servers read and copy blobs through the methods in this file.

// OpenBlob opens the packed bytes of a blob, from this node or from another member.
func (s *Service) OpenBlob(ctx context.Context, d catalog.Digest) (deliver.Blob, error) {
	b, err := s.Replicator.Open(ctx, d)
	if errors.Is(err, catalog.ErrNotFound) {
		s.cfg.MissingRow() // the digest usually comes from the catalog, which may have lost the row of the blob
	}
	return b, err
}

// Suspect is called if a copy could not be decoded. This node verifies its own copy before it uses the copy again.
func (s *Service) Suspect(d catalog.Digest, err error) { s.Replicator.Suspect(d, err) }

// OpenCopy opens this node's own copy of a blob.
func (s *Service) OpenCopy(_ context.Context, d catalog.Digest) (deliver.Blob, error) {
	f, e, err := s.cfg.Store.OpenBlob(d)
	if err != nil {
		return nil, err
	}
	return deliver.FileBlob(f, e.Packed.Size), nil
}

// HaveCopies returns the packed form of each blob that this node stores, and nil for the other blobs.
func (s *Service) HaveCopies(_ context.Context, ds []catalog.Digest) ([]*catalog.Packed, error) {
	return s.Replicator.Have(ds)
}

// FetchCopy copies a blob from another member to this node's disk.
func (s *Service) FetchCopy(ctx context.Context, d catalog.Digest, r peerapi.FetchRequest) error {
	_, err := s.Replicator.Accept(ctx, replication.Order{Digest: d, FetchRequest: r})
	return err
}

// StoreCopies stores a batch of small blobs that another member has sent.
func (s *Service) StoreCopies(ctx context.Context, body []byte) ([]*catalog.Packed, error) {
	return s.Replicator.StoreBatch(ctx, body)
}

// Verify checks this node's replica of a blob, after another member has failed to copy it.
func (s *Service) Verify(d catalog.Digest) {
	s.Replicator.Suspect(d, errors.New("another member could not copy this replica"))
	s.Replicator.Notify(d) // Suspect ignores a replica that has vanished
}

// Storage gives symbolication the blobs of packages. It implements symbolicate.Storage.
type Storage struct{ *replication.Replicator }

// OpenBlob implements deliver.Blobs.
func (s Storage) OpenBlob(ctx context.Context, d catalog.Digest) (deliver.Blob, error) {
	return s.Open(ctx, d)
}
