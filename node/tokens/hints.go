package tokens

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/spelling"
)

// Bounds of the search for the nearest name.
const (
	maxCompared = 20_000 // products of the cluster
	maxSearches = 5      // products of the grant
)

// hints tells an operator how a new limit may give less or more than it seems to.
func (r *Registry) hints(g catalog.Grant) api.LimitHints {
	h := api.LimitHints{Warnings: r.unknownProducts(g.Products)}
	scope := g.Scope()
	if scope.LacksSystem() {
		h.Notes = append(h.Notes, "stack traces also need system libraries; if you push them under the product name system, add `--product system`")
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

// unknownProducts returns a warning for each product without a package. The product system needs none, because hints suggests it.
func (r *Registry) unknownProducts(products []string) (warnings []string) {
	for _, p := range products {
		if next, err := r.cfg.Catalog.ProductNames(p, 1); err != nil || slices.Contains(next, p) || p == catalog.SystemProduct {
			continue
		}
		text := fmt.Sprintf("product %q has no packages yet", p)
		if len(warnings) < maxSearches {
			if known, _ := r.cfg.Catalog.ProductNames("", maxCompared); len(known) > 0 {
				text += fmt.Sprintf("; the closest match is %q", nearest(p, known))
			}
		}
		if strings.ContainsAny(p, "*?,;") {
			text += "; patterns and lists are not supported, so repeat --product for each name"
		}
		warnings = append(warnings, text)
	}
	return warnings
}

// nearest returns the name that somebody most likely meant with a text, which may be a list of patterns in any letter case.
func nearest(text string, names []string) (best string) {
	first, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(text), ";", ","), ",")
	pattern, least := catalog.NewPattern(strings.TrimSpace(first)), 0
	for _, name := range names {
		lower := strings.ToLower(name)
		if pattern.Match(lower) {
			return name
		}
		d := 2 * spelling.Distance(first, lower)
		if strings.HasPrefix(lower, first) {
			d = min(d, 3) // between one and two wrong letters
		}
		if best == "" || d < least {
			best, least = name, d
		}
	}
	return best
}
