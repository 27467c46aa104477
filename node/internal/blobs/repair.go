package blobs

import (
	"context"
	"errors"
	"fmt"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// Repair verifies a compressed file from a backup, stores it as this node's replica of a blob, and records that in the catalog.
// Unlike a push, it accepts any kind of file, because the catalog already lists the digest. Replication creates the other replicas.
func (s *Service) Repair(ctx context.Context, d catalog.Digest, packed io.Reader, size int64) error {
	row, err := cluster.FindRow(ctx, s.cfg.Leader, func() (catalog.Blob, error) { return s.cfg.Catalog.Blob(d) })
	if err != nil {
		return err
	}
	if row.Refs == 0 || row.Packed.Size == 0 {
		return errmsg.Errorf(catalog.ErrNotFound, "blob %s: no package needs it", d)
	}
	if limit := cab.MaxPacked(row.RawSize); size < 1 || size > limit {
		return errmsg.Errorf(catalog.ErrInvalid, "blob %s: Content-Length %d, expected 1 to %d", d, size, limit)
	}
	file, err := s.cfg.Store.CreateFor(blobstore.ForIngest, size)
	if err != nil {
		return err
	}
	defer file.Abort()
	if _, err := io.CopyN(file, packed, size); err != nil {
		return err
	}
	info, err := cab.VerifyRaw(ctx, file, size)
	if errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat) {
		return errmsg.Errorf(catalog.ErrInvalid, "blob %s: the file is corrupt: %v", d, err)
	}
	if err != nil {
		return err
	}
	if info.RawSHA256 != d {
		return errmsg.Errorf(catalog.ErrInvalid, "blob %s: the file contains blob %x", d, info.RawSHA256)
	}
	if info.Container == cab.Zstd && !s.cfg.Catalog.Raised() {
		return fmt.Errorf("blob %s: the file is compressed with zstd: %w", d, raftfsm.NotRaised(s.cfg.Catalog.FeatureLevel()))
	}
	if info.PackedSHA256 != row.Packed.SHA256 && row.HasCopy() {
		return errmsg.New(catalog.ErrConflict, remedy.Say("remove the dead members that had them, and try again"),
			"blob %s: the file is compressed differently from the replicas that the catalog lists", d)
	}
	if err := s.Replicator.Examine(ctx, d); err != nil { // Replace would keep a damaged replica of the same form
		return err
	}
	stored, err := file.Replace(info)
	if err != nil {
		return err
	}
	receipt := catalog.Receipt{Digest: d, RawSize: stored.RawSize, Packed: stored.Packed, Holders: []catalog.NodeID{s.cfg.Self}}
	return cluster.PutReceipts(ctx, s.cfg.Leader.Propose, []catalog.Receipt{receipt})
}
