package repo

import (
	"context"
	"time"

	"symkeep/internal/sys/sleep"
)

const (
	paceCredit = 100 * time.Millisecond // of unused time that uploads may catch up, because sleeps end late
	ratePoll   = time.Second
)

// Pace waits until this node may send that many more bytes to the bucket. All uploads share the rate, in the order of their calls.
// If the rate changes, the waiting calls return.
func (l *Link) Pace(ctx context.Context, bytes int) error {
	if l.Rate == nil {
		return nil
	}
	rate := l.Rate()
	if rate <= 0 {
		return nil
	}
	for due := l.book(bytes, rate); time.Now().Before(due) && l.Rate() == rate; {
		if !sleep.For(ctx, min(time.Until(due), ratePoll)) {
			return ctx.Err()
		}
	}
	return nil
}

// book returns when bytes may be sent.
func (l *Link) book(bytes int, rate int64) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if earliest := time.Now().Add(-paceCredit); rate != l.bookedRate || l.booked.Before(earliest) {
		l.booked, l.bookedRate = earliest, rate
	}
	l.booked = l.booked.Add(time.Duration(float64(bytes) / float64(rate) * float64(time.Second)))
	return l.booked
}
