package tokens

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

const (
	maxTokenName      = 40 // bytes
	maxTokensOfPerson = 20
	maxOwnersNamed    = 20                    // in a warning
	maxPersonalTokens = raftfsm.MaxTokens / 2 // leaves room for logins and CI jobs
)

// An account is what the cluster knows about the person who sent a request.
type account struct {
	owner     catalog.TokenOwner
	allowance oidc.Allowance
	tokens    []catalog.Token // personal ones, including those that have expired
	others    int             // number of other people's personal tokens
}

func (r *Registry) accountOf(ctx context.Context) (a account, err error) {
	session := access.CallerOf(ctx).Token
	if !session.IsSession() {
		return a, api.ErrNoSession
	}
	if err := r.confirm(ctx); err != nil {
		return a, err
	}
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return a, err
	}
	a.owner, a.allowance = *session.Owner, oidc.AllowanceOf(session, rules)
	all, err := r.cfg.Catalog.Tokens()
	for _, t := range all {
		switch {
		case !t.Personal:
		case t.Owner.ID == a.owner.ID:
			a.tokens = append(a.tokens, t)
		default:
			a.others++
		}
	}
	return a, err
}

// ListPersonalTokens returns the tokens of the single sign-on user who sent the request.
func (r *Registry) ListPersonalTokens(ctx context.Context) (api.PersonalTokens, error) {
	a, err := r.accountOf(ctx)
	return api.PersonalTokens{Tokens: r.describe(a.tokens, fault.Now()), MaxLifetime: a.allowance.Lifetime.Milliseconds()}, err
}

// CreatePersonalToken creates a read-only token for the single sign-on user who sent the request, and removes their expired ones.
func (r *Registry) CreatePersonalToken(ctx context.Context, req api.PersonalTokenRequest) (api.TokenResponse, error) {
	select {
	case r.creating <- struct{}{}:
		defer func() { <-r.creating }()
	case <-ctx.Done():
		return api.TokenResponse{}, ctx.Err()
	}
	a, err := r.accountOf(ctx)
	if err != nil {
		return api.TokenResponse{}, err
	}
	req.Name = strings.TrimSpace(req.Name)
	expired := slices.DeleteFunc(slices.Clone(a.tokens), func(t catalog.Token) bool { return !t.Expired(fault.Now()) })
	if err := a.check(req, len(a.tokens)-len(expired)); err != nil {
		return api.TokenResponse{}, err
	}
	if err := r.removeTokens(ctx, expired, false); err != nil {
		return api.TokenResponse{}, err
	}
	a.owner.Rules = a.allowance.Rules
	t := catalog.Token{Label: a.owner.Name + ": " + req.Name, Debugger: req.Debugger, Grant: a.allowance.Grant, Owner: &a.owner, Personal: true}
	created, err := r.createToken(ctx, t, cmp.Or(req.Lifetime, a.allowance.Lifetime.Milliseconds()))
	created.Warning = "" // it is advice for operators
	return created, err
}

// check returns why a person who has some valid tokens cannot get the requested one, or nil.
func (a account) check(req api.PersonalTokenRequest, valid int) error {
	switch {
	case a.allowance.Lifetime == 0:
		return errmsg.New(api.ErrRefused, remedy.Say("an operator can allow it with `symkeep cluster trust add --personal-tokens`"),
			"you are not allowed to create tokens")
	case req.Name == "":
		return errmsg.New(catalog.ErrInvalid, remedy.Say("say where you will use the token, such as laptop"), "the name is empty")
	case req.Lifetime > a.allowance.Lifetime.Milliseconds():
		return errmsg.Errorf(catalog.ErrInvalid, "your tokens can be valid for at most %s", render.Duration(a.allowance.Lifetime))
	case valid >= maxTokensOfPerson:
		return errmsg.New(catalog.ErrConflict, remedy.Say("revoke one first"), "you already have %d tokens", valid)
	case a.others+valid >= maxPersonalTokens:
		return errmsg.New(catalog.ErrConflict, remedy.Say("ask an operator to revoke unused ones"),
			"the cluster has reached its limit of %d personal tokens", maxPersonalTokens)
	}
	return catalog.CheckText("name", req.Name, maxTokenName)
}

// RevokePersonalToken revokes a token of the single sign-on user who sent the request.
func (r *Registry) RevokePersonalToken(ctx context.Context, req api.RevokePersonalTokenRequest) (api.Token, error) {
	a, err := r.accountOf(ctx)
	if err != nil {
		return api.Token{}, err
	}
	i := slices.IndexFunc(a.tokens, func(t catalog.Token) bool { return t.ID() == req.ID })
	if i < 0 {
		return api.Token{}, errmsg.Errorf(catalog.ErrNotFound, "you have no token with this ID")
	}
	return api.NewToken(a.tokens[i], fault.Now()), r.revoke(ctx, a.tokens[i:i+1])
}

// revokeOwner revokes the sessions and personal tokens of everyone with this name or address, including those from before a change of name.
func (r *Registry) revokeOwner(ctx context.Context, name string) (api.RevokeResponse, error) {
	var revoked []catalog.Token
	people := map[string]bool{}
	for { // a session may create another token before it is revoked
		all, err := r.cfg.Catalog.Tokens()
		if err != nil {
			return api.RevokeResponse{}, err
		}
		for _, t := range all {
			if t.Owner != nil && t.Owner.HasName(name) {
				people[t.Owner.ID] = true
			}
		}
		if len(people) == 0 {
			return api.RevokeResponse{}, errmsg.New(catalog.ErrNotFound, remedy.ListTokens.With(), "no token belongs to %.130q", name)
		}
		theirs := slices.DeleteFunc(slices.Clone(all), func(t catalog.Token) bool { return t.Owner == nil || !people[t.Owner.ID] })
		if len(theirs) == 0 {
			return api.RevokeResponse{Revoked: r.describe(revoked, fault.Now()), Operators: CountOperators(all, fault.Now())}, nil
		}
		if err := r.revoke(ctx, theirs); err != nil {
			return api.RevokeResponse{}, err
		}
		if err := r.confirm(ctx); err != nil {
			return api.RevokeResponse{}, err
		}
		revoked = append(revoked, theirs...)
	}
}

// A rulePlan derives a command from the current rules. It may run several times.
type rulePlan func(rules map[string]catalog.JobRule) (raftfsm.Command, error)

// changeRule commits a command that replaces or removes a rule, and returns a warning if that has revoked personal tokens.
func (r *Registry) changeRule(ctx context.Context, id string, next catalog.JobRule, plan rulePlan) (warnings []string, err error) {
	revoked, err := r.RevokedBy(map[string]catalog.JobRule{id: next})
	if err != nil {
		return nil, err
	}
	err = r.changeSettings(ctx, catalog.SectionTrust, func() (raftfsm.Command, error) {
		rules, err := r.cfg.Catalog.JobRules()
		if err != nil {
			return nil, err
		}
		return plan(rules)
	})
	if err != nil {
		return nil, err
	}
	if len(revoked) == 0 {
		return nil, nil
	}
	for _, t := range revoked {
		audit.TokenRevoked(ctx, t.ID())
	}
	text := fmt.Sprintf("revoked %s that trust rule %s no longer allows; their owners have not been notified: %s",
		render.Count(len(revoked), "personal token"), id, OwnerNames(revoked))
	audit.Describe(ctx, "%s", text)
	return []string{text}, nil
}

// RevokedBy returns the valid personal tokens that end with a change of the trust rules. See catalog.Token.RevokedBy.
func (r *Registry) RevokedBy(changed map[string]catalog.JobRule) ([]catalog.Token, error) {
	tokens, err := r.cfg.Catalog.Tokens()
	return slices.DeleteFunc(tokens, func(t catalog.Token) bool { return !t.RevokedBy(changed) || t.Expired(fault.Now()) }), err
}

// OwnerNames lists the first owners of some personal tokens.
func OwnerNames(tokens []catalog.Token) string {
	owners := map[string]bool{}
	for _, t := range tokens {
		owners[t.Owner.Name] = true
	}
	return render.FirstOf(slices.Sorted(maps.Keys(owners)), maxOwnersNamed)
}
