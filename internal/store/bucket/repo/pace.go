package repo

import (
	"context"
	"math"
	"time"

	"golang.org/x/time/rate"

	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/sleep"
)

// ratePoll is how often a waiting upload checks whether the rate limit has changed.
const ratePoll = time.Second

// Pace waits until this node may send that many more bytes to the bucket, at most bucket.PacedPiece. All uploads share the rate
// limit, in the order of their calls. If the limit changes, waiting calls return early.
func (l *Link) Pace(ctx context.Context, bytes int) error {
	if l.Rate == nil {
		return nil
	}
	limit := l.Rate()
	if limit <= 0 {
		return nil
	}
	reservation := l.limiterFor(limit).ReserveN(time.Now(), bytes)
	for reservation.Delay() > 0 && l.Rate() == limit {
		if !sleep.For(ctx, min(reservation.Delay(), ratePoll)) {
			reservation.Cancel()
			return ctx.Err()
		}
	}
	return nil
}

// limiterFor returns the shared limiter. It replaces the limiter when the rate changes, so that old reservations cause no delay.
func (l *Link) limiterFor(bytesPerSecond int64) *rate.Limiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limiter == nil || l.limiter.Limit() != rate.Limit(bytesPerSecond) {
		burst := min(bytesPerSecond/10, math.MaxInt32) // lets uploads catch up after a sleep that ended late
		l.limiter = rate.NewLimiter(rate.Limit(bytesPerSecond), max(int(burst), bucket.PacedPiece))
	}
	return l.limiter
}
