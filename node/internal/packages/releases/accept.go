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
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm"
)

// Acceptances lists a product's accepted gaps and patterns. The error wraps catalog.ErrNotFound if the product is outside the
// caller's scope, or has neither acceptances nor packages.
func (s *Service) Acceptances(ctx context.Context, name string) (api.Acceptances, error) {
	s.behind(ctx) // waits for the catalog to catch up, because another node may have just stored an acceptance
	all, err := s.fsm.Acceptances(name)
	if err != nil {
		return api.Acceptances{}, err
	}
	if inScope(ctx, name) && len(all) > 0 {
		return api.Acceptances{Acceptances: all}, nil
	}
	err = s.withProducts(ctx, func(products map[string]*product) error {
		_, err := findProduct(products, name)
		return err
	})
	return api.Acceptances{Acceptances: []catalog.Acceptance{}}, err
}

func inScope(ctx context.Context, product string) bool {
	allowed := access.ScopeOf(ctx).Products
	return len(allowed) == 0 || slices.Contains(allowed, product)
}

// AcceptGaps validates the patterns and gaps in a request, stores them as acceptances, and returns them together with the number
// of gaps that each pattern matches. The caller must have checked the permission to push the product.
func (s *Service) AcceptGaps(ctx context.Context, q api.AcceptRequest) (api.Acceptances, error) {
	warning, err := s.newProductWarning(ctx, q.Product)
	if err != nil {
		return api.Acceptances{}, err
	}
	stored, err := s.fsm.Acceptances(q.Product)
	if err != nil {
		return api.Acceptances{}, err
	}
	list, err := requestedAcceptances(q)
	if err != nil {
		return api.Acceptances{}, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	if len(q.Gaps) > 0 {
		list, err = withPaths(q, list)
		if err != nil {
			return api.Acceptances{}, err
		}
	}
	origin := access.CallerOf(ctx).Origin
	origin.Job = ""
	by := cmp.Or(origin.String(), origin.Addr)
	now := time.Now().UTC().Truncate(time.Second)
	for i := range list {
		list[i].By, list[i].At, list[i].Reason = by, now, q.Reason
		list[i].KnownSystem = s.fsm.Raised() && namesSystemWithRelatives(list[i].Pattern)
		if err := list[i].Validate(); err != nil {
			return api.Acceptances{}, err
		}
	}
	if err := checkAcceptanceLimits(slices.Concat(stored, list)); err != nil {
		return api.Acceptances{}, err
	}
	result := api.Acceptances{Acceptances: list, Warning: warning}
	if len(q.Gaps) > 0 {
		result.ReachAdvice = describeReach(q, list)
		result.Reach = result.ReachAdvice.Text
	}
	if len(q.Patterns) > 0 && warning == "" {
		result.Matches, result.Checked, err = s.countMatches(ctx, q.Product, q.Patterns)
		if err != nil {
			return api.Acceptances{}, err
		}
	}
	audit.Describe(ctx, "accepted gaps of %s: %s", strings.TrimSpace(q.Product+" "+q.Version), describe(list, q.Reason))
	return result, s.proposeAcceptances(ctx, raftfsm.ChangeAcceptances{Product: q.Product}, list)
}

// newProductWarning returns a warning if a product has no packages yet, because its name may be misspelled. Otherwise it returns "".
func (s *Service) newProductWarning(ctx context.Context, name string) (warning string, err error) {
	if strings.TrimSpace(name) == "" {
		return "", errmsg.Errorf(catalog.ErrInvalid, "the product name is empty")
	}
	s.behind(ctx) // waits for the catalog to catch up
	err = s.withProducts(ctx, func(products map[string]*product) error {
		if products[name] == nil {
			warning = fmt.Sprintf("product %.80q has no packages yet, so this applies from its first push; %s", name, productAdvice(products, name))
		}
		return nil
	})
	return warning, err
}

// withPaths replaces each acceptance of a file name with a scoped acceptance for each of its paths.
func withPaths(q api.AcceptRequest, list []catalog.Acceptance) ([]catalog.Acceptance, error) {
	paths := map[catalog.Acceptance][]string{}
	for _, g := range q.Gaps {
		for _, file := range g.Paths {
			a := acceptanceFor(g, file, q.Version)
			paths[a] = append(paths[a], file)
		}
	}
	var scoped []catalog.Acceptance
	for _, a := range list {
		if a.Kind == "" {
			scoped = append(scoped, a)
			continue
		}
		if len(paths[a]) == 0 {
			return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("send the gaps as the release check returns them"), "the gap of %.80q has no paths", a.Pattern)
		}
		for _, file := range paths[a] {
			a.Path = path.Clean(file)
			scoped = append(scoped, a)
		}
	}
	return uniqueAcceptances(scoped), nil
}

// acceptanceFor returns the acceptance for one file of a gap. Its pattern has the form PLATFORM/NAME or PLATFORM/DIRECTORY/NAME.
func acceptanceFor(g api.ReleaseGap, file, version string) catalog.Acceptance {
	return catalog.Acceptance{Pattern: path.Join(g.Platform, g.Folder, path.Base(file)), Kind: string(g.Kind), Version: version, After: g.After}
}

// requestedAcceptances converts a request into one acceptance per pattern and per file of each gap. It rejects empty requests,
// invalid patterns, and kinds of gaps that cannot be accepted.
func requestedAcceptances(q api.AcceptRequest) (list []catalog.Acceptance, err error) {
	for _, text := range q.Patterns {
		list = append(list, catalog.Acceptance{Pattern: strings.TrimSpace(text)})
	}
	for _, g := range q.Gaps {
		if !g.Acceptable() || q.Version == "" {
			return nil, fmt.Errorf("cannot accept this %.40q gap: a version and file names are required, and failed or "+
				"unfinished pushes, lost files and mismatched builds can never be accepted", g.Kind)
		}
		for _, file := range g.Files {
			list = append(list, acceptanceFor(g, file, q.Version))
		}
	}
	if len(list) == 0 {
		return nil, errmsg.New(nil, remedy.Say("specify patterns or gaps"), "there is nothing to accept")
	}
	return uniqueAcceptances(list), checkPatterns("accept", q.Patterns)
}

// uniqueAcceptances sorts list in place and removes entries with the same catalog key.
func uniqueAcceptances(list []catalog.Acceptance) []catalog.Acceptance {
	compare := func(a, b catalog.Acceptance) int { return cmp.Compare(a.Key(), b.Key()) }
	slices.SortFunc(list, compare)
	return slices.CompactFunc(list, func(a, b catalog.Acceptance) bool { return compare(a, b) == 0 })
}

// checkAcceptanceLimits returns an error if a product would have too many acceptances. It runs before anything is stored. Patterns
// have a lower limit, because every pattern is matched against every gap.
func checkAcceptanceLimits(all []catalog.Acceptance) error {
	all = uniqueAcceptances(all)
	patterns := len(slices.DeleteFunc(all, func(a catalog.Acceptance) bool { return a.Kind != "" }))
	if len(all) > catalog.MaxAcceptances || patterns > api.MaxIgnored {
		return errmsg.New(catalog.ErrConflict, remedy.Say("withdraw some, and accept whole directories instead"),
			"the product would have %d accepted gaps, including %d patterns, but the limits are %d and %d",
			len(all), patterns, catalog.MaxAcceptances, api.MaxIgnored)
	}
	return nil
}

// WithdrawAcceptances deletes the acceptances with the requested patterns or version, and returns them. If any pattern or the
// version matches nothing, it returns an error and deletes nothing.
func (s *Service) WithdrawAcceptances(ctx context.Context, q api.WithdrawRequest) (api.Acceptances, error) {
	stored, err := s.Acceptances(ctx, q.Product)
	if err != nil {
		return api.Acceptances{}, err
	}
	byPattern := map[string][]catalog.Acceptance{}
	var list []catalog.Acceptance
	for _, a := range stored.Acceptances {
		selected := (q.OnlyVersion == "" || q.OnlyVersion == a.Version) && (q.OnlyPath == "" || q.OnlyPath == a.Path)
		if selected {
			byPattern[foldPattern(a.Pattern)] = append(byPattern[foldPattern(a.Pattern)], a)
		}
		if q.Version != "" && catalog.VersionKey(q.Product, a.Version) == catalog.VersionKey(q.Product, q.Version) {
			list = append(list, a)
		}
	}
	notFound := func(what, name string) (api.Acceptances, error) {
		return api.Acceptances{}, errmsg.New(catalog.ErrNotFound, remedy.ListAccepted.With(render.CommandLine(q.Product)), "no accepted gap matches the %s %.80q", what, name)
	}
	if len(list) == 0 && (q.Version != "" || len(q.Patterns) == 0) {
		return notFound("version", q.Version)
	}
	for _, text := range q.Patterns {
		found, ok := byPattern[foldPattern(text)]
		if !ok {
			return notFound("pattern", text)
		}
		list = append(list, found...)
		byPattern[foldPattern(text)] = nil
	}
	list = uniqueAcceptances(list)
	audit.Describe(ctx, "withdrew acceptances of %s: %s", q.Product, describe(list, ""))
	return api.Acceptances{Acceptances: list}, s.proposeAcceptances(ctx, raftfsm.ChangeAcceptances{Product: q.Product, Withdraw: true}, list)
}

// proposeAcceptances commits cmd for all acceptances in list, split into batches that fit into one Raft command.
func (s *Service) proposeAcceptances(ctx context.Context, cmd raftfsm.ChangeAcceptances, list []catalog.Acceptance) error {
	for rest := list; len(rest) > 0; rest = rest[len(cmd.Acceptances):] {
		cmd.Acceptances = prefixWithinSize(rest, raftfsm.MaxCommandBytes/2)
		if _, err := s.cluster.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}

// describe formats the first few patterns and the reason for the audit log, with secrets redacted.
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

// Alerts returns which builds of a product can turn red.
func (s *Service) Alerts(ctx context.Context, product string) (api.ReleaseAlerts, error) {
	_, unknown := s.Acceptances(ctx, product) // the same products are visible
	row, err := s.fsm.ProductRow(product)
	isSetInAdvance := errors.Is(unknown, catalog.ErrNotFound) && row.IgnoresMainGaps && inScope(ctx, product)
	if unknown != nil && !isSetInAdvance {
		return api.ReleaseAlerts{}, unknown
	}
	return api.ReleaseAlerts{Product: product, IgnoreMainGaps: row.IgnoresMainGaps}, err
}

// SetAlerts changes that. The caller must have checked the permission to push the product.
func (s *Service) SetAlerts(ctx context.Context, q api.ReleaseAlerts) (_ api.ReleaseAlerts, err error) {
	if q.Warning, err = s.newProductWarning(ctx, q.Product); err != nil {
		return q, err
	}
	_, err = s.cluster.Propose(ctx, raftfsm.SetGapAlerts{Product: q.Product, Off: q.IgnoreMainGaps})
	return q, err
}
