package bucket

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"time"

	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
)

const (
	attempts     = 4
	firstPause   = 25 * time.Millisecond
	longestPause = 10 * time.Second // during an outage
)

// retry repeats a request while the bucket is unavailable. It gives up soon, because callers have their own queues and deadlines.
func retry(ctx context.Context, request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		if errors.Is(err, watchdog.ErrStalled) {
			attempt++ // a stall takes long, so it counts twice
		}
		if err == nil || attempt >= attempts || !errors.Is(classify(err), ErrUnavailable) {
			return err
		}
		pause := firstPause << (attempt - 1)
		if !sleep.For(ctx, pause+rand.N(pause)) {
			return err
		}
	}
}

// read runs a read request with retries, and waits out an outage for as long as Access.Patience allows. If only this object keeps
// failing, it reports the object as corrupt. Errors include advice for the user.
func (b *Bucket) read(ctx context.Context, key string, request func() error) error {
	o := outage{bucket: b, verb: "read", key: key}
	for {
		err := retry(ctx, request)
		if ctx.Err() == nil && mayBeCorruption(err) {
			err = b.recheck(ctx, key, request, err)
		}
		if err == nil {
			b.reads.lastKey.Store(&key)
		}
		if !o.wait(ctx, err) {
			return b.explain(ctx, o.verb, key, err)
		}
	}
}

// An outage is the time for which one read has failed without progress.
type outage struct {
	bucket    *Bucket
	verb, key string
	began     time.Time // zero before the first failure
}

// wait pauses and returns true if Access.Patience allows another attempt after err.
func (o *outage) wait(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil {
		return false
	}
	if !errors.Is(classify(err), ErrUnavailable) || errors.Is(err, errReplaced) {
		return false
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound { // probably a typing error
		return false
	}
	if o.began.IsZero() {
		o.began = time.Now()
	}
	a, lasted := o.bucket.access, time.Since(o.began)
	if lasted >= a.Patience {
		return false
	}
	if a.Waiting != nil {
		a.Waiting(o.bucket.explain(ctx, o.verb, o.key, err))
	}
	return sleep.For(ctx, min(time.Second+lasted/2, longestPause, a.Patience-lasted))
}
