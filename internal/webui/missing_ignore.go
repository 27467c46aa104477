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

// ignoreCell marks an ignored symbol, and gives operators a button to ignore any other. The button for a file of the cluster's own
// products ignores only that build, because the next missing build matters.
func ignoreCell(r request, m api.MissingSymbol, ignored []string) Cell {
	switch {
	case catalog.IgnoresSymbol(ignored, m.Module, m.ID):
		return Cell{Text: "ignored", Mark: "quiet"}
	case !r.who.Role.Includes(catalog.RoleOperator):
		return Cell{}
	case m.Own || m.Module == "":
		return ignoreButton("Ignore", m.ID)
	}
	return ignoreButton("Ignore all builds", m.Module)
}

func ignoreButton(text, pattern string) Cell {
	return Cell{Button: &Button{Text: text, Form: "ignore-row", Name: "add", Value: pattern}}
}

// ignoreModules changes which symbols the page omits. It leads back to the list with the same filters. It only adds or removes
// patterns, so it cannot overwrite a change from another tab, and needs no revision.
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
		hidden, err := u.hiddenBy(r, pattern)
		switch {
		case err != nil:
			return o, err
		case len(hidden) > 0:
			done = append(done, describeIgnored(pattern, hidden))
		default:
			o.Warnings = append(o.Warnings, "No missing file matches `"+pattern+"` now. It is saved, so it applies to future requests.")
		}
	}
	o.Text = strings.Join(done, " ")
	_, err := u.api.IgnoreModules(r.Context(), api.IgnoreRequest{Add: patterns})
	return o, err
}

// describeIgnored says what a pattern hides now, and whether it will also hide other builds.
func describeIgnored(pattern string, hidden []api.MissingSymbol) string {
	files := render.Count(len(hidden), "missing file")
	if matchesName := slices.ContainsFunc(hidden, func(m api.MissingSymbol) bool { return !catalog.IgnoresSymbol([]string{pattern}, "", m.ID) }); matchesName {
		return "The list now ignores all builds of " + pattern + ", including future ones. That hides " + files + " now."
	}
	return "The list now ignores the ID " + pattern + ", which hides " + files + ". Other builds are still listed."
}

// hiddenBy returns the symbols that a pattern would hide. It returns an error if the pattern is probably meant for listed symbols,
// but would not hide them.
func (u *UI) hiddenBy(r request, pattern string) ([]api.MissingSymbol, error) {
	if pattern == "" || strings.EqualFold(pattern, namelessModule) {
		return nil, badInputWith("Enter a file name or an ID. To ignore an unknown module, click Ignore in its row.", "Nothing was ignored.")
	}
	found, err := u.api.Missing(r.Context(), api.MissingQuery{Name: pattern, Ignored: true, Limit: api.MaxMissing})
	if err != nil || len(found.Missing) == 0 {
		return nil, err
	}
	example := cmp.Or(found.Missing[0].Module, found.Missing[0].ID)
	hidden := slices.DeleteFunc(found.Missing, func(m api.MissingSymbol) bool { return !catalog.IgnoresSymbol([]string{pattern}, m.Module, m.ID) })
	if len(hidden) == 0 {
		return nil, badInputWith("Enter all of it, or a pattern such as `*"+pattern+"*`.", "Nothing was ignored, because `%s` is only a part of `%s`.", pattern, example)
	}
	return hidden, nil
}
