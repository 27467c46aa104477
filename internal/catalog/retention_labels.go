package catalog

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A LabelFilter lists the labels that a package must have to match a retention rule, as sorted lines of the form KEY=PATTERN.
// It is a string so that rules stay comparable. The empty filter matches every package.
type LabelFilter string

// Pairs returns the conditions in the form KEY=PATTERN.
func (f LabelFilter) Pairs() []string {
	if f == "" {
		return nil
	}
	return strings.Split(string(f), "\n")
}

// Patterns returns the pattern for each label key.
func (f LabelFilter) Patterns() map[string]string {
	patterns := map[string]string{}
	for _, pair := range f.Pairs() {
		key, pattern, _ := strings.Cut(pair, "=")
		patterns[key] = pattern
	}
	return patterns
}

// with returns the filter with one more condition.
func (f LabelFilter) with(pair string) (LabelFilter, error) {
	key, pattern, _ := strings.Cut(pair, "=")
	key, pattern = strings.TrimSpace(key), strings.TrimSpace(pattern)
	if key == "" || pattern == "" || strings.Contains(pair, "\n") {
		return "", fmt.Errorf("label %.40q: expected KEY=VALUE, such as channel=nightly", pair)
	}
	if f.Patterns()[key] != "" {
		return "", errmsg.New(nil, remedy.Say("write a separate rule for each value"), "label %.40q appears twice", key)
	}
	pairs := append(f.Pairs(), key+"="+pattern)
	slices.Sort(pairs)
	return LabelFilter(strings.Join(pairs, "\n")), nil
}
