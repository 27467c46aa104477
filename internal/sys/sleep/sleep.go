// Package sleep lets a loop wait between two rounds without outliving its context.
package sleep

import (
	"context"
	"time"
)

// For waits for d. It returns early, with false, if ctx ends before.
func For(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return ctx.Err() == nil
	}
}
