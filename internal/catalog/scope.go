package catalog

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A Scope is the part of the catalog that a request may read. The zero value is the whole catalog.
type Scope struct {
	Products  Limit // none means all of them
	NoSources bool
	SourcesOf []string // the products that NoSources does not apply to

	// Anonymous is set for a request without a token, unless the cluster is open to it in every respect. It hides only the upstreams
	// that need a token.
	Anonymous bool
}

// Limited reports whether the scope hides any part of the catalog.
func (s Scope) Limited() bool { return len(s.Products) > 0 || s.NoSources }

// Equal reports whether two scopes have the same fields.
func (s Scope) Equal(o Scope) bool {
	sameSources := s.NoSources == o.NoSources && slices.Equal(s.SourcesOf, o.SourcesOf)
	return sameSources && s.Anonymous == o.Anonymous && slices.Equal(s.Products, o.Products)
}

// HidesSourcesOf reports whether the scope hides the source code of a product.
func (s Scope) HidesSourcesOf(product string) bool {
	return s.Products.Excludes(product) || s.NoSources && !slices.Contains(s.SourcesOf, product)
}

// HidesAllSources reports whether the scope includes no source code at all.
func (s Scope) HidesAllSources() bool { return s.NoSources && len(s.SourcesOf) == 0 }

// Sources returns the part of the scope in which source code can be read. It must not be called if HidesAllSources.
func (s Scope) Sources() Scope {
	if !s.NoSources {
		return s
	}
	return Scope{Products: s.SourcesOf}
}

// or returns the scope that includes what either of two scopes does.
func (s Scope) or(o Scope) Scope {
	both := Scope{Products: s.Products.Or(o.Products)}
	var sources Limit
	switch {
	case s.HidesAllSources() && o.HidesAllSources():
		both.NoSources = true
		return both
	case s.HidesAllSources():
		sources = o.Sources().Products
	case o.HidesAllSources():
		sources = s.Sources().Products
	default:
		sources = s.Sources().Products.Or(o.Sources().Products)
	}
	if !sources.Covers(both.Products) {
		both.NoSources, both.SourcesOf = true, sources
	}
	return both
}

// Scope returns what a grant may read where source code needs no token. Besides its own products, a pusher reads the system libraries.
func (g Grant) Scope() Scope {
	switch g.Role.base() {
	case RoleReader:
		return Scope{Products: g.Products, NoSources: g.NoSources}
	case RolePusher:
		return Scope{Products: Limit(g.Products).Or(Limit{SystemProduct})}
	}
	return Scope{}
}

// ClosedScope returns what a grant may read where source code needs a token.
func (g Grant) ClosedScope() Scope {
	scope := g.Scope()
	if !g.HasAnonymousSources() {
		return scope
	}
	scope.NoSources = true
	if len(g.PusherOf) == 0 {
		return scope
	}
	return scope.or(Grant{Role: RolePusher, Products: g.PusherOf}.Scope())
}

// HasAnonymousSources reports whether the grant reads some source files only where requests without a token can.
func (g Grant) HasAnonymousSources() bool { return g.Role == RolePushOnly }

// Scope is Grant.Scope for the token's grant together with its AlsoReads.
func (t Token) Scope() Scope { return t.widen(t.Grant.Scope()) }

// ClosedScope is Grant.ClosedScope for the token's grant together with its AlsoReads.
func (t Token) ClosedScope() Scope { return t.widen(t.Grant.ClosedScope()) }

func (t Token) widen(scope Scope) Scope {
	for _, g := range t.AlsoReads {
		scope = scope.or(g.Scope())
	}
	return scope
}

// ClosesSources reports whether source code and the list of build IDs need a token, even if symbols do not. By default they do
// whenever the API does.
func (a Access) ClosesSources() bool { return a.Sources || a.API && !a.SourcesOpen }

// ClosesAPISources reports whether reading source files through the API requires a token.
func (a Access) ClosesAPISources() bool { return a.Sources || a.API }

// ClosesDebuggerSources reports whether debuggers need a token to read source files.
func (a Access) ClosesDebuggerSources() bool { return a.ClosesSources() || a.Debuggers }

// MayBeSource reports whether a file of this kind is closed together with the sources. Nobody has checked what archives and
// unknown files contain.
func (k FileKind) MayBeSource() bool {
	return k == KindSource || k == KindContainer || k == KindUnknown || k == ""
}

// OpenSources returns a note if the API needs a token but source files do not, or else an empty text.
func (a Access) OpenSources() string {
	if !a.API || a.ClosesDebuggerSources() {
		return ""
	}
	return "anyone can read source files without a token; to require one, run `symkeep cluster access --sources token`"
}

// Bypass returns a warning and its remedy if requests without a token can read the source files or lists that a scope hides.
func (a Access) Bypass(s Scope) (found, do string) {
	flags := ""
	if s.Limited() && !a.API {
		flags = " --api token"
	}
	if s.Limited() && a.SourcesOpen && !a.Debuggers {
		flags += " --sources token"
	}
	if flags == "" {
		return "", ""
	}
	return "the token's scope has no effect while anyone can read without a token", "run `symkeep cluster access" + flags + "`; file shares never check tokens"
}

// GrantBypass is like Bypass, but also covers the push-only restriction, and returns one text.
func (a Access) GrantBypass(g Grant) string {
	if found, do := a.grantBypass(g); found != "" {
		return found + ": " + do
	}
	return ""
}

func (a Access) grantBypass(g Grant) (found, do string) {
	if g.Role == RolePushOnly && !a.API {
		return "the push-only role has no effect while anyone can delete packages without a token", "run `symkeep cluster access --api token`"
	}
	if g.Role != RoleReader { // the products of a pusher still limit its changes
		return "", ""
	}
	return a.Bypass(g.Scope())
}

// FirstBypass returns GrantBypass in two parts, for the first valid token or rule that has one. Otherwise both parts are empty.
func (a Access) FirstBypass(tokens []Token, rules map[string]JobRule, now time.Time) (found, do string) {
	for _, t := range tokens {
		if found, do := a.grantBypass(t.Grant); found != "" && !t.Expired(now) {
			return fmt.Sprintf("token %s (%s): %s", t.ID(), t.Label, found), do
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		if found, do := a.grantBypass(rules[id].Grant); found != "" {
			return "rule " + id + ": " + found, do
		}
	}
	return "", ""
}

// SystemProduct is the product under which people push the libraries of their systems.
const SystemProduct = "system"

// LacksSystem reports whether the scope hides the libraries of the system.
func (s Scope) LacksSystem() bool {
	return len(s.Products) > 0 && !slices.Contains(s.Products, SystemProduct)
}
