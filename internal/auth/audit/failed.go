package audit

import (
	"context"
	"fmt"
	"strings"
)

type failedTestKey struct{}

// WithFailedTest returns a context in which TestFailed appends to the text in reason.
func WithFailedTest(ctx context.Context, reason *string) context.Context {
	return context.WithValue(ctx, failedTestKey{}, reason)
}

// TestFailed gives the entry about the request in ctx the outcome Failed, and adds a clause to its Error. It is for tests, which respond
// with status 200 whatever they find. The clause must contain no secret.
func TestFailed(ctx context.Context, format string, args ...any) {
	if reason, ok := ctx.Value(failedTestKey{}).(*string); ok {
		text := strings.TrimPrefix(*reason+"; "+fmt.Sprintf(format, args...), "; ")
		*reason = strings.ToValidUTF8(text[:min(len(text), maxChange)], "")
	}
}
