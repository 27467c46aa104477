package tokens

import (
	"context"
	"fmt"
	"math"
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
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

// CreateToken creates a secret, and stores its hash with the rights of the token. Only the response has the secret itself.
func (r *Registry) CreateToken(ctx context.Context, req api.TokenRequest) (api.TokenResponse, error) {
	grant := catalog.Grant{Role: req.Role, Products: req.Products, NoSources: req.NoSources}
	t, err := r.createToken(ctx, catalog.Token{Label: req.Label, Debugger: req.Debugger, Grant: grant}, req.Lifetime)
	if err != nil {
		return t, err
	}
	t.LimitHints = r.hints(grant)
	t.Warnings = append(t.Warnings, r.labelWarnings(t.Token, &t.Advisories)...)
	return t, nil
}

// labelWarnings returns a warning if other valid tokens have the label of a new one, for example because a setup script ran twice.
func (r *Registry) labelWarnings(created api.Token, parts *api.Advisories) []string {
	all, err := r.cfg.Catalog.Tokens()
	if err != nil { // the secret must still reach the caller
		return []string{"cannot check whether the label is already in use: " + errmsg.Line(err)}
	}
	var ids []string
	for _, t := range all {
		if t.Label == created.Label && t.ID() != created.ID && !t.Expired(fault.Now()) {
			ids = append(ids, t.ID())
		}
	}
	if len(ids) == 0 {
		return nil
	}
	text := fmt.Sprintf("the label %q is already used by %s (%s)", created.Label, render.Count(len(ids), "valid token"), render.FirstOf(ids, 5))
	return []string{parts.Add(text, remedy.RevokeOld.With(strings.Join(ids[:min(len(ids), 5)], " ")))}
}

// createToken gives t a secret, a creator and its timestamps, and stores it. With a lifetime of 0, it never expires.
func (r *Registry) createToken(ctx context.Context, t catalog.Token, lifetimeMillis int64) (api.TokenResponse, error) {
	if err := r.confirm(ctx); err != nil {
		return api.TokenResponse{}, err
	}
	kind := access.API
	if t.Debugger {
		kind = access.Debugger
	}
	secret, now := access.NewSecret(kind), fault.Now().UTC().Truncate(time.Second)
	t.Hash, t.Label = access.Hash(secret), strings.TrimSpace(t.Label)
	t.Creator, t.Created = access.CallerOf(ctx).Origin.String(), now
	switch {
	case t.Label == "":
		return api.TokenResponse{}, errmsg.New(catalog.ErrInvalid, remedy.Say("use one that identifies who will use the token"),
			"the token needs a label")
	case lifetimeMillis < 0 || lifetimeMillis > math.MaxInt64/int64(time.Millisecond):
		return api.TokenResponse{}, errmsg.Errorf(catalog.ErrInvalid, "token %q: lifetime of %d ms, expected 0 or more", t.Label, lifetimeMillis)
	case lifetimeMillis > 0:
		t.Expires = now.Add(time.Duration(lifetimeMillis) * time.Millisecond)
	}
	if err := t.Validate(); err != nil {
		return api.TokenResponse{}, err
	}
	put := raftfsm.PutToken{Token: t}
	if t.Personal {
		put.Session = access.CallerOf(ctx).Token.Hash
	}
	if err := r.proposeToAll(ctx, put); err != nil {
		return api.TokenResponse{}, err
	}
	r.cfg.Logger.Info("token created", "token", t.ID(), "label", t.Label, "role", string(t.Role), "creator", t.Creator)
	return api.TokenResponse{Secret: secret, Token: api.NewToken(t, now), Warning: r.cfg.Catalog.Access().GrantBypass(t.Grant)}, nil
}

// ListTokens returns the tokens, sorted by label. It omits expired tokens of CI jobs.
func (r *Registry) ListTokens(ctx context.Context) (api.TokensResponse, error) {
	if err := r.confirm(ctx); err != nil {
		return api.TokensResponse{}, err
	}
	tokens, err := r.cfg.Catalog.Tokens()
	if err != nil {
		return api.TokensResponse{}, err
	}
	now := fault.Now()
	tokens = slices.DeleteFunc(tokens, func(t catalog.Token) bool { return t.Expired(now) && IsForJob(t) })
	return api.TokensResponse{Tokens: r.describe(tokens, now)}, nil
}

// describe sorts tokens by label, and adds the latest uses, which may not be in the catalog yet.
func (r *Registry) describe(tokens []catalog.Token, now time.Time) []api.Token {
	slices.SortStableFunc(tokens, func(a, b catalog.Token) int { return strings.Compare(a.Label, b.Label) })
	list := []api.Token{}
	for _, t := range tokens {
		if used := r.uses.last(t.Hash); used.After(t.Used) {
			t.Used = used
		}
		list = append(list, api.NewToken(t, now))
	}
	return list
}

// RevokeTokens removes tokens by id, label or owner. If a name matches no token or several, it removes none.
func (r *Registry) RevokeTokens(ctx context.Context, req api.RevokeRequest) (api.RevokeResponse, error) {
	if err := r.confirm(ctx); err != nil {
		return api.RevokeResponse{}, err
	}
	if req.Owner != "" && len(req.Tokens) > 0 {
		return api.RevokeResponse{}, errmsg.Errorf(catalog.ErrInvalid, "specify either tokens or an owner")
	}
	if req.Owner != "" {
		return r.revokeOwner(ctx, strings.TrimSpace(req.Owner))
	}
	if k := len(req.Tokens); k == 0 || k > tokensAtOnce {
		return api.RevokeResponse{}, errmsg.Errorf(catalog.ErrInvalid, "%d tokens to revoke, expected 1 to %d IDs or labels", k, tokensAtOnce)
	}
	all, err := r.cfg.Catalog.Tokens()
	if err != nil {
		return api.RevokeResponse{}, err
	}
	now := fault.Now()
	var revoked []catalog.Token
	for _, name := range req.Tokens {
		t, err := tokenNamed(all, name, now)
		if err != nil {
			return api.RevokeResponse{}, err
		}
		revoked = append(revoked, t)
	}
	if err := r.revoke(ctx, revoked); err != nil {
		return api.RevokeResponse{}, err
	}
	gone := map[catalog.Digest]bool{}
	for _, t := range revoked {
		gone[t.Hash] = true
	}
	left := slices.DeleteFunc(all, func(t catalog.Token) bool { return gone[t.Hash] })
	return api.RevokeResponse{Revoked: r.describe(revoked, now), Operators: CountOperators(left, now)}, nil
}

// revoke removes tokens, and logs who did so.
func (r *Registry) revoke(ctx context.Context, tokens []catalog.Token) error {
	if err := r.removeTokens(ctx, tokens, true); err != nil {
		return err
	}
	for _, t := range tokens {
		audit.TokenRevoked(ctx, t.ID())
		audit.Describe(ctx, "revoked the token %s (%s)", t.Label, t.ID())
		r.cfg.Logger.Info("token revoked", "token", t.ID(), "label", t.Label, "by", access.CallerOf(ctx).Origin.String())
	}
	return nil
}

// TokenScope returns what the token with an id or label may read.
func (r *Registry) TokenScope(ctx context.Context, name string) (catalog.Scope, error) {
	if err := r.confirm(ctx); err != nil {
		return catalog.Scope{}, err
	}
	all, err := r.cfg.Catalog.Tokens()
	if err != nil {
		return catalog.Scope{}, err
	}
	t, err := tokenNamed(all, name, fault.Now())
	switch {
	case err != nil:
		return catalog.Scope{}, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	case t.Expired(fault.Now()):
		return catalog.Scope{}, errmsg.New(catalog.ErrConflict, remedy.Say("create a new one"),
			"token %s (%s) has expired and no longer grants any access", t.ID(), t.Label)
	}
	t, err = r.withRules(t)
	if r.cfg.Catalog.Access().ClosesDebuggerSources() {
		return t.ClosedScope(), err
	}
	return t.Scope(), err
}

// tokenNamed returns the token with an id or label. If several have the label, it returns the only valid one.
func tokenNamed(all []catalog.Token, name string, now time.Time) (catalog.Token, error) {
	var valid, expired []catalog.Token
	for _, t := range all {
		switch {
		case strings.EqualFold(t.ID(), name):
			return t, nil
		case t.Label != name:
		case t.Expired(now):
			expired = append(expired, t)
		default:
			valid = append(valid, t)
		}
	}
	if len(valid) == 0 {
		valid = expired
	}
	switch len(valid) {
	case 0:
		return catalog.Token{}, errmsg.New(catalog.ErrNotFound, remedy.ListTokens.With(), "no token has the ID or label %.130q", name)
	case 1:
		return valid[0], nil
	}
	var ids []string
	for _, t := range valid[:min(len(valid), 5)] {
		ids = append(ids, t.ID())
	}
	return catalog.Token{}, errmsg.New(catalog.ErrConflict, remedy.Say("specify an ID, such as %s", strings.Join(ids, ", ")),
		"%d tokens have the label %q", len(valid), name)
}

// CountOperators counts the valid tokens of operators.
func CountOperators(tokens []catalog.Token, now time.Time) (k int) {
	for _, t := range tokens {
		if t.Role == catalog.RoleOperator && !t.Expired(now) {
			k++
		}
	}
	return k
}

// tokensAtOnce limits the tokens in one command, which must fit into an entry of the log.
const tokensAtOnce = 1000

func (r *Registry) removeTokens(ctx context.Context, tokens []catalog.Token, keepLabels bool) error {
	for some := range slices.Chunk(tokens, tokensAtOnce) {
		cmd := raftfsm.RevokeTokens{KeepLabels: keepLabels}
		for _, t := range some {
			cmd.Hashes = append(cmd.Hashes, t.Hash)
		}
		if err := r.proposeToAll(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}
