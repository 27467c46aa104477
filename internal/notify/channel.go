package notify

import (
	"errors"
	"net/textproto"
	"slices"
	"time"
)

// A channelState decides which notices may be sent on one channel now. While the receiver accepts notices,
// several are sent at the same time. Otherwise one notice at a time tests whether the receiver works again.
type channelState struct {
	busy         map[uint64]bool // notices that are being sent, by Seq
	works        bool            // the receiver accepted or refused the last notice; false at the start
	failures     int             // number of failures since then
	again        time.Time       // time of the next test
	tried        uint64          // the notice of the last test
	answered     bool            // the receiver answered this notice, so the next test uses another notice
	probeTimeout time.Duration   // how long to wait for a test before another notice tests the receiver
}

// ready reports whether next would return a notice.
func (t *channelState) ready(now time.Time) bool {
	return len(t.busy) < parallel && (t.works || !now.Before(t.again))
}

// next returns the notices to send now. due has the notices that are due, sorted by Seq.
func (t *channelState) next(due []uint64) []uint64 {
	now := time.Now()
	switch {
	case len(due) == 0 || !t.ready(now):
		return nil
	case t.works:
		due = due[:min(len(due), parallel-len(t.busy))]
	default:
		i := 0
		if t.answered {
			i = max(0, slices.IndexFunc(due, func(seq uint64) bool { return seq > t.tried }))
		}
		due, t.tried, t.again = due[i:i+1], due[i], now.Add(t.probeTimeout)
	}
	for _, seq := range due {
		t.busy[seq] = true
	}
	return due
}

// finished updates the state after one attempt. It returns the pause until the next test, or 0 if there is
// none. pause computes it from the number of failures and the last error.
func (t *channelState) finished(seq uint64, err error, pause func(failures int, err error) time.Duration) time.Duration {
	delete(t.busy, seq)
	now := time.Now()
	switch {
	case !errors.Is(err, ErrDown):
		t.works, t.failures, t.again = true, 0, time.Time{}
	case seq == t.tried || !now.Before(t.again): // otherwise it ran beside a test, whose result counts
		t.works, t.failures, t.tried = false, t.failures+1, seq
		t.answered = errors.As(err, new(*textproto.Error)) || errors.As(err, new(*Answer))
		t.again = now.Add(pause(t.failures, err))
		return t.again.Sub(now)
	}
	return 0
}
