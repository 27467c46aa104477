package missing

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// IgnoreModules adds and removes patterns for names that ListMissing omits. It ignores patterns to add that exist, and
// patterns to remove that do not.
func (s *Service) IgnoreModules(ctx context.Context, r api.IgnoreRequest) (api.IgnoredModules, error) {
	if err := s.cluster.ConfirmApplied(ctx); err != nil { // the command replaces all patterns
		return api.IgnoredModules{}, err
	}
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeatureRules); err != nil {
		return api.IgnoredModules{}, fmt.Errorf("ignoring modules %w", err)
	}
	old := s.fsm.Settings().IgnoredModules
	next := slices.Clone(old)
	for _, p := range r.Add {
		if p = strings.TrimSpace(p); strings.Trim(p, "*") == "" {
			return api.IgnoredModules{}, fmt.Errorf("pattern %q: expected a file name such as ntdll.pdb, or a pattern such as driver*.pdb: %w", p, catalog.ErrInvalid)
		}
		if !slices.ContainsFunc(next, equalsFold(p)) {
			next = append(next, p)
		}
	}
	for _, p := range r.Remove {
		next = slices.DeleteFunc(next, equalsFold(strings.TrimSpace(p)))
	}
	if !slices.Equal(old, next) {
		slices.Sort(next)
		if _, err := s.cluster.Propose(ctx, raftfsm.ChangeSettings{IgnoredModules: &next}); err != nil {
			return api.IgnoredModules{}, err
		}
	}
	return api.IgnoredModules{Ignored: append([]string{}, next...)}, nil
}

// equalsFold returns a function that reports whether a pattern equals p, ignoring case.
func equalsFold(p string) func(string) bool {
	return func(other string) bool { return strings.EqualFold(p, other) }
}
