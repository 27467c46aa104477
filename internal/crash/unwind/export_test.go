package unwind

import (
	"context"

	"symkeep/internal/api"
)

// Walk walks all threads of a crash at once.
func Walk(ctx context.Context, crash *api.Crash, load func(module int) (Module, error)) ([][]Frame, error) {
	return Prepare(crash, load).Walk(ctx, crash.Threads)
}
