package repo

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
)

// extraLinks is how many more links than catalogs ListBackups reads, because a take-over adds a link without a catalog.
const extraLinks = 32

// ListBackups describes the backups in a bucket, oldest first. It does not download the catalogs.
func ListBackups(ctx context.Context, b *bucket.Bucket) ([]catalog.BackupEntry, error) {
	chain, err := ReadChain(ctx, b)
	if err != nil {
		return nil, err
	}
	objects, err := SearchCatalogs(ctx, b, "")
	if err != nil {
		return nil, err
	}
	links := make([]catalog.ChainLink, min(chain.LastNumber, uint64(len(objects)+extraLinks)))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(listsAtOnce)
	for i := range links {
		g.Go(func() (err error) {
			links[i], err = readOldLink(ctx, b, chain.LastNumber-uint64(i))
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	linkOf := map[string]catalog.ChainLink{chain.Newest.Key: chain.Newest}
	for _, l := range links {
		linkOf[l.Key] = l
	}
	entries := []catalog.BackupEntry{}
	for _, o := range objects {
		link := linkOf[o.Key]
		link.Key = o.Key
		entries = append(entries, catalog.BackupEntry{
			Key: o.Key, Saved: SavedAt(link), Bytes: o.Size, MissingBlobs: link.Lacks, Archived: o.Archived,
			Kept: catalog.Chain{Kept: chain.Newest.Kept}.Keeps(o.Key),
		})
	}
	return entries, nil
}

// SavedAt returns the time in the name of a backup, unless an earlier wrong clock has pushed the names into the future.
func SavedAt(l catalog.ChainLink) time.Time {
	at, _ := catalog.ParseCatalogKey(l.Key)
	if !l.At.IsZero() && at.Sub(l.At) > time.Minute {
		return l.At
	}
	return at
}
