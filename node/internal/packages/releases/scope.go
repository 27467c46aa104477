package releases

import (
	"context"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// withLookupScope returns the context in which the files of a product's version are looked up by their exact IDs. Whoever can push the
// product finds them in all products, because retention keeps only the dependencies that a check has found. The result must not
// be used to select products or versions.
func withLookupScope(ctx context.Context, product string) context.Context {
	if !access.CallerOf(ctx).Token.MayChange(product) {
		return ctx
	}
	return access.WithScope(ctx, catalog.Scope{})
}

// newChecker returns a checker for the files of a product, without a version or a report.
func (s *Service) newChecker(ctx context.Context, product string) *checker {
	lookups := access.ScopeOf(withLookupScope(ctx, product))
	return &checker{fsm: s.fsm.Within(lookups), readable: access.ScopeOf(ctx).Products}
}
