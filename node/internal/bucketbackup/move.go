package bucketbackup

import (
	"context"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
)

// isCopy reports whether the bucket at u contains the newest catalog from the present bucket, which means that it is the same
// bucket or a copy of it. Errors count as no.
func (s *Service) isCopy(ctx context.Context, u, present bucket.URL, b catalog.Bucket) bool {
	if b.Upload.Key == "" && (!b.ReadOnly || !u.SameName(present)) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, testTime/3)
	defer cancel()
	store, err := s.Link.Open(u.String())
	if err != nil {
		return false
	}
	defer store.Close()
	if b.Upload.Key == "" { // the cluster was restored from the first backup
		owner, _ := store.Owner(ctx)
		return owner != ""
	}
	o, err := store.Stat(ctx, b.Upload.Key)
	return err == nil && o.Size == b.Upload.Bytes
}

// checkOnlyCopiesAt checks that it is safe to switch to the bucket at u. It returns an error if that bucket is missing a blob that
// no running member could upload again.
func (s *Service) checkOnlyCopiesAt(ctx context.Context, u bucket.URL) error {
	store, err := s.Link.Open(u.String())
	if err != nil {
		return err
	}
	defer store.Close()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for first := range 256 {
		g.Go(func() error { return s.checkOnlyCopiesOfPrefix(ctx, store, byte(first)) })
	}
	return g.Wait()
}

// checkOnlyCopiesOfPrefix returns an error if store is missing a blob whose digest starts with the byte first, and that no running
// member could upload again.
func (s *Service) checkOnlyCopiesOfPrefix(ctx context.Context, store *repo.Store, first byte) error {
	var rows []catalog.Blob
	err := s.eachBlob(ctx, first, func(row catalog.Blob) error {
		if s.onlyInBucket(row) {
			rows = append(rows, row)
		}
		return nil
	})
	if err != nil || len(rows) == 0 {
		return err
	}
	objects, err := repo.ListFolder(ctx, store.Bucket, first)
	if err != nil {
		return err
	}
	for _, row := range rows {
		if o := objects[row.ObjectKey()]; o.Size == row.Packed.Size && !o.Archived {
			continue
		}
		if _, err := repo.StatBlob(ctx, store.Bucket, row); err != nil {
			return errmsg.New(nil, remedy.Say("copy all objects to it first"),
				"the new backup location is missing objects that no running node can upload again: %w", err)
		}
	}
	return nil
}
