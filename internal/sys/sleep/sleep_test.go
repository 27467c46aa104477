package sleep_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/sys/sleep"
)

func TestFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if slept := sleep.For(ctx, time.Second); !slept || time.Since(begun) != time.Second {
			t.Errorf("For(1s) = %t after %s, want true after 1s", slept, time.Since(begun))
		}
		if slept := sleep.For(ctx, time.Hour); slept || time.Since(begun) != time.Minute {
			t.Errorf("For(1h) = %t after %s, want false when the context ends, after 1m", slept, time.Since(begun))
		}
	})
}
