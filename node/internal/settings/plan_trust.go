package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/tokens"
	"symkeep/raftfsm"
)

// A writtenRule is a trust rule that the file adds, with the path of its entry.
type writtenRule struct {
	catalog.JobRule
	id, path string
}

func (p *planner) readTrust(ctx context.Context, entries []trustEntry) {
	if !p.hasRoom("trust", len(entries), catalog.MaxJobRules) {
		return
	}
	stored := storedEntries(byLabel(p.old.trust), func(id string) trustEntry { return trustEntryOf(p.old.trust[id]) })
	p.next.trust = map[string]catalog.JobRule{}
	var added []writtenRule
	for i, e := range entries {
		path := entryPath("trust", i)
		id, isStored := stored[textOf(e)]
		rule := p.old.trust[id]
		if !isStored {
			var err error
			if rule, err = trustRule(ctx, e); !p.ok(path, err) {
				continue
			}
			id = tokens.JobRuleID(rule)
		}
		if !p.ok(path, p.checkUnique(id, rule)) {
			continue
		}
		p.next.trust[id] = rule
		if _, exists := p.old.trust[id]; !exists {
			added = append(added, writtenRule{rule, id, path})
		}
	}
	p.probeIssuers(ctx, added)
	for _, rule := range added {
		for _, warning := range p.Tokens.RuleWarnings(rule.id, rule.JobRule, p.next.trust) {
			p.warn(rule.path, warning)
		}
	}
}

// trustRule converts an entry that the cluster doesn't have yet.
func trustRule(ctx context.Context, e trustEntry) (rule catalog.JobRule, err error) {
	r := api.JobRule{Label: e.Label, KeysURL: e.KeysURL, Claims: map[string]string{}, NoSources: e.NoSources}
	maps.Copy(r.Claims, e.Claims)
	if r.Issuer, err = (oidc.Project{GitHub: e.GitHub, GitLab: e.GitLab}).Require(e.Issuer, r.Claims); err != nil {
		return rule, err
	}
	if r.Issuer == "" {
		return rule, errors.New("the trust rule needs one of the keys github, gitlab and issuer")
	}
	r.Audience = cmp.Or(e.Audience, oidc.DefaultAudience(r.Issuer))
	if r.Role, err = catalog.ParseRole(e.Role); err != nil {
		return rule, err
	}
	if r.Products, err = catalog.ParseGrantedProducts(e.Products...); err != nil {
		return rule, fmt.Errorf("product %w", err)
	}
	if e.PersonalTokens != "" {
		limit, err := api.ParseLifetime(e.PersonalTokens)
		if err != nil || limit == 0 {
			return rule, errmsg.New(nil, remedy.Say("omit the key to allow none"), "personal-tokens needs a maximum lifetime, such as 90d")
		}
		r.PersonalTokenMillis = limit.Milliseconds()
	}
	rule, err = tokens.NewJobRule(ctx, r)
	rule.Wildcards = rule.Wildcards && !e.LiteralClaims
	return rule, err
}

// checkUnique compares a rule with the earlier ones in the file. Only stored rules may share a label.
func (p *planner) checkUnique(id string, rule catalog.JobRule) error {
	if _, isRepeated := p.next.trust[id]; isRepeated {
		return errors.New("an earlier trust rule has the same conditions and permissions")
	}
	for otherID, other := range p.next.trust {
		bothAreStored := p.old.trust[id].Label == rule.Label && p.old.trust[otherID].Label == rule.Label
		if rule.Label != "" && other.Label == rule.Label && !bothAreStored {
			return fmt.Errorf("an earlier trust rule already has the label %q", rule.Label)
		}
	}
	return nil
}

// probeIssuers contacts each issuer of the rules once.
func (p *planner) probeIssuers(ctx context.Context, rules []writtenRule) {
	type probe struct {
		signer        oidc.Signer
		path, warning string
		err           error
	}
	const maxParallel = 8
	var probes []*probe
	var g errgroup.Group
	g.SetLimit(maxParallel)
	for _, rule := range rules {
		next := &probe{signer: oidc.SignerOf(rule.JobRule), path: rule.path}
		if slices.ContainsFunc(probes, func(earlier *probe) bool { return earlier.signer == next.signer }) {
			continue
		}
		probes = append(probes, next)
		g.Go(func() error {
			next.warning, next.err = p.Tokens.ProbeIssuer(ctx, next.signer)
			return nil
		})
	}
	_ = g.Wait() // each probe has its own error
	for _, done := range probes {
		p.ok(done.path, done.err)
		p.warn(done.path, done.warning)
	}
}

// changeTrust adds the changed rules to the command, and returns their effects.
func (p *planner) changeTrust(ctx context.Context) (effects []string) {
	old, next := p.old.trust, p.next.trust
	if tokens.LocksOut(access.CallerOf(ctx).Token, old, next) {
		p.ok("trust", errmsg.New(nil, remedy.Say("add its replacement first, and remove the old rule after your next login, or run `symkeep cluster trust remove`"),
			"this would remove or change the trust rule that you logged in with"))
	}
	for _, id := range byLabel(old) {
		if _, stays := next[id]; !stays {
			p.command.RemoveRules = append(p.command.RemoveRules, id)
			effects = append(effects, fmt.Sprintf("the old rule %s admits no more logins; CI jobs keep their tokens for up to an hour", cmp.Or(old[id].Label, id)))
		}
	}
	for _, id := range byLabel(next) {
		rule := next[id]
		former, exists := old[id]
		switch {
		case !exists:
			effects = append(effects, fmt.Sprintf("the new rule %s admits logins from %s with the role %s", cmp.Or(rule.Label, id), rule.Issuer, rule.Role))
		case rule.PersonalTokenMillis > former.PersonalTokenMillis:
			effects = append(effects, fmt.Sprintf("the rule %s allows personal tokens that last %s", cmp.Or(rule.Label, id), lifetimeText(rule.PersonalTokenLimit())))
		case rule.Label == former.Label && rule.PersonalTokenMillis == former.PersonalTokenMillis:
			continue
		}
		p.command.PutRules = append(p.command.PutRules, raftfsm.PutJobRule{ID: id, Rule: rule})
	}
	revoked, err := p.Tokens.RevokedBy(p.command.ChangedRules())
	p.revoked, p.err = revoked, cmp.Or(p.err, err)
	if len(revoked) > 0 {
		effects = append(effects, fmt.Sprintf("this revokes %s of %s", render.Count(len(revoked), "personal token"), tokens.OwnerNames(revoked)))
	}
	return effects
}
