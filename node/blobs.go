package node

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
func (n *Node) OpenBlob(ctx context.Context, d catalog.Digest) (deliver.Blob, error) {
	b, err := n.repl.Open(ctx, d)
	if errors.Is(err, catalog.ErrNotFound) {
		n.rows.missing.Add(1) // the digest usually comes from the catalog, which may have lost the row of the blob
	}
	return b, err
}

// Suspect is called if a copy could not be decoded. This node verifies its own copy before it uses the copy again.
func (n *Node) Suspect(d catalog.Digest, err error) { n.repl.Suspect(d, err) }

// OpenCopy opens this node's own copy of a blob.
func (n *Node) OpenCopy(_ context.Context, d catalog.Digest) (deliver.Blob, error) {
	f, e, err := n.blobs.OpenBlob(d)
	if err != nil {
		return nil, err
	}
	return deliver.FileBlob(f, e.Packed.Size), nil
}

// HaveCopies returns the packed form of each blob that this node stores, and nil for the other blobs.
func (n *Node) HaveCopies(_ context.Context, ds []catalog.Digest) ([]*catalog.Packed, error) {
	return n.repl.Have(ds)
}

// FetchCopy copies a blob from another member to this node's disk.
func (n *Node) FetchCopy(ctx context.Context, d catalog.Digest, r peerapi.FetchRequest) error {
	_, err := n.repl.Accept(ctx, replication.Order{Digest: d, FetchRequest: r})
	return err
}
