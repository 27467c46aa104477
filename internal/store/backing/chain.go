package backing

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
)

// The objects of the chain. FORMAT.md specifies them.
const (
	HeadKey      = "newest"
	LinkPrefix   = "chain/"
	objectionKey = "objection"

	maxRecord = 128 << 10
)

func linkKey(number uint64) string { return fmt.Sprintf("%s%010d", LinkPrefix, number) }

// readRecord returns nothing for a missing object.
func readRecord(ctx context.Context, b *bucket.Bucket, key string) ([]byte, error) {
	body, _, err := b.Get(ctx, key, 0)
	if errors.Is(err, bucket.ErrMissing) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxRecord))
}

func writeRecord[T catalog.ChainLink | Objection](ctx context.Context, b *bucket.Bucket, key string, record T) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return b.Put(ctx, key, bytes.NewReader(append(data, '\n')), int64(len(data)+1))
}

// readLink returns the zero link if the object is missing or damaged.
func readLink(ctx context.Context, b *bucket.Bucket, key string) (catalog.ChainLink, error) {
	data, err := readRecord(ctx, b, key)
	if err != nil {
		return catalog.ChainLink{}, err
	}
	return parseLink(key, data)
}

func parseLink(key string, data []byte) (l catalog.ChainLink, err error) {
	err = json.Unmarshal(data, &l)
	if l.Layout > catalog.ChainLayout {
		return catalog.ChainLink{}, problem{bucket.ErrRefused,
			fmt.Sprintf("the bucket has layout %d, but this program knows only %d: use a newer version of symkeep", l.Layout, catalog.ChainLayout)}
	}
	valid := err == nil && l.Number > 0 && (key == HeadKey || key == linkKey(l.Number)) && isCatalog(l.Key) && (l.Previous == "" || isCatalog(l.Previous))
	for _, k := range l.Kept {
		valid = valid && isCatalog(k.Key)
	}
	if !valid {
		return catalog.ChainLink{}, nil
	}
	return l, nil
}

func isCatalog(key string) bool {
	_, ok := catalog.ParseCatalogKey(key)
	return ok
}

// NewestLink returns the end of the chain, or the zero link if the bucket has none. named is false if HeadKey does not name this
// link, because a writer was interrupted, an old request arrived late, or the object was lost.
func NewestLink(ctx context.Context, b *bucket.Bucket) (newest catalog.ChainLink, named bool, err error) {
	if newest, err = readLink(ctx, b, HeadKey); err != nil {
		return newest, false, err
	}
	next := newest.Number + 1
	if newest.Number == 0 {
		err = b.List(ctx, LinkPrefix, func(o bucket.Object) error {
			if number, err := strconv.ParseUint(strings.TrimPrefix(o.Key, LinkPrefix), 10, 64); err == nil {
				next = max(next, number)
			}
			return nil
		})
	}
	for named = true; err == nil; next++ {
		var l catalog.ChainLink
		if l, err = readLink(ctx, b, linkKey(next)); l.Number == 0 {
			break
		}
		newest, named = l, false
	}
	return newest, named, err
}

// Predecessor returns the link of the backup before l. Its key is empty if there is none. It has only a key if its object is lost,
// or if the backup is older than the chain.
func Predecessor(ctx context.Context, b *bucket.Bucket, l catalog.ChainLink) (catalog.ChainLink, error) {
	for number := l.Number; number > 1; number-- {
		before, err := readLink(ctx, b, linkKey(number-1))
		if err != nil && !errors.Is(err, bucket.ErrArchived) || before.Key == l.Previous {
			return before, err
		}
		if before.Key != l.Key { // the link of a take-over repeats the key
			break
		}
	}
	return catalog.ChainLink{Key: l.Previous}, nil
}

// Publish makes a link the end of the chain. The catalog must have the link already, so that any leader can repeat this.
func (s *Store) Publish(ctx context.Context, l catalog.ChainLink) error {
	if err := writeRecord(ctx, s.Bucket, linkKey(l.Number), l); err != nil {
		return err
	}
	return writeRecord(ctx, s.Bucket, HeadKey, l)
}

// An Objection says that a displaced cluster runs, and may need any object.
type Objection struct {
	Against uint64 `json:"against"`          // number of the link that has displaced it
	From    string `json:"from"`             // names one of its nodes
	Backup  string `json:"backup,omitempty"` // key of its own newest backup
}

// StandingObjection returns the objection to a chain. From is empty if there is none, or if a take-over has ended it.
func StandingObjection(ctx context.Context, b *bucket.Bucket, newest catalog.ChainLink) (Objection, error) {
	data, err := readRecord(ctx, b, objectionKey)
	if errors.Is(err, bucket.ErrArchived) { // a cluster that still objects replaces an object that it cannot read
		err = nil
	}
	if o := parseObjection(data); o.Against >= newest.TakeOver {
		return o, err
	}
	return Objection{}, err
}

func parseObjection(data []byte) (o Objection) {
	if json.Unmarshal(data, &o) != nil || catalog.CheckText("from", o.From, 500) != nil || o.Backup != "" && !isCatalog(o.Backup) {
		return Objection{}
	}
	return o
}

// Object writes an objection. It is the only change that a displaced cluster makes.
func (s *Store) Object(ctx context.Context, o Objection) error {
	return writeRecord(ctx, s.Bucket, objectionKey, o)
}
