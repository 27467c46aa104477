package tokens

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

// ListJobRules returns the rules for CI jobs.
func (r *Registry) ListJobRules(ctx context.Context) (api.JobRules, error) {
	if err := r.confirm(ctx); err != nil {
		return api.JobRules{}, err
	}
	rules, err := r.cfg.Catalog.JobRules()
	list := api.JobRules{Rules: []api.JobRule{}}
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		rule := api.NewJobRule(id, rules[id])
		if oidc.HasWildcard(rule.Claims) && !rule.Wildcards {
			rule.Warning = fmt.Sprintf("rule %s was added by an older version, so its * is not a wildcard; to make it one, remove the rule and add it again", id)
		}
		list.Rules = append(list.Rules, rule)
	}
	return list, err
}

// AddJobRule stores a rule for CI jobs. A new rule needs an unused label, unless it replaces the rules with its label. If
// this node does not reach the issuer, the answer has a warning.
func (r *Registry) AddJobRule(ctx context.Context, req api.JobRule) (api.JobRule, error) {
	if err := r.confirm(ctx); err != nil {
		return api.JobRule{}, err
	}
	rule, err := NewJobRule(ctx, req)
	if err != nil {
		return api.JobRule{}, err
	}
	if req.Replace && rule.Label == "" {
		return api.JobRule{}, errmsg.Errorf(catalog.ErrInvalid, "--replace needs the label of the rule to replace")
	}
	unreachable, err := r.ProbeIssuer(ctx, oidc.SignerOf(rule))
	if err != nil {
		return api.JobRule{}, err
	}
	id := JobRuleID(rule)
	var namesakes []string
	revoked, err := r.changeRule(ctx, id, rule, func(rules map[string]catalog.JobRule) (raftfsm.Command, error) {
		namesakes = othersWithLabel(rules, rule.Label, id)
		isRepeated := rules[id].Label == rule.Label
		if len(namesakes) > 0 && !req.Replace && !isRepeated {
			return nil, errmsg.New(catalog.ErrConflict, remedy.Say("add --replace to remove it, or choose another label to keep both"),
				"a different trust rule (%s) already has the label %q, and would still admit its logins", strings.Join(namesakes, ", "), rule.Label)
		}
		return raftfsm.PutJobRule{ID: id, Rule: rule}, nil
	})
	if err != nil {
		return api.JobRule{}, err
	}
	r.cfg.Logger.Info("trust rule added", "rule", id, "issuer", rule.Issuer, "claims", rule.Claims, "role", string(rule.Role), "creator", rule.Creator)
	added := api.NewJobRule(id, rule)
	added.LimitHints = r.hints(rule.Grant)
	if req.Replace {
		audit.Describe(ctx, "set the trust rule %s (%s)", rule.Label, id)
		if err := r.removeReplaced(ctx, namesakes, &added.LimitHints); err != nil {
			return api.JobRule{}, errmsg.New(nil, remedy.Say("run the command again"),
				"trust rule %s was added, but the old rule may still be active: %w", id, err)
		}
	}
	current, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return api.JobRule{}, err
	}
	for _, other := range othersWithLabel(current, rule.Label, id) {
		added.Warnings = append(added.Warnings, fmt.Sprintf("rule %s has the same label and is still active; to remove it, run this command again with --replace", other))
	}
	added.Warnings = slices.Concat(added.Warnings, r.RuleWarnings(id, rule, current), revoked)
	added.Warning = r.cfg.Catalog.Access().GrantBypass(rule.Grant)
	if unreachable != "" && added.Warning != "" {
		unreachable += "; "
	}
	added.Warning = unreachable + added.Warning
	return added, nil
}

// NewJobRule checks a request, and returns the rule that the catalog stores for it.
func NewJobRule(ctx context.Context, req api.JobRule) (catalog.JobRule, error) {
	slices.Sort(req.Products)
	rule := catalog.JobRule{
		Issuer: req.Issuer, Audience: req.Audience, Claims: oidc.RequireVerified(req.Claims),
		Grant: catalog.Grant{Role: req.Role, Products: slices.Compact(req.Products), NoSources: req.NoSources},
		Label: req.Label, Creator: access.CallerOf(ctx).Origin.String(),
		Wildcards: oidc.HasWildcard(req.Claims), KeysURL: req.KeysURL, PersonalTokenMillis: req.PersonalTokenMillis,
		Created: fault.Now().UTC(), // not rounded, because removeRulesAgain compares it with the time of an earlier removal
	}
	return rule, oidc.CheckRule(rule)
}

// ProbeIssuer fetches the signing keys of an issuer. If it is only unreachable, the result is a warning instead of an error.
func (r *Registry) ProbeIssuer(ctx context.Context, signer oidc.Signer) (warning string, err error) {
	err = r.verifier.Probe(ctx, signer)
	if errors.Is(err, catalog.ErrUnavailable) {
		return errmsg.Line(err), nil
	}
	return "", err
}

// RuleWarnings returns why a new rule may not work as intended. all has the rules that will be in effect with it.
func (r *Registry) RuleWarnings(id string, rule catalog.JobRule, all map[string]catalog.JobRule) []string {
	warnings := overlapWarnings(id, rule, all)
	if rule.PersonalTokenMillis > 0 && r.cfg.SignIn == nil {
		warnings = append(warnings, "personal tokens require single sign-on, but this node was started without --login-issuer")
	}
	return warnings
}

// othersWithLabel returns the sorted IDs of the rules with a label, except for one ID. No rule has the empty label.
func othersWithLabel(rules map[string]catalog.JobRule, label, except string) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		if label != "" && rules[id].Label == label && id != except {
			ids = append(ids, id)
		}
	}
	return ids
}

// removeReplaced removes the rules with these IDs, and adds the consequences to hints.
func (r *Registry) removeReplaced(ctx context.Context, ids []string, hints *api.LimitHints) error {
	ctx = api.WithRevision(ctx, "") // the new rule has outdated the client's revision
	for _, id := range ids {
		removed, err := r.RemoveJobRule(ctx, api.RemoveJobRuleRequest{ID: id})
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		audit.Describe(ctx, "removed the trust rule %s", id)
		hints.Notes = append(hints.Notes, "removed the previous rule with this label, "+id)
		hints.Warnings = append(hints.Warnings, removed.Warnings...)
	}
	return nil
}

// overlapWarnings returns a warning for each rule that lifts the new rule's push-only restriction, or whose restriction the new rule lifts.
func overlapWarnings(id string, rule catalog.JobRule, others map[string]catalog.JobRule) (warnings []string) {
	const format = "a job that matches the push-only rule %s may also match the unrestricted rule %s, which lets it delete packages and read all source files; " +
		"to prevent this, run `symkeep cluster trust remove %[2]s`"
	lifts := func(a, b catalog.JobRule) bool {
		unrestricted := a.Role == catalog.RolePusher || a.Role == catalog.RoleOperator
		return unrestricted && b.Role == catalog.RolePushOnly && oidc.MayOverlap(a, b)
	}
	for _, otherID := range slices.Sorted(maps.Keys(others)) {
		switch other := others[otherID]; {
		case lifts(other, rule):
			warnings = append(warnings, fmt.Sprintf(format, id, otherID))
		case lifts(rule, other):
			warnings = append(warnings, fmt.Sprintf(format, otherID, id))
		}
	}
	return warnings
}

// JobRuleID returns the id of a rule. Rules with the same conditions and the same grant have the same id.
func JobRuleID(r catalog.JobRule) string {
	r.Label, r.Creator, r.Created = "", "", time.Time{}
	r.PersonalTokenMillis = 0 // adding the rule again changes the limit
	b, err := json.Marshal(r)
	if err != nil {
		panic(err) // all its fields are texts
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:6])
}

// RemoveJobRule removes a rule for CI jobs, given its ID or label.
func (r *Registry) RemoveJobRule(ctx context.Context, req api.RemoveJobRuleRequest) (api.JobRule, error) {
	if err := r.confirm(ctx); err != nil {
		return api.JobRule{}, err
	}
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return api.JobRule{}, err
	}
	id, err := findRule(rules, req.ID)
	if err != nil {
		return api.JobRule{}, err
	}
	rule := rules[id]
	revoked, err := r.changeRule(ctx, id, catalog.JobRule{}, func(map[string]catalog.JobRule) (raftfsm.Command, error) {
		return raftfsm.RemoveJobRule{ID: id}, nil
	})
	if err != nil {
		return api.JobRule{}, err
	}
	audit.RuleRemoved(ctx, id)
	r.cfg.Logger.Info("trust rule removed", "rule", id, "issuer", rule.Issuer, "by", access.CallerOf(ctx).Origin.String())
	removed := api.NewJobRule(id, rule)
	removed.Warnings = revoked
	return removed, nil
}

// findRule returns the ID of the rule that has this ID, or else of the only rule that has this label.
func findRule(rules map[string]catalog.JobRule, name string) (string, error) {
	if _, found := rules[name]; found {
		return name, nil
	}
	labelled := othersWithLabel(rules, name, "")
	switch len(labelled) {
	case 0:
		return "", errmsg.New(catalog.ErrNotFound, remedy.Say("see `symkeep cluster trust list`"), "no trust rule has the ID or label %.64q", name)
	case 1:
		return labelled[0], nil
	}
	return "", errmsg.New(catalog.ErrConflict, remedy.Say("specify one of their IDs: %s", strings.Join(labelled, ", ")),
		"%d trust rules have the label %.64q", len(labelled), name)
}
