package node

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/node/internal/blobs"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/crash/stacks"
	"symkeep/node/internal/crash/symbolicate"
	"symkeep/node/internal/serve/explain"
	"symkeep/raftfsm"
	"symkeep/symhttp/profiler"
)

// openSymbols opens the cache of indexes for symbolication. The parts of connectParts must exist.
func (n *Node) openSymbols() (*symbolicate.Service, error) {
	return symbolicate.New(symbolicate.Config{
		Self: n.id.Node, Catalog: n.fsm, Locator: n.locator, Blobs: blobs.Storage{Replicator: n.repl}, Upstreams: n.upstreams, Members: leader.Working{Link: n.leader}, Peers: n.peers,
		Store: n.blobs, CacheBytes: n.cfg.IndexCacheBytes, Used: n.retainer.Used, Logger: n.log,
		Child: n.childRunner(),
	})
}

// openByDebugID is the profiler.Opener of the node.
func (n *Node) openByDebugID(ctx context.Context, name string, id symid.DebugID) (profiler.Module, error) {
	return n.symbols.OpenByID(ctx, name, id)
}

// scopedStacks answers each crash from the part of the catalog that its request may read.
type scopedStacks struct {
	catalog   *raftfsm.FSM
	symbols   *symbolicate.Service
	explainer *explain.Explainer
}

// Stacks implements apiv1.Symbolicator.
func (s scopedStacks) Stacks(ctx context.Context, crash *api.Crash) (api.Stacks, error) {
	open := func(ctx context.Context, keys []api.ModuleKey) (stacks.Module, error) {
		return s.symbols.Open(ctx, keys)
	}
	openVariant := func(ctx context.Context, keys []api.ModuleKey, debug catalog.Candidate) (stacks.Module, error) {
		return s.symbols.OpenVariant(ctx, keys, debug)
	}
	views := s.catalog.Within(access.ScopeOf(ctx))
	service := &stacks.Service{
		Catalog: views, Files: views.Files, Open: open, OpenVariant: openVariant, MethodNames: s.symbols.MethodNames,
		Find: s.explainer.FindKeys, Exemption: s.explainer.Exemption, Behind: s.explainer.Behind,
	}
	return service.Stacks(ctx, crash)
}
