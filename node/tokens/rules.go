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

// AddJobRule stores a rule for CI jobs. If this node does not reach the issuer, the answer has a warning.
func (r *Registry) AddJobRule(ctx context.Context, req api.JobRule) (api.JobRule, error) {
	if err := r.confirm(ctx); err != nil {
		return api.JobRule{}, err
	}
	slices.Sort(req.Products)
	rule := catalog.JobRule{
		Issuer: req.Issuer, Audience: req.Audience, Claims: oidc.RequireVerified(req.Claims),
		Grant: catalog.Grant{Role: req.Role, Products: slices.Compact(req.Products), NoSources: req.NoSources},
		Label: req.Label, Creator: access.CallerOf(ctx).Origin.String(), Created: fault.Now().UTC().Truncate(time.Second),
		Wildcards: oidc.HasWildcard(req.Claims), KeysURL: req.KeysURL, PersonalTokenMillis: req.PersonalTokenMillis,
	}
	if err := oidc.CheckRule(rule); err != nil {
		return api.JobRule{}, err
	}
	others, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return api.JobRule{}, err
	}
	unreachable := r.verifier.Probe(ctx, oidc.SignerOf(rule))
	if unreachable != nil && !errors.Is(unreachable, catalog.ErrUnavailable) {
		return api.JobRule{}, unreachable
	}
	id := jobRuleID(rule)
	revoked, err := r.changeRule(ctx, id, rule, raftfsm.PutJobRule{ID: id, Rule: rule})
	if err != nil {
		return api.JobRule{}, err
	}
	r.cfg.Logger.Info("trust rule added", "rule", id, "issuer", rule.Issuer, "claims", rule.Claims, "role", string(rule.Role), "creator", rule.Creator)
	added := api.NewJobRule(id, rule)
	added.LimitHints = r.hints(rule.Grant)
	added.Warnings = slices.Concat(added.Warnings, overlapWarnings(id, rule, others), revoked)
	if rule.PersonalTokenMillis > 0 && r.cfg.SignIn == nil {
		added.Warnings = append(added.Warnings, "personal tokens require single sign-on, but this node was started without --login-issuer")
	}
	added.Warning = r.cfg.Catalog.Access().GrantBypass(rule.Grant)
	if unreachable != nil {
		added.Warning = strings.TrimSuffix(catalog.Text(unreachable)+"; "+added.Warning, "; ")
	}
	return added, nil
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

// jobRuleID returns the id of a rule. Rules with the same conditions and the same grant have the same id.
func jobRuleID(r catalog.JobRule) string {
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
	revoked, err := r.changeRule(ctx, id, catalog.JobRule{}, raftfsm.RemoveJobRule{ID: id})
	if err != nil {
		return api.JobRule{}, err
	}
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
	var labelled []string
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		if name != "" && rules[id].Label == name {
			labelled = append(labelled, id)
		}
	}
	switch len(labelled) {
	case 0:
		return "", fmt.Errorf("trust rule %.64q: no rule has this ID or label; see `symkeep cluster trust list`: %w", name, catalog.ErrNotFound)
	case 1:
		return labelled[0], nil
	}
	return "", fmt.Errorf("%d trust rules have the label %.64q; specify one of their IDs: %s: %w", len(labelled), name, strings.Join(labelled, ", "), catalog.ErrConflict)
}

// ExchangeToken returns a token for a CI job if a rule allows it. The error wraps api.ErrRefused if no rule does, or if the
// job's own token is not valid.
func (r *Registry) ExchangeToken(ctx context.Context, req api.ExchangeRequest) (api.ExchangeResponse, error) {
	issuer, err := oidc.IssuerOf(req.IDToken)
	if err != nil {
		return api.ExchangeResponse{}, fmt.Errorf("%w: %w", err, api.ErrRefused)
	}
	claimed := oidc.UnverifiedClaims(req.IDToken)
	login := describeLogin(issuer, claimed, claimed.IsPerson())
	defer func() { audit.DescribeLogin(ctx, login) }()
	if err := r.confirm(ctx); err != nil {
		return api.ExchangeResponse{}, err
	}
	grant, who, err := r.admitJob(ctx, issuer, req.IDToken)
	if who.login.Verified {
		login = who.login
	}
	switch {
	case errors.Is(err, catalog.ErrUnavailable), ctx.Err() != nil:
		r.cfg.Logger.Warn("cannot verify a CI job token", "issuer", issuer, "err", err)
		return api.ExchangeResponse{}, err
	case err != nil:
		r.cfg.Logger.Info("CI job rejected", "issuer", issuer, "err", err)
		return api.ExchangeResponse{}, fmt.Errorf("%w: %w", err, api.ErrRefused)
	}
	token, err := r.jobToken(ctx, issuer, who, grant)
	login.Token = token.ID
	return api.ExchangeResponse{Secret: token.Secret, Expires: token.Expires}, err
}

// describeLogin names a person or a CI job for the audit log.
func describeLogin(issuer string, claims oidc.Claims, isPerson bool) audit.Login {
	name := strings.TrimSpace("CI job " + claims.Job())
	if isPerson {
		name = claims.Person()
	}
	return audit.Login{Name: access.Redact(name), Subject: access.Redact(claims.Subject()), Issuer: access.Redact(issuer)}
}

// admitJob verifies the token of a job or a person. It returns what the rules allow, and to whom.
func (r *Registry) admitJob(ctx context.Context, issuer, token string) (catalog.Grant, holder, error) {
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return catalog.Grant{}, holder{}, fmt.Errorf("%v: %w", err, catalog.ErrUnavailable)
	}
	claims, rules, err := r.verifier.VerifyForRules(ctx, rules, issuer, token)
	if err != nil {
		return catalog.Grant{}, holder{}, err
	}
	var incomplete error
	login := r.cfg.SignIn.Pending(token)
	if login != nil {
		claims, incomplete = login.Complete(claims)
	}
	grant, err := oidc.Match(rules, issuer, claims)
	switch {
	case incomplete != nil && err != nil:
		err = fmt.Errorf("%w; claims may be missing, because %v", err, incomplete)
	case incomplete != nil:
		r.cfg.Logger.Warn("login without userinfo", "issuer", issuer, "err", incomplete)
	}
	isPerson := login != nil || claims.IsPerson()
	verified := describeLogin(issuer, claims, isPerson)
	verified.Verified, verified.Rules = true, oidc.MatchingRules(rules, issuer, claims)
	if isPerson {
		who := holder{label: shorten(catalog.LoginLabel, claims.Person()), subject: claims.Subject(), login: verified}
		if login != nil && r.cfg.Catalog.FeatureLevel() >= raftfsm.FeaturePins {
			who.owner = oidc.OwnerOf(rules, issuer, claims)
		}
		if who.owner != nil {
			who.personalRules = oidc.AllowanceOf(catalog.Token{Owner: who.owner}, rules).Rules
		}
		return grant, who, err
	}
	return grant, holder{label: shorten("CI job", claims.Job()), login: verified}, err
}
