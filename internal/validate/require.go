package validate

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// Values of --require.
const (
	Lines    = "lines"    // every program must have line information
	Stripped = "stripped" // no file may have private symbols or sources
)

// Require returns p with the codes denied that cover what people require of every program. Errors
// wrap catalog.ErrInvalid.
func Require(p catalog.Policy, what []string) (catalog.Policy, error) {
	if len(what) == 0 {
		return p, nil
	}
	deny := slices.Clone(p.Deny)
	for _, w := range what {
		switch strings.ToLower(strings.TrimSpace(w)) {
		case Lines:
			deny = append(deny, CodeNoLines)
		case Stripped:
			deny = append(deny, CodePrivate)
		default:
			return p, fmt.Errorf("require %.80q: expected %s or %s: %w", w, Lines, Stripped, catalog.ErrInvalid)
		}
	}
	return ParsePolicy(p.Allow, deny)
}
