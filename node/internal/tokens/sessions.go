package tokens

import (
	"context"
	"reflect"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

// EndSession ends the browser session that sent the request, and returns its token. The token is revoked only if single sign-on has
// created it.
func (r *Registry) EndSession(ctx context.Context) (api.Token, error) {
	who := access.CallerOf(ctx)
	token := api.NewToken(who.Token, fault.Now())
	switch {
	case who.Token.IsSession():
		return token, r.revoke(ctx, []catalog.Token{who.Token})
	case !who.Session.IsZero():
		return token, r.recordLogout(ctx, who.Session, who.Token)
	}
	return api.Token{}, api.ErrNoSession
}

// reviewTokens applies what a login shows about a person to their existing tokens. owner lists the rules that they match now, and lost
// those that they certainly don't.
func (r *Registry) reviewTokens(ctx context.Context, owner catalog.TokenOwner, lost []string) error {
	isLost := func(id string) bool { return slices.Contains(lost, id) }
	if err := r.endOutdatedSessions(ctx, owner.ID, isLost); err != nil { // first, because they could create more tokens
		return err
	}
	tokens, err := r.validTokensOf(owner.ID)
	if err != nil {
		return err
	}
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return err
	}
	var revoked []catalog.Token
	var updates []raftfsm.UpdateTokenOwner
	for _, t := range slices.DeleteFunc(tokens, catalog.Token.IsSession) {
		next := owner.WithNames(t.Owner.Name).WithNames(t.Owner.OtherNames...)
		next.Rules = t.Owner.Rules
		if slices.ContainsFunc(t.Owner.Rules, isLost) {
			remaining := slices.DeleteFunc(slices.Concat(t.Owner.Rules, owner.Rules), isLost)
			slices.Sort(remaining)
			next.Rules = oidc.RulesAllowing(t, slices.Compact(remaining), rules)
		}
		switch {
		case len(next.Rules) == 0:
			revoked = append(revoked, t)
		case !reflect.DeepEqual(next, *t.Owner):
			updates = append(updates, raftfsm.UpdateTokenOwner{Hash: t.Hash, Owner: next})
		}
	}
	if err := r.revoke(ctx, revoked); err != nil {
		return err
	}
	for _, update := range updates {
		if _, err := r.cfg.Cluster.Propose(ctx, update); err != nil {
			return err
		}
	}
	return nil
}

// endOutdatedSessions revokes the sessions of a person that depend on a lost rule, and returns when this node has applied that.
func (r *Registry) endOutdatedSessions(ctx context.Context, ownerID string, isLost func(rule string) bool) error {
	tokens, err := r.validTokensOf(ownerID)
	outdated := slices.DeleteFunc(tokens, func(t catalog.Token) bool { return t.Personal || !slices.ContainsFunc(t.Owner.Rules, isLost) })
	if err != nil || len(outdated) == 0 {
		return err
	}
	if err := r.revoke(ctx, outdated); err != nil {
		return err
	}
	return r.confirm(ctx)
}

// validTokensOf returns the sessions and personal tokens of a person that have not expired.
func (r *Registry) validTokensOf(ownerID string) ([]catalog.Token, error) {
	all, err := r.cfg.Catalog.Tokens()
	now := fault.Now()
	return slices.DeleteFunc(all, func(t catalog.Token) bool { return t.Owner == nil || t.Owner.ID != ownerID || t.Expired(now) }), err
}
