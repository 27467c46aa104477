package audit

import (
	"context"
	"fmt"
	"strings"
)

// maxChange bounds Entry.Change, in bytes.
const maxChange = 4 << 10

type changeKey struct{}

// WithChange returns a context in which Describe and DescribeSetting append to the text in change.
func WithChange(ctx context.Context, change *string) context.Context {
	return context.WithValue(ctx, changeKey{}, change)
}

// Describe adds a clause to the Change of the entry about the request in ctx, such as "revoked the token nightly". It is for
// facts that the request itself does not show. The clause must contain no secret.
func Describe(ctx context.Context, format string, args ...any) {
	if change, ok := ctx.Value(changeKey{}).(*string); ok {
		text := strings.TrimPrefix(*change+", and "+fmt.Sprintf(format, args...), ", and ")
		*change = strings.ToValidUTF8(text[:min(len(text), maxChange)], "")
	}
}

// DescribeSetting calls Describe with the old and the new value of a setting, if they differ.
func DescribeSetting(ctx context.Context, name, from, to string) {
	quoted := func(value string) string {
		if value == "" {
			return "none"
		}
		return `"` + value + `"`
	}
	if from != to {
		Describe(ctx, "changed %s from %s to %s", name, quoted(from), quoted(to))
	}
}
