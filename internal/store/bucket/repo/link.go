// Package repo implements the backup repository inside a bucket, as specified in FORMAT.md. It checks who owns the bucket, reads and
// writes the backup chain, verifies and deletes blobs, and tracks failures. Packages replication and bucketbackup decide when to do
// so. All types are safe for concurrent use.
package repo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
)

// A Catalog is the part of the local catalog that work on the bucket needs.
type Catalog interface {
	ClusterID() catalog.ClusterID
	Bucket() catalog.Bucket
	InPush(d catalog.Digest) (bool, error)
}

// ErrNoBucket says that the cluster has no bucket.
var ErrNoBucket = errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep bucket set URL`"), "no backup location is configured")

// A Link follows the bucket of the catalog.
type Link struct {
	Catalog Catalog
	Access  bucket.Access
	Mark    func(context.Context, []catalog.ObjectMark) error // commits the marks
	Cached  func(catalog.Blob) bool                           // reports whether the disk cache has an answer from this packed form
	Rate    func() int64                                      // bytes per second for Pace; nil or 0 means no limit

	// These set the reserve of a directory.
	CatalogSize func() int64 // estimates the bytes of the next catalog backup
	PushLimit   float64      // the used share of a data disk at which the node rejects pushes

	mu       sync.Mutex
	store    *Store
	failures map[Work]failure
	stuck    map[catalog.Digest]failure // see NoteBlob
	limiter  *rate.Limiter              // see Pace
}

// State returns the catalog's record of the bucket. A nil Link has none.
func (l *Link) State() catalog.Bucket {
	if l == nil {
		return catalog.Bucket{}
	}
	return l.Catalog.Bucket()
}

// Current returns the present bucket. It sends no request.
func (l *Link) Current() (*Store, error) {
	state := l.State()
	if state.URL == "" {
		return nil, ErrNoBucket
	}
	l.mu.Lock()
	s := l.store
	l.mu.Unlock()
	if s != nil && s.Number == state.Number && s.url == state.URL {
		return s, nil
	}
	s, err := l.Open(state.URL)
	if err != nil {
		return nil, err
	}
	s.Number = state.Number
	l.replace(s)
	return s, nil
}

// Open opens any bucket with the credentials of this node. The caller closes it.
func (l *Link) Open(url string) (*Store, error) { return l.open(url, l.Access) }

// OpenNew is Open for a bucket that the cluster is about to claim. Unlike Open, it can use an empty directory.
func (l *Link) OpenNew(url string) (*Store, error) {
	access := l.Access
	access.MayBeEmpty = true
	return l.open(url, access)
}

func (l *Link) open(url string, access bucket.Access) (*Store, error) {
	u, err := bucket.Parse(url)
	if err != nil {
		return nil, err
	}
	b, err := bucket.Open(u, access)
	if err != nil {
		return nil, err
	}
	return &Store{Bucket: b, url: url, catalog: l.Catalog, ownerCheck: newCachedCheck(), deleteCheck: newCachedCheck()}, nil
}

// Close closes the idle connections, and forgets the failures.
func (l *Link) Close() { l.replace(nil) }

func (l *Link) replace(s *Store) {
	l.mu.Lock()
	old := l.store
	l.store, l.failures, l.stuck = s, nil, nil
	l.mu.Unlock()
	if old != nil {
		old.Close()
	}
}

// Work is a kind of use of the bucket. One kind may fail while others succeed, for example because a permission is missing.
type Work string

// Kinds of work.
const (
	Reach   Work = "access"
	Read    Work = "read"
	Upload  Work = "upload"
	Delete  Work = "delete"
	Backup  Work = "backup"
	Compare Work = "comparison"
	Purges  Work = "upload of the purge list"
	Probe   Work = "write test"
)

const (
	outageAfter = 30 * time.Second // a shorter outage is not reported
	forgetAfter = 5 * time.Minute  // if a failure is not repeated
	maxStuck    = 1000             // further blobs are recorded at a later attempt
)

type failure struct {
	err         error
	first, last time.Time
}

// Note records the result of work. The first error of a series stays while its remedy applies, so that the text of an alarm does not change all the time.
func (l *Link) Note(w Work, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, ErrNoBucket) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	f, failed := l.failures[w]
	switch {
	case err == nil && failed && w == Reach: // the other failures probably had the same cause
		l.failures = nil
		return
	case err == nil:
		delete(l.failures, w)
		return
	case l.failures == nil:
		l.failures = map[Work]failure{}
	}
	if time.Since(f.last) > forgetAfter {
		f = failure{}
	}
	l.failures[w] = f.repeated(err)
}

// NoteBlob records that no node could upload a blob. Neither time nor other uploads end this problem, only a call with a nil error.
func (l *Link) NoteBlob(d catalog.Digest, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, ErrNoBucket) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, outage := l.failures[Reach] // then the blob is not the cause
	switch f, known := l.stuck[d]; {
	case err == nil:
		delete(l.stuck, d)
	case !outage && (known || len(l.stuck) < maxStuck):
		if l.stuck == nil {
			l.stuck = map[catalog.Digest]failure{}
		}
		l.stuck[d] = f.repeated(err)
	}
}

// Unreachable reports whether this node's latest check of its access has failed, and the owner of the bucket was not the reason.
func (l *Link) Unreachable() bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	f, failed := l.failures[Reach]
	return failed && !errors.Is(f.err, ErrNotOwner)
}

func (f failure) repeated(err error) failure {
	if needsOperator(err) && !needsOperator(f.err) {
		f = failure{}
	}
	if needsOperator(err) && errmsg.RemedyOf(err) != errmsg.RemedyOf(f.err) { // as when a missing directory is back, but empty
		f.err = err
	}
	return failure{cmp.Or(f.err, err), cmp.Or(f.first, time.Now()), time.Now()}
}

func (f failure) needsAlarm() bool { return needsOperator(f.err) || f.last.Sub(f.first) >= outageAfter }

func needsOperator(err error) bool {
	return errors.Is(err, bucket.ErrRefused) || errors.Is(err, bucket.ErrArchived) || errors.Is(err, ErrNotOwner)
}

// Problem returns why this node cannot use the bucket, or an empty text. failing is also true if an outage has only just begun.
func (l *Link) Problem() (text string, failing bool) {
	failing, err := l.worstFailure()
	if err != nil {
		text = errmsg.Line(err)
	}
	return text, failing
}

// Err returns the error that Problem describes, or nil.
func (l *Link) Err() error {
	if l == nil {
		return nil
	}
	_, err := l.worstFailure()
	return err
}

func (l *Link) worstFailure() (failing bool, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.failures, func(_ Work, f failure) bool { return time.Since(f.last) > forgetAfter })
	for _, w := range slices.Sorted(maps.Keys(l.failures)) {
		switch f := l.failures[w]; {
		case w == Reach && needsOperator(f.err): // such an error explains itself
			return true, f.err
		case f.needsAlarm():
			return true, fmt.Errorf("%s failed: %w", w, f.err)
		}
	}
	for _, d := range slices.SortedFunc(maps.Keys(l.stuck), func(a, b catalog.Digest) int { return slices.Compare(a[:], b[:]) }) {
		if f := l.stuck[d]; f.needsAlarm() {
			return true, fmt.Errorf("%s failed: %w", Upload, f.err)
		}
	}
	return len(l.failures)+len(l.stuck) > 0, nil
}

// Fails reports whether one of some kinds of work fails because the bucket refuses this node or does not answer it.
func (l *Link) Fails(kinds ...Work) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(kinds, func(w Work) bool {
		f, failed := l.failures[w]
		return failed && f.last.After(f.first) && (errors.Is(f.err, bucket.ErrRefused) || errors.Is(f.err, bucket.ErrUnavailable) || w == Reach && !errors.Is(f.err, ErrNotOwner))
	})
}
