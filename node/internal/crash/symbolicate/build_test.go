package symbolicate

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestTurns expects that one small build may run beside a large one.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Service{builds: make(chan struct{}, 1), smallBuild: make(chan struct{}, 1)}
		start := func(size int64, want bool) (done func()) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			done, err := s.awaitTurn(ctx, size)
			if (err == nil) != want {
				t.Fatalf("turn for %d bytes: %v, want one: %t", size, err, want)
			}
			return done
		}
		start(smallJob+1, true)
		start(smallJob+1, false)
		done := start(smallJob, true)
		start(smallJob, false)
		done()
		start(smallJob, true)
	})
}
