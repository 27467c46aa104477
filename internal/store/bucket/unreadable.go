package bucket

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/sys/sleep"
)

// A server with checksums never sends the bytes of a corrupt object. Instead it fails every read of that object, with a 500 or a
// truncated response. This file distinguishes that from an outage, by reading another object between the attempts.

const (
	minFailureTime = 2 * time.Second // how long an object has to keep failing
	maxFailureTime = 30 * time.Second
	minRechecks    = 3
	maxRechecks    = 8

	controlTimeout = 5 * time.Second // for finding another readable object; also the pause after finding none
	maxControls    = 16              // objects to try
)

// readHistory is what a Bucket remembers about earlier reads.
type readHistory struct {
	lastKey       atomic.Pointer[string]    // of the last successful read
	lastOutage    atomic.Pointer[time.Time] // when no object could be read
	sawUnreadable atomic.Bool
}

// mayBeCorruption reports whether a corrupt object could cause an error. Denied, archived and throttled reads never qualify.
func mayBeCorruption(err error) bool {
	if err == nil || errors.Is(err, errReplaced) {
		return false
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	f := classify(err)
	return errors.Is(f, ErrUnavailable) && !errors.Is(f, errThrottled)
}

// recheck repeats a request that has failed with err. It returns ErrUnreadable if the object is known to exist, and every attempt
// fails while every read of another object succeeds. Otherwise it returns the result of the last attempt.
func (b *Bucket) recheck(ctx context.Context, key string, request func() error, err error) error {
	control := b.findControl(ctx, key)
	if control == "" || !b.isListed(ctx, key) {
		return err
	}
	failureTime := minFailureTime
	if !b.reads.sawUnreadable.Load() { // a patient caller waits longer, but not for each of many objects
		failureTime = min(max(b.access.Patience/10, minFailureTime), maxFailureTime)
	}
	began := time.Now()
	for n := 0; n < minRechecks || time.Since(began) < failureTime; n++ {
		if !sleep.For(ctx, failureTime/maxRechecks) {
			return err
		}
		err = request()
		if !mayBeCorruption(err) || !b.canRead(ctx, control) {
			return err
		}
	}
	b.reads.sawUnreadable.Store(true)
	return &failure{kind: ErrUnreadable, text: "the object is corrupt: reading it keeps failing while other objects can be read (" + classify(err).text + ")"}
}

// isListed reports whether a listing shows the object. A failed read doesn't prove that it exists, because the response "no such
// key" can be truncated like any other.
func (b *Bucket) isListed(ctx context.Context, key string) (listed bool) {
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	_ = b.service.list(ctx, b.url.prefix+key, new(string), func(o Object) bool { // a failed listing shows nothing
		listed = o.Key == b.url.prefix+key
		return !listed
	})
	return listed
}

// findControl returns the key of another object that can be read now, or "" if there is none.
func (b *Bucket) findControl(ctx context.Context, failing string) (control string) {
	if at := b.reads.lastOutage.Load(); at != nil && time.Since(*at) < controlTimeout {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	if last := b.reads.lastKey.Load(); last != nil && *last != failing && b.canRead(ctx, *last) {
		return *last
	}
	tried := 0
	_ = b.service.list(ctx, b.url.prefix, new(string), func(o Object) bool { // a failed listing means an outage
		key := strings.TrimPrefix(o.Key, b.url.prefix)
		if key == failing || o.Size == 0 || o.Archived {
			return true
		}
		if b.canRead(ctx, key) {
			control = key
		}
		tried++
		return control == "" && tried < maxControls
	})
	if control == "" {
		b.reads.lastOutage.Store(new(time.Now()))
	}
	return control
}

// canRead makes one attempt to read the first byte of an object.
func (b *Bucket) canRead(ctx context.Context, key string) bool {
	o, err := b.stat(ctx, key, "bytes=0-0")
	return err == nil && o.Size > 0
}
