package tokens

import (
	"context"
	"errors"
	"slices"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

// A catalog loses its latest changes if it is rebuilt from an old or corrupt Raft log. The audit log is a separate record, so a starting
// node repeats the revocations in it that its catalog lacks. Until that is committed, it rejects those tokens itself.

// The actions in the audit log that add or withdraw credentials.
const (
	actionRevoke     = "POST /api/v1/tokens/revoke"
	actionAddRule    = "POST /api/v1/cluster/trust"
	actionRemoveRule = "POST /api/v1/cluster/trust/remove"
)

// describedToken finds the tokens in the entries that earlier versions wrote without audit.Revocations.
var describedToken = lazyre.New(`(?:^|, and )revoked the token (.*?) \(([0-9a-f]{12})\)`)

// pastRevocations are the revocations in an audit log.
type pastRevocations struct {
	tokens map[string]bool      // by ID
	labels map[string]string    // by ID, from descriptions; a label may imitate a description, so it must match too
	rules  map[string]time.Time // by ID: when a trust rule was removed, unless it was added again
}

func readRevocations(log *audit.Log) (*pastRevocations, error) {
	past := &pastRevocations{tokens: map[string]bool{}, labels: map[string]string{}, rules: map[string]time.Time{}}
	return past, log.Search([]string{`"revoked_tokens"`, `"removed_rules"`, `"added_rules"`, actionRevoke, actionAddRule}, past.add)
}

func (p *pastRevocations) add(e audit.Entry) {
	for _, id := range e.RevokedTokens {
		p.tokens[id] = true
	}
	for _, id := range e.RemovedRules {
		p.rules[id] = e.Time
	}
	for _, id := range e.AddedRules {
		delete(p.rules, id)
	}
	if e.Outcome != audit.Done {
		return
	}
	switch e.Action {
	case actionAddRule:
		delete(p.rules, e.Object)
	case actionRemoveRule:
		p.rules[e.Object] = e.Time
	case actionRevoke:
		for _, match := range describedToken().FindAllStringSubmatch(e.Change, -1) {
			p.labels[match[2]] = match[1]
		}
	}
}

func (p *pastRevocations) isEmpty() bool { return len(p.tokens)+len(p.labels)+len(p.rules) == 0 }

// includes reports whether a token was revoked. p may be nil.
func (p *pastRevocations) includes(t catalog.Token) bool {
	if p == nil {
		return false
	}
	label, isDescribed := p.labels[t.ID()]
	return p.tokens[t.ID()] || (isDescribed && label == t.Label)
}

// loadRevocations reads the audit log. A node must start without it, for example if the disk that it is on has failed.
func (r *Registry) loadRevocations() {
	past, err := readRevocations(r.cfg.Audit)
	if err != nil {
		r.cfg.Logger.Warn("cannot check that the catalog has all revocations in the audit log", "err", err)
	}
	if !past.isEmpty() {
		r.unconfirmed.Store(past)
	}
}

// awaitRevocations repeats the lost revocations as soon as the cluster has a leader.
func (r *Registry) awaitRevocations(ctx context.Context) {
	for r.unconfirmed.Load() != nil && r.confirm(ctx) != nil && sleep.For(ctx, time.Second) {
	}
}

// repeatRevocations commits the revocations from the audit log that the catalog lacks. The catalog must be up to date.
func (r *Registry) repeatRevocations(ctx context.Context) error {
	if r.unconfirmed.Load() == nil {
		return nil
	}
	select {
	case r.repeating <- struct{}{}:
		defer func() { <-r.repeating }()
	case <-ctx.Done():
		return ctx.Err()
	}
	past := r.unconfirmed.Load()
	if past == nil {
		return nil
	}
	if err := errors.Join(r.revokeAgain(ctx, past), r.removeRulesAgain(ctx, past)); err != nil {
		return err
	}
	r.unconfirmed.Store(nil)
	return nil
}

func (r *Registry) revokeAgain(ctx context.Context, past *pastRevocations) error {
	tokens, err := r.cfg.Catalog.Tokens()
	if err != nil {
		return err
	}
	tokens = slices.DeleteFunc(tokens, func(t catalog.Token) bool { return !past.includes(t) })
	if err := r.removeTokens(ctx, tokens, true); err != nil {
		return err
	}
	for _, t := range tokens {
		r.cfg.Logger.Warn("token revoked again, because the catalog had lost its revocation", "token", t.ID(), "label", t.Label)
	}
	return nil
}

// removeRulesAgain only works on a single server. A rule that is added again has the same ID, and in a larger cluster that may be in
// the audit log of another node.
func (r *Registry) removeRulesAgain(ctx context.Context, past *pastRevocations) error {
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil || r.cfg.Catalog.MemberCount() > 1 {
		return err
	}
	for id, rule := range rules {
		removed, wasRemoved := past.rules[id]
		if !wasRemoved || rule.Created.After(removed) {
			continue
		}
		if err := r.proposeToAll(ctx, raftfsm.RemoveJobRule{ID: id}); err != nil {
			return err
		}
		r.cfg.Logger.Warn("trust rule removed again, because the catalog had lost its removal", "rule", id, "issuer", rule.Issuer)
	}
	return nil
}
