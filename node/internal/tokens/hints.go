package tokens

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/spelling"
)

// Limits on the search for similar product names.
const (
	maxCompared = 20_000 // existing product names to compare with
	maxSearches = 5      // unknown products that get a suggestion
)

// hints returns notes and warnings for the operator if a new token's scope grants more or less access than they might expect.
func (r *Registry) hints(g catalog.Grant) api.LimitHints {
	h := api.LimitHints{Warnings: r.unknownProducts(g.Products)}
	if open := r.cfg.Catalog.Access().OpenSources(); open != "" && g.HasAnonymousSources() {
		h.Notes = append(h.Notes, open)
	}
	if g.Role != catalog.RoleReader { // the remaining hints are about debugging
		return h
	}
	scope := g.Scope()
	if a := r.cfg.Catalog.Access(); len(scope.Products) > 0 && a.API && !a.Debuggers {
		h.Notes = append(h.Notes, "anyone who knows a build ID can download the symbols of any product without a token; to require one, run `symkeep cluster access --debuggers token`")
	}
	if scope.LacksSystem() {
		h.Notes = append(h.Notes, h.Advisories.Add("stack traces also need system libraries", remedy.AddSystem.With()))
	}
	var public, others []string
	for _, u := range r.cfg.Catalog.Upstreams() {
		switch {
		case !scope.Limited() || u.HiddenFrom(scope, r.cfg.Catalog.Access()):
		case u.IsPreset() || u.Own:
			public = append(public, u.Name)
		default:
			others = append(others, u.Name)
		}
	}
	if public != nil {
		h.Notes = append(h.Notes, "the token can also read symbols from these upstreams: "+strings.Join(public, ", "))
	}
	if others != nil {
		h.Warnings = append(h.Warnings, "the token can also read these upstreams, which may contain private symbols and source files: "+strings.Join(others, ", ")+
			"; to hide an internal server, run its `symkeep upstream add` command again with `--own --replace`")
	}
	return h
}

// unknownProducts returns a warning for each product that has no packages, with the closest existing name. It skips the system product,
// because hints recommends adding it.
func (r *Registry) unknownProducts(products []string) (warnings []string) {
	for _, p := range products {
		next, err := r.cfg.Catalog.ProductNames(p, 1)
		exists := slices.Contains(next, p)
		if err != nil || exists || p == catalog.SystemProduct {
			continue
		}
		text := fmt.Sprintf("product %q has no packages yet", p)
		if len(warnings) < maxSearches {
			if known, _ := r.cfg.Catalog.ProductNames("", maxCompared); len(known) > 0 {
				text += fmt.Sprintf("; the closest match is %q", nearest(p, known))
			}
		}
		if strings.ContainsAny(p, "*?,;") {
			text += "; it counts as one name, not as a pattern or a list"
		}
		warnings = append(warnings, text)
	}
	return warnings
}

// nearest returns the name that the user most likely meant, ignoring case. text may be a pattern or a list, of which only the first item
// is used. A name that matches the pattern wins, and otherwise the one with the smallest edit distance.
func nearest(text string, names []string) string {
	first, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(text), ";", ","), ",")
	pattern := catalog.NewPattern(strings.TrimSpace(first))
	for _, name := range names {
		if pattern.Match(strings.ToLower(name)) {
			return name
		}
	}
	return spelling.Closest(first, names)
}
