package agent

import (
	"context"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// A checkLister is a server that lists the codes it knows.
type checkLister interface {
	Findings(ctx context.Context) (api.FindingsResponse, error)
}

// unsupported explains why a server refused to open a package as invalid: if it does not know a
// code of the policy, it runs a former version. Otherwise it returns err.
func unsupported(ctx context.Context, s Server, p catalog.Policy, err error) error {
	l, ok := s.(checkLister)
	if !ok || p.IsZero() {
		return err
	}
	table, listErr := l.Findings(ctx)
	if listErr != nil {
		return err
	}
	for _, code := range slices.Concat(p.Deny, p.Allow) {
		if slices.ContainsFunc(table.Findings, func(c catalog.Check) bool { return c.Code == code }) {
			continue
		}
		if code == validate.CodePrivate { // a push without the check could publish private files
			return fmt.Errorf("%s: the server does not support --require %s, so nothing was sent: upgrade the server: %w", s.Base(), validate.Stripped, catalog.ErrConflict)
		}
		what := "the finding code " + code
		if code == validate.CodeNoLines {
			what = "--require " + validate.Lines
		}
		return fmt.Errorf("%s: the server does not support %s: upgrade the server, or push without this option: %w", s.Base(), what, catalog.ErrConflict)
	}
	return err
}
