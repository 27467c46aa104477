package agent

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestWindow sends requests over a simulated link, which carries one body after the other.
func TestWindow(t *testing.T) {
	for _, tt := range []struct {
		name            string
		roundTrip       time.Duration
		rate            time.Duration // bytes per second
		requests, bytes int
		total, last     time.Duration // limits for all requests, and for the last one
	}{
		{"small files, far away", time.Second, 1e9, 96, 300_000, 3100 * time.Millisecond, 1100 * time.Millisecond},
		{"1 Gbit/s, far away", 150 * time.Millisecond, 125e6, 1000, 1e6, 8400 * time.Millisecond, time.Second},
		{"50 Mbit/s", 30 * time.Millisecond, 6.25e6, 150, 1e6, 24100 * time.Millisecond, time.Second},
		{"500 kbit/s", time.Second, 62500, 50, 1e6, 850 * time.Second, stallTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, began := newWindow(DefaultConfig().Uploads, tt.roundTrip), time.Now()
			var running sync.WaitGroup
			var busyUntil, last time.Duration
			for range tt.requests {
				release, _ := w.acquire(t.Context(), tt.bytes)
				busyUntil = max(busyUntil, time.Since(began)) + time.Duration(tt.bytes)*time.Second/tt.rate
				took := busyUntil - time.Since(began) + tt.roundTrip
				last = took
				running.Go(func() {
					time.Sleep(took)
					release(nil)
				})
			}
			running.Wait()
			if total := time.Since(began); total > tt.total || last > tt.last {
				t.Errorf("%s: all requests took %s and the last one %s, want at most %s and %s", tt.name, total, last, tt.total, tt.last)
			}
		})
	}
}
