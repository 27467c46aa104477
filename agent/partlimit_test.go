package agent

import (
	"testing"

	blob "symkeep/internal/api/upload"
)

// TestPartLimitBehindProxy sends 1 GB past body limits, and counts the parts that exceed them.
func TestPartLimitBehindProxy(t *testing.T) {
	for _, tt := range []struct {
		name        string
		fail        func(*partLimit, int64)
		maxFailures int
	}{
		{"status 413", (*partLimit).rejected, 5},
		{"dropped connection", (*partLimit).dropped, 10},
	} {
		for _, bodyLimit := range []int64{minPartLimit, 64 << 10, 300_000, 512 << 10, 999_999} {
			limit, failures := newPartLimit(), 0
			for sent := int64(0); sent < 1e9 && failures <= tt.maxFailures; {
				size := limit.current()
				if size > bodyLimit {
					tt.fail(limit, size)
					failures++
					continue
				}
				limit.succeeded(size)
				sent += size
			}
			if failures > tt.maxFailures || limit.current() < bodyLimit/2 {
				t.Errorf("%s above %d bytes: %d failures and a final size of %d, want at most %d and half the limit or more",
					tt.name, bodyLimit, failures, limit.current(), tt.maxFailures)
			}
		}
	}
}

// TestPartLimitRecovers expects an equally quick recovery from each of many dropped connections, up to a known body limit.
func TestPartLimitRecovers(t *testing.T) {
	limited := newPartLimit()
	limited.rejected(600_000)
	for want, limit := range map[int64]*partLimit{blob.MaxPartBytes: newPartLimit(), 300_000: limited} {
		for i, size := range []int64{70_000, want, 70_000, want, want, want} {
			limit.dropped(size)
			for range 12 {
				limit.succeeded(limit.current())
			}
			if got := limit.current(); got != want {
				t.Errorf("size 12 parts after fault %d = %d, want %d", i, got, want)
			}
		}
	}
}
