package missing

import (
	"context"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// IgnoreModules adds and removes patterns for names that ListMissing omits. It ignores patterns to add that exist, and
// patterns to remove that do not.
func (s *Service) IgnoreModules(ctx context.Context, r api.IgnoreRequest) (api.IgnoredModules, error) {
	var next []string
	_, err := cluster.ChangeSettings(ctx, s.cluster, s.fsm, catalog.SectionIgnored, func() (_ raftfsm.Command, err error) {
		old := s.fsm.Settings().IgnoredModules
		if next, err = ChangedPatterns(old, r); err != nil || slices.Equal(old, next) {
			return nil, err
		}
		slices.Sort(next)
		return raftfsm.ChangeSettings{IgnoredModules: &next}, nil
	})
	if err != nil {
		return api.IgnoredModules{}, err
	}
	return api.IgnoredModules{Ignored: append([]string{}, next...)}, nil
}

// ChangedPatterns returns a copy of the patterns with the changes of a request.
func ChangedPatterns(old []string, r api.IgnoreRequest) ([]string, error) {
	next := slices.Clone(old)
	for _, p := range r.Add {
		if p = strings.TrimSpace(p); strings.Trim(p, "*") == "" {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "pattern %q: expected a file name such as ntdll.pdb, or a pattern such as driver*.pdb", p)
		}
		if !slices.ContainsFunc(next, equalsFold(p)) {
			next = append(next, p)
		}
	}
	for _, p := range r.Remove {
		next = slices.DeleteFunc(next, equalsFold(strings.TrimSpace(p)))
	}
	return next, nil
}

// equalsFold returns a function that reports whether a pattern equals p, ignoring case.
func equalsFold(p string) func(string) bool {
	return func(other string) bool { return strings.EqualFold(p, other) }
}
