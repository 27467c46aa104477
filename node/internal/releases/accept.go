package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/node/cluster"
	"symkeep/raftfsm"
)

// Acceptances returns the acceptances of a product. The error wraps catalog.ErrNotFound if it has neither these nor packages.
func (s *Service) Acceptances(ctx context.Context, name string) (api.Acceptances, error) {
	s.behind(ctx) // another node may have just stored one
	all, err := s.fsm.Acceptances(name)
	if limit := access.ScopeOf(ctx).Products; err == nil && (len(all) == 0 || len(limit) > 0 && !slices.Contains(limit, name)) {
		all, err = []catalog.Acceptance{}, s.withProducts(ctx, func(products map[string]*product) error {
			_, err := findProduct(products, name)
			return err
		})
	}
	return api.Acceptances{Acceptances: all}, err
}

// AcceptGaps stores acceptances, and returns them. The caller has checked the right to push the product.
func (s *Service) AcceptGaps(ctx context.Context, q api.AcceptRequest) (api.Acceptances, error) {
	stored, err := s.Acceptances(ctx, q.Product)
	if err = cmp.Or(cluster.RequireLevel(s.fsm, raftfsm.FeatureReaders), err); err != nil {
		return api.Acceptances{}, err
	}
	list, err := acceptancesOf(q)
	if err != nil {
		return api.Acceptances{}, fmt.Errorf("%v: %w", err, catalog.ErrInvalid)
	}
	origin := access.CallerOf(ctx).Origin
	origin.Job = ""
	by, now := cmp.Or(origin.String(), origin.Addr), time.Now().UTC().Truncate(time.Second)
	for i := range list {
		list[i].By, list[i].At, list[i].Reason = by, now, q.Reason
		err = cmp.Or(err, list[i].Validate())
	}
	if err = cmp.Or(err, checkRoom(slices.Concat(stored.Acceptances, list))); err != nil {
		return api.Acceptances{}, err
	}
	audit.Describe(ctx, "accepted gaps of %s: %s", strings.TrimSpace(q.Product+" "+q.Version), describe(list, q.Reason))
	return s.change(ctx, raftfsm.ChangeAcceptances{Product: q.Product}, list)
}

func acceptancesOf(q api.AcceptRequest) (list []catalog.Acceptance, err error) {
	for _, text := range q.Patterns {
		list = append(list, catalog.Acceptance{Pattern: strings.TrimSpace(text)})
	}
	for _, g := range q.Gaps {
		if !g.Acceptable() || q.Version == "" {
			return nil, fmt.Errorf("cannot accept a gap of the kind %.40q, wanted a version, files, and a gap that is not about a push, a lost file or another build", g.Kind)
		}
		for _, file := range g.Files {
			list = append(list, catalog.Acceptance{Pattern: path.Join(g.Platform, g.Folder, path.Base(file)), Kind: string(g.Kind), Version: q.Version, After: g.After})
		}
	}
	if len(list) == 0 {
		return nil, errors.New("nothing to accept, wanted patterns or gaps")
	}
	return distinct(list), checkPatterns("accept", q.Patterns)
}

// distinct sorts a list, and removes the acceptances that would share a row of the catalog.
func distinct(list []catalog.Acceptance) []catalog.Acceptance {
	compare := func(a, b catalog.Acceptance) int {
		return cmp.Or(cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.After, b.After))
	}
	slices.SortFunc(list, compare)
	return slices.CompactFunc(list, func(a, b catalog.Acceptance) bool { return compare(a, b) == 0 })
}

// checkRoom refuses a request before its first command. Patterns have a lower limit, because each is compared with each gap.
func checkRoom(all []catalog.Acceptance) error {
	all = distinct(all)
	patterns := len(slices.DeleteFunc(all, func(a catalog.Acceptance) bool { return a.Kind != "" }))
	if len(all) > catalog.MaxAcceptances || patterns > api.MaxIgnored {
		return fmt.Errorf("the product would have %d acceptances with %d patterns, wanted at most %d and %d: withdraw some, and accept folders instead: %w",
			len(all), patterns, catalog.MaxAcceptances, api.MaxIgnored, catalog.ErrConflict)
	}
	return nil
}

// WithdrawAcceptances removes acceptances, and returns them. It removes none if a pattern or the version has none.
func (s *Service) WithdrawAcceptances(ctx context.Context, q api.WithdrawRequest) (api.Acceptances, error) {
	stored, err := s.Acceptances(ctx, q.Product)
	if err != nil {
		return api.Acceptances{}, err
	}
	byPattern := map[string][]catalog.Acceptance{}
	var list []catalog.Acceptance
	for _, a := range stored.Acceptances {
		byPattern[foldPattern(a.Pattern)] = append(byPattern[foldPattern(a.Pattern)], a)
		if q.Version != "" && versionKey(q.Product, a.Version) == versionKey(q.Product, q.Version) {
			list = append(list, a)
		}
	}
	notFound := func(what, name string) (api.Acceptances, error) {
		return api.Acceptances{}, fmt.Errorf("no acceptance has the %s %.80q; `symkeep release accepted %s` lists them: %w", what, name, q.Product, catalog.ErrNotFound)
	}
	if len(list) == 0 && (q.Version != "" || len(q.Patterns) == 0) {
		return notFound("version", q.Version)
	}
	for _, text := range q.Patterns {
		found, ok := byPattern[foldPattern(text)]
		if !ok {
			return notFound("pattern", text)
		}
		list, byPattern[foldPattern(text)] = append(list, found...), nil
	}
	list = distinct(list)
	audit.Describe(ctx, "withdrew acceptances of %s: %s", q.Product, describe(list, ""))
	return s.change(ctx, raftfsm.ChangeAcceptances{Product: q.Product, Withdraw: true}, list)
}

// change proposes a command for each part of a list.
func (s *Service) change(ctx context.Context, cmd raftfsm.ChangeAcceptances, list []catalog.Acceptance) (api.Acceptances, error) {
	for rest := list; len(rest) > 0; rest = rest[len(cmd.Acceptances):] {
		cmd.Acceptances = fitting(rest, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return api.Acceptances{}, err
		}
	}
	return api.Acceptances{Acceptances: list}, nil
}

// describe names the first acceptances of a list for the audit log.
func describe(list []catalog.Acceptance, reason string) string {
	var patterns []string
	for _, a := range list {
		patterns = append(patterns, a.Pattern)
	}
	text := render.FirstOf(patterns, 5)
	if reason != "" {
		text += " (" + reason + ")"
	}
	return access.Redact(text)
}
