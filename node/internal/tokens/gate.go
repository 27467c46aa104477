package tokens

import (
	"cmp"
	"context"
	"sync/atomic"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A Gate has what the public server needs to check a request's token. It implements gate.Catalog.
type Gate struct {
	*Registry
	Self        catalog.NodeID
	Name        string
	Excluded    func() error // returns why the other members refuse this node, or nil
	FindPackage func(context.Context, catalog.PackageID) (catalog.Package, error)

	enrolled atomic.Bool // this node has been a member since its start
}

// Access returns which requests need a token. A node that joins reads this from the Raft log. The log has this setting
// before the row of the new member, so the node refuses all requests until its catalog has this row.
func (g *Gate) Access() (catalog.Access, error) {
	fsm := g.cfg.Catalog
	if g.enrolled.Load() || g.cfg.Joined() != nil { // a node in no cluster has nothing to protect
		return fsm.Access(), nil
	}
	if _, err := fsm.Member(g.Self); err != nil {
		return catalog.Access{}, cmp.Or(g.Excluded(), errmsg.Errorf(catalog.ErrUnavailable, "node %s has not loaded the cluster's catalog yet", g.Name))
	}
	g.enrolled.Store(true)
	return fsm.Access(), nil
}

// Token returns a token with the permissions that its trust rules add or take away.
func (g *Gate) Token(hash catalog.Digest) (catalog.Token, error) {
	t, err := g.Registry.Token(hash)
	if err != nil {
		return t, err
	}
	return g.withRules(t)
}

func (r *Registry) withRules(t catalog.Token) (catalog.Token, error) {
	if len(t.Rules()) == 0 {
		return t, nil
	}
	rules, err := r.cfg.Catalog.JobRules()
	return t.WithRules(rules), err
}

// HasNoLogins reports whether the cluster has neither tokens nor trust rules.
func (g *Gate) HasNoLogins() bool {
	if g.cfg.Catalog.Counts().Tokens > 0 {
		return false
	}
	rules, err := g.cfg.Catalog.JobRules()
	return err == nil && len(rules) == 0
}

// Product returns the product of a package.
func (g *Gate) Product(ctx context.Context, id catalog.PackageID) (string, error) {
	p, err := g.FindPackage(ctx, id)
	return p.Product, err
}

// Version changes whenever the catalog changes.
func (g *Gate) Version() uint64 { return g.cfg.Catalog.AppliedIndex() }
