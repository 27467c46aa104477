package releases

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// maxRetryable is how many of a product's newest failed packages Retryable examines.
const maxRetryable = 50

// Retryable returns the packages of p's product that failed because they were pushed before the debug files in p, and that would be good
// after a retry. It omits those whose binaries p has too.
func (s *Service) Retryable(ctx context.Context, p catalog.Package) ([]catalog.PackageID, error) {
	candidates, err := s.failedForLackOfLines(ctx, p.Product)
	if err != nil || len(candidates) == 0 {
		return nil, err
	}
	good, err := s.content(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	supplied := newBuildIndex(good.programs())
	getsLines := func(g *program) bool {
		other := supplied.find(g.main)
		return g.main.needsLines && other != nil && other.debugPart() != nil
	}
	isNotPushedAgain := func(g *program) bool {
		other := supplied.find(g.main)
		return other == nil || g.main.image && !other.main.image
	}
	c := checker{fsm: s.fsm.Within(access.ScopeOf(ctx))}
	var ids []catalog.PackageID
	for _, failed := range candidates {
		programs := failed.programs()
		if slices.ContainsFunc(programs, getsLines) && slices.ContainsFunc(programs, isNotPushedAgain) && c.canRetry(failed) {
			ids = append(ids, failed.ID)
		}
	}
	return ids, c.err
}

// failedForLackOfLines returns the recent failed packages of a product that have no other errors, the oldest first.
func (s *Service) failedForLackOfLines(ctx context.Context, name string) (found []*content, err error) {
	var ids []catalog.PackageID
	err = s.withProduct(ctx, name, func(p *product) {
		for _, e := range p.recentPushes() {
			if e.state == catalog.StateFailed {
				ids = append(ids, e.id)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	for _, id := range ids[max(0, len(ids)-maxRetryable):] {
		c, err := s.content(ctx, id)
		switch {
		case errors.Is(err, catalog.ErrNotFound): // it has just expired
		case err != nil:
			return nil, err
		case c.lacksOnlyLines:
			found = append(found, c)
		}
	}
	return found, nil
}

// canRetry reports whether good packages now have the line information for lack of which a package has failed.
func (c *checker) canRetry(failed *content) bool {
	if failed.State != catalog.StateFailed || !failed.lacksOnlyLines {
		return false
	}
	needed, served := 0, 0
	for i := range failed.parts {
		if p := &failed.parts[i]; p.needsLines {
			needed++
			if c.lookUpLines(p.wants) != nil {
				served++
			}
		}
	}
	needsAll := slices.Contains(catalog.PolicyOf(failed.Judged).Deny, validate.CodeNoLines)
	if served == 0 || needsAll && served < needed {
		return false
	}
	stored, err := c.fsm.HasFiles(failed.ID)
	c.err = cmp.Or(c.err, err)
	return stored
}
