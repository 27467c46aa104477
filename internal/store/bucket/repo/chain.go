package repo

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
)

// The objects of the chain. FORMAT.md specifies them.
const (
	HeadKey      = "newest"
	LinkPrefix   = "chain/"
	ObjectionKey = "objection"
)

// linkKey returns the object key of the backup chain's link with this number. The keys sort in numeric order.
func linkKey(number uint64) string { return fmt.Sprintf("%s%010d", LinkPrefix, number) }

// maxUnreadableLinks ends the search for the last link on a server that fails even for keys that do not exist.
const maxUnreadableLinks = 4

// A Chain is what a bucket says about its newest backup.
type Chain struct {
	Newest     catalog.ChainLink // the last readable link; zero if there is none
	LastNumber uint64            // of the last link; greater than Newest.Number if that link is unreadable
	Published  bool              // Newest is stored both under its number and under HeadKey, or there is no chain
	Objection  Objection         // zero if there is none, or if a take-over has ended it
	Unreadable []string          // keys of the objects above that are corrupt or archived
}

// Displaces reports whether the chain ends with a link that another cluster wrote, given that this cluster's newest link is own.
func (c Chain) Displaces(own catalog.ChainLink) bool {
	return c.Newest.Displaces(own) || c.LastNumber > own.Number
}

// LastKey names the end of the chain in messages: its catalog, or the link itself if that is unreadable.
func (c Chain) LastKey() string {
	if c.LastNumber > c.Newest.Number {
		return linkKey(c.LastNumber)
	}
	return c.Newest.Key
}

// ReadChain finds the end of the chain and the objection to it. Missing and unreadable objects are not errors.
func ReadChain(ctx context.Context, b *bucket.Bucket) (Chain, error) {
	var c Chain
	head, err := readLink(ctx, b, HeadKey)
	if err := c.tolerate(HeadKey, err); err != nil {
		return c, err
	}
	c.Newest, c.LastNumber = head, head.Number
	first := head.Number
	if first == 0 {
		first, err = highestListedLink(ctx, b)
		if err != nil {
			return c, err
		}
	}
	// HeadKey is behind if a writer was interrupted, or if an old request arrived late.
	for number := first; ; number++ {
		link, err := readLink(ctx, b, linkKey(number))
		if errors.Is(err, bucket.ErrMissing) && number > head.Number {
			break
		}
		if err != nil && len(c.Unreadable) > maxUnreadableLinks {
			return c, err
		}
		if err := c.tolerate(linkKey(number), err); err != nil {
			return c, err
		}
		c.LastNumber = number
		c.Published = err == nil && number == head.Number
		if link.Number > c.Newest.Number {
			c.Newest = link
		}
	}
	if c.LastNumber == 0 {
		c.Published = true
	}
	objection, err := readObjection(ctx, b)
	if objection.Against >= c.Newest.TakeOver {
		c.Objection = objection
	}
	err = c.tolerate(ObjectionKey, err)
	return c, err
}

// tolerate records an unreadable object and ignores a missing one. It returns any other error.
func (c *Chain) tolerate(key string, err error) error {
	switch {
	case isUnreadable(err):
		c.Unreadable = append(c.Unreadable, key)
		return nil
	case errors.Is(err, bucket.ErrMissing):
		return nil
	}
	return err
}

// highestListedLink returns the highest link number that a listing shows. It returns at least 1, because listings may omit
// objects.
func highestListedLink(ctx context.Context, b *bucket.Bucket) (uint64, error) {
	highest := uint64(1)
	err := b.List(ctx, LinkPrefix, func(o bucket.Object) error {
		if number, err := strconv.ParseUint(strings.TrimPrefix(o.Key, LinkPrefix), 10, 64); err == nil {
			highest = max(highest, number)
		}
		return nil
	})
	return highest, err
}

// readOldLink reads the link with the given number. If it is missing or unreadable, it returns the zero link and no error.
func readOldLink(ctx context.Context, b *bucket.Bucket, number uint64) (catalog.ChainLink, error) {
	link, err := readLink(ctx, b, linkKey(number))
	if errors.Is(err, bucket.ErrMissing) || isUnreadable(err) {
		return link, nil
	}
	return link, err
}

// Predecessor returns the link of the backup before l. Its key is empty if there is none. It has only a key if its object is lost,
// or if the backup is older than the chain.
func Predecessor(ctx context.Context, b *bucket.Bucket, l catalog.ChainLink) (catalog.ChainLink, error) {
	for number := l.Number; number > 1; number-- {
		before, err := readOldLink(ctx, b, number-1)
		if err != nil || before.Key == l.Previous {
			return before, err
		}
		if before.Key != l.Key { // the link of a take-over repeats the key
			break
		}
	}
	return catalog.ChainLink{Key: l.Previous}, nil
}

// HasTraceOf reports whether a bucket has a link, or at least its catalog. If not, the link's cluster has probably never written to it.
func HasTraceOf(ctx context.Context, b *bucket.Bucket, l catalog.ChainLink) (bool, error) {
	if l.Number == 0 {
		return false, nil
	}
	found, err := HasLink(ctx, b, l)
	if err != nil || found {
		return found, err
	}
	_, err = b.Stat(ctx, l.Key)
	if errors.Is(err, bucket.ErrMissing) {
		return false, nil
	}
	return err == nil, err
}

// HasLink reports whether a link is part of the chain in a bucket.
func HasLink(ctx context.Context, b *bucket.Bucket, l catalog.ChainLink) (bool, error) {
	found, err := readOldLink(ctx, b, l.Number)
	return found.Is(l), err
}

// Publish makes a link the end of the chain. The catalog must have the link already, so that any leader can repeat this.
func (s *Store) Publish(ctx context.Context, l catalog.ChainLink) error {
	if err := writeRecord(ctx, s.Bucket, linkKey(l.Number), l); err != nil {
		return err
	}
	return writeRecord(ctx, s.Bucket, HeadKey, l)
}

// An Objection tells the bucket's owner that a displaced cluster is still running and may need any object, so nothing may be
// deleted.
type Objection struct {
	Against uint64 `json:"against"`          // number of the link that has displaced it
	From    string `json:"from"`             // names one of its nodes
	Backup  string `json:"backup,omitempty"` // key of its own newest backup
}

// WriteObjection stores an objection in the bucket. It is the only write that a displaced cluster makes. The zero Objection clears
// it.
func (s *Store) WriteObjection(ctx context.Context, o Objection) error {
	return writeRecord(ctx, s.Bucket, ObjectionKey, o)
}
