package shares

import (
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

// recordEvery is how often a node checks that the catalog knows whether it has a share.
const recordEvery = time.Second

// runRecord records in the catalog whether this node has a share.
func (s *Shares) runRecord(ctx context.Context) error {
	has := len(s.trees) > 0
	for more := true; more; more = sleep.For(ctx, recordEvery) {
		m, err := s.cfg.Catalog.Member(s.cfg.Self)
		if err == nil && m.Share != has {
			_, _ = s.cfg.Cluster.Propose(ctx, raftfsm.MarkShare{Node: s.cfg.Self, Share: has}) // the next round repeats it
		}
	}
	return nil
}

// Transaction returns what a transaction number means on the cluster's shares.
func (s *Shares) Transaction(ctx context.Context, number int) (t api.ShareTransaction, err error) {
	if err := s.cfg.Cluster.ConfirmApplied(ctx); err != nil {
		return t, err
	}
	if t.Nodes, err = s.nodesWithShares(ctx); err != nil || len(t.Nodes) == 0 {
		return t, err
	}
	id, err := share.PackageOf(ctx, catalogSource{s.cfg.Catalog}, number)
	if err != nil || id == "" {
		return t, err
	}
	p, err := s.cfg.Catalog.Package(id)
	if !access.ScopeOf(ctx).Products.Excludes(p.Product) { // otherwise the caller can neither mean the package nor delete it
		t.Package = &catalog.PackageName{ID: p.ID, Product: p.Product, Version: p.Version}
	}
	return t, err
}

// nodesWithShares returns the names of the members that have a share. For a member that doesn't respond, it uses the catalog's record.
func (s *Shares) nodesWithShares(ctx context.Context) (nodes []string, _ error) {
	st, err := s.cfg.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range st.Nodes {
		m, _ := s.cfg.Catalog.Member(n.ID) // a removed member has no share
		hasResponded := n.Feature > 0
		if len(n.Shares) > 0 || !hasResponded && m.Share {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes, nil
}
