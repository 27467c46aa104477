package explain

import (
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// isForScopedPush reports whether a pusher with a scoped token asks only for files that its push needs, and by their exact keys.
func isForScopedPush(ctx context.Context, queries []api.FindQuery) bool {
	isScopedPusher := access.CallerOf(ctx).Token.Role.Includes(catalog.RolePusher) && len(access.ScopeOf(ctx).Products) > 0
	return isScopedPusher && !slices.ContainsFunc(queries, func(q api.FindQuery) bool { return !q.Needed || !isSymbolKey(q.Q) })
}

func isSymbolKey(text string) bool {
	query, err := symid.ParseQuery(text)
	isSource := func(k symid.Key) bool { return catalog.SymbolKindOf(k) == catalog.SymbolSource }
	return err == nil && len(query.Keys) > 0 && len(query.IDs) == 0 && !slices.ContainsFunc(query.Keys, isSource)
}

// findNeeded says whether validation will find some files in any product, without describing them.
func (e *Explainer) findNeeded(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error) {
	keys := make([]api.FindQuery, len(queries))
	for i, q := range queries {
		keys[i] = api.FindQuery{Q: q.Q, Brief: true}
	}
	answers, err := e.findKeys(access.WithScope(ctx, catalog.Scope{}), keys)
	for i, a := range answers {
		answers[i] = api.FindResponse{Query: a.Query, Answer: a.Answer, Behind: a.Behind, Keys: []string{}, Found: []api.FoundFile{}}
	}
	return answers, err
}
