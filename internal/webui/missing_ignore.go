package webui

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const missingPath = "/ui/missing"

// namelessModule is shown in place of a name that no request contained.
const namelessModule = "unknown"

// withIgnoreState marks the cell of an ignored symbol, and gives operators a button to ignore any other.
func withIgnoreState(r request, c Cell, m api.MissingSymbol, ignored []string) Cell {
	switch {
	case catalog.IgnoresSymbol(ignored, m.Module, m.ID):
		c.Badge = "ignored"
	case r.who.Role.Includes(catalog.RoleOperator):
		c.Button = &Button{Text: "Ignore", Form: "ignore-row", Name: "add", Value: cmp.Or(m.Module, m.ID)}
	}
	return c
}

// ignoreModules changes which symbols the page omits. It leads back to the list with the same filters.
func (u *UI) ignoreModules(r request) (outcome, error) {
	o := outcome{Next: missingPath}
	if next := r.param("next"); next != "" {
		o.Next = localPath(next)
	}
	if pattern := r.param("remove"); pattern != "" {
		o.Text = "The list no longer ignores " + pattern + "."
		_, err := u.api.IgnoreModules(r.Context(), api.IgnoreRequest{Remove: []string{pattern}})
		return o, err
	}
	patterns := r.list("add")
	if r.param("row") != "" || len(patterns) == 0 { // the name in a row may contain commas
		patterns = []string{r.param("add")}
	}
	var done []string
	for _, pattern := range patterns {
		hidden, err := u.countIgnored(r, pattern)
		switch {
		case err != nil:
			return o, err
		case hidden > 0:
			done = append(done, "The list now ignores "+pattern+", which matches "+render.Count(hidden, "missing file")+".")
		default:
			o.Warnings = append(o.Warnings, "No missing file matches `"+pattern+"` now. It is saved, so it applies to future requests.")
		}
	}
	o.Text = strings.Join(done, " ")
	_, err := u.api.IgnoreModules(r.Context(), api.IgnoreRequest{Add: patterns})
	return o, err
}

// countIgnored returns how many symbols a pattern would hide. It returns an error if the pattern is probably meant for listed symbols,
// but would not hide them.
func (u *UI) countIgnored(r request, pattern string) (int, error) {
	if pattern == "" || strings.EqualFold(pattern, namelessModule) {
		return 0, badInputWith("Enter a file name or an ID. To ignore an unknown module, click Ignore in its row.", "Nothing was ignored.")
	}
	found, err := u.api.Missing(r.Context(), api.MissingQuery{Name: pattern, Ignored: true, Limit: api.MaxMissing})
	if err != nil || len(found.Missing) == 0 {
		return 0, err
	}
	example := cmp.Or(found.Missing[0].Module, found.Missing[0].ID)
	hidden := slices.DeleteFunc(found.Missing, func(m api.MissingSymbol) bool { return !catalog.IgnoresSymbol([]string{pattern}, m.Module, m.ID) })
	if len(hidden) == 0 {
		return 0, badInputWith("Enter all of it, or a pattern such as `*"+pattern+"*`.", "Nothing was ignored, because `%s` is only a part of `%s`.", pattern, example)
	}
	return len(hidden), nil
}
