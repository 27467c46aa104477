package tokens

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ExchangeToken returns a token for a CI job or a person if a rule allows it. The error wraps api.ErrRefused if no rule does, or if the
// ID token is not valid.
func (r *Registry) ExchangeToken(ctx context.Context, req api.ExchangeRequest) (api.ExchangeResponse, error) {
	issuer, err := oidc.IssuerOf(req.IDToken)
	if err != nil {
		return api.ExchangeResponse{}, errmsg.Errorf(api.ErrRefused, "%w", err)
	}
	claimed := oidc.UnverifiedClaims(req.IDToken)
	login := describeLogin(issuer, claimed, claimed.IsPerson() || r.cfg.SignIn.Pending(req.IDToken) != nil)
	defer func() { audit.DescribeLogin(ctx, login) }()
	if err := r.confirm(ctx); err != nil {
		return api.ExchangeResponse{}, err
	}
	grant, who, err := r.admit(ctx, issuer, req.IDToken)
	if who.login.Verified {
		login = who.login
	}
	switch {
	case errors.Is(err, catalog.ErrUnavailable), ctx.Err() != nil:
		r.cfg.Logger.Warn("cannot verify a login", "issuer", issuer, "err", err)
		return api.ExchangeResponse{}, err
	case err != nil:
		r.cfg.Logger.Info("login rejected", "issuer", issuer, "err", err)
		return api.ExchangeResponse{}, errmsg.Errorf(api.ErrRefused, "%w", err)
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

// admit verifies the token of a job or a person. It returns what the rules allow, and to whom. After single sign-on it also revokes
// the person's tokens that the rules no longer allow, even if it rejects the login.
func (r *Registry) admit(ctx context.Context, issuer, token string) (catalog.Grant, holder, error) {
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return catalog.Grant{}, holder{}, errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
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
	grant, refusal := oidc.Match(rules, issuer, claims)
	switch {
	case incomplete != nil && refusal != nil:
		advice := cmp.Or(errmsg.RemedyOf(incomplete), errmsg.RemedyOf(refusal))
		refusal = errmsg.New(nil, advice, "%w; claims may be missing, because %v", refusal, incomplete)
	case incomplete != nil:
		r.cfg.Logger.Warn("login with incomplete claims", "issuer", issuer, "err", incomplete)
	}
	isPerson := login != nil || claims.IsPerson()
	verified := describeLogin(issuer, claims, isPerson)
	verified.Verified, verified.Rules = true, oidc.MatchingRules(rules, issuer, claims)
	if !isPerson {
		return grant, holder{label: shorten(jobLabel, claims.Job()), login: verified}, refusal
	}
	who := holder{label: shorten(catalog.LoginLabel, claims.Person()), subject: claims.Subject(), login: verified}
	if login != nil {
		who.owner = oidc.OwnerOf(rules, issuer, claims)
	}
	if who.owner == nil {
		return grant, who, refusal
	}
	*who.owner = who.owner.WithNames(claims.Names()...)
	if err := r.reviewTokens(ctx, *who.owner, oidc.LostRules(rules, issuer, claims, incomplete != nil)); err != nil {
		return catalog.Grant{}, who, errmsg.New(catalog.ErrUnavailable, remedy.Say("try again"), "cannot check your tokens: %v", err)
	}
	return grant, who, refusal
}
