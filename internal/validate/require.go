package validate

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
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
			return p, errmsg.Errorf(catalog.ErrInvalid, "require %.80q: expected %s or %s", w, Lines, Stripped)
		}
	}
	return ParsePolicy(p.Allow, deny)
}
