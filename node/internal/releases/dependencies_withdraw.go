package releases

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// ListDependencies returns the recorded dependencies of a version.
func (s *Service) ListDependencies(ctx context.Context, q api.DependenciesRequest) (api.RecordedDependencies, error) {
	recorded, err := s.recordedDependencies(ctx, q)
	if err != nil {
		return api.RecordedDependencies{}, err
	}
	return s.describeDependencies(ctx, recorded)
}

// WithdrawDependencies removes the dependencies with the given names or IDs, and returns them. It removes none if one is unknown. The
// caller has checked the permission to change the product.
func (s *Service) WithdrawDependencies(ctx context.Context, q api.DependenciesRequest) (out api.RecordedDependencies, err error) {
	if len(q.Files) == 0 {
		return out, fmt.Errorf("the request lists no files: %w", catalog.ErrInvalid)
	}
	if err := cluster.RequireLevel(s.fsm, raftfsm.FeaturePins); err != nil {
		return out, fmt.Errorf("withdrawing a dependency %w", err)
	}
	recorded, err := s.recordedDependencies(ctx, q)
	if err != nil {
		return out, err
	}
	withdrawn, err := selectDependencies(recorded, q)
	if err != nil {
		return out, err
	}
	cmd := raftfsm.WithdrawDependencies{Product: q.Product, Version: catalog.VersionKey(q.Product, q.Version)}
	for pending := withdrawn; len(pending) > 0; pending = pending[len(cmd.Dependencies):] {
		cmd.Dependencies = prefixWithinSize(pending, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return out, err
		}
	}
	audit.Describe(ctx, "withdrew dependencies of %s %s: %s", q.Product, q.Version, render.FirstOf(q.Files, 10))
	return s.describeDependencies(ctx, withdrawn)
}

// recordedDependencies returns the current records of a version that the request may read. For a release, these are the ones that it keeps.
func (s *Service) recordedDependencies(ctx context.Context, q api.DependenciesRequest) ([]catalog.Dependency, error) {
	if q.Product == "" || q.Version == "" {
		return nil, fmt.Errorf("both a product and a version are required: %w", catalog.ErrInvalid)
	}
	if err := s.cluster.ConfirmApplied(ctx); err != nil {
		return nil, err
	}
	var v *selection
	err := s.withProducts(ctx, func(products map[string]*product) (err error) {
		v, err = s.selectVersions(products, api.ReleaseRequest{Product: q.Product, Version: q.Version, Previous: api.NoPrevious})
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.fsm.DependenciesKeptBy(q.Product, v.name, func(p catalog.Package) bool { return !v.release.IsPinned() || find(v.kept, p.ID) != nil })
}

// selectDependencies returns the dependencies that q.Files names, regardless of letter case.
func selectDependencies(recorded []catalog.Dependency, q api.DependenciesRequest) (selected []catalog.Dependency, err error) {
	wanted, known := map[string]bool{}, map[string]bool{}
	for _, file := range q.Files {
		wanted[strings.ToLower(file)] = true
	}
	for _, d := range recorded {
		name, id := strings.ToLower(d.Name), dependencyID(d)
		known[name], known[id] = true, true
		if wanted[name] || wanted[id] {
			selected = append(selected, d)
		}
	}
	for _, file := range q.Files {
		if !known[strings.ToLower(file)] {
			return nil, fmt.Errorf("%s %s has no recorded dependency %.80q; use a name or ID that `symkeep release dependencies` lists: %w",
				q.Product, q.Version, file, catalog.ErrNotFound)
		}
	}
	return selected, nil
}

func dependencyID(d catalog.Dependency) string {
	sum := sha256.Sum256(schema.MustJSON(d.Keys))
	return hex.EncodeToString(sum[:5])
}

// distinct returns one record for each binary, preferring the records that count for the status.
func distinct(records []catalog.Dependency) (unique []catalog.Dependency) {
	position := map[string]int{}
	for _, d := range records {
		id := dependencyID(d)
		at, known := position[id]
		switch {
		case !known:
			position[id], unique = len(unique), append(unique, d)
		case d.Required || unique[at].System == "":
			unique[at] = d
		}
	}
	return unique
}

func (s *Service) describeDependencies(ctx context.Context, recorded []catalog.Dependency) (api.RecordedDependencies, error) {
	list := []api.RecordedDependency{}
	c := checker{fsm: s.fsm.Within(access.ScopeOf(ctx))}
	for _, d := range distinct(recorded) {
		entry := api.RecordedDependency{ID: dependencyID(d), File: d.Name, Platform: platform{d.System, d.Arch}.String()}
		provider := c.lookUpLines(d.Keys)
		for i := 0; provider == nil && i < len(d.Keys); i++ {
			provider = c.servedPart(d.Keys[i], catalog.Digest{})
		}
		if provider != nil {
			entry.Product, entry.Version = provider.from.Product, provider.from.Version
		}
		list = append(list, entry)
	}
	slices.SortStableFunc(list, func(a, b api.RecordedDependency) int { return cmp.Compare(a.File, b.File) })
	return api.RecordedDependencies{Dependencies: list}, c.err
}
