package apiv1

import (
	"context"
	"net/netip"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// A StatusReporter shows the state of the cluster, and whether the requests of a debugger reach it.
type StatusReporter interface {
	ClusterStatus(ctx context.Context) (api.ClusterStatus, error)
	CountCopies(ctx context.Context) (api.RunningCopies, error)
	// ClientSettings answers anybody.
	ClientSettings(ctx context.Context) (api.ClientSettings, error)
	// WatchRequests returns the latest requests that debuggers sent from an address to any member, latest
	// first. All members store further requests from this address for a while.
	WatchRequests(ctx context.Context, from netip.Addr, test string) (api.DebuggerRequests, error)
}

// Status returns the routes that show the cluster and the latest requests of debuggers.
func Status(node StatusReporter) symhttp.Group {
	h := status{node}
	return group(
		symhttp.Get("/api/v1/cluster", reader, symhttp.Show(h.cluster), "show members, disks, replicas and alarms").FilteredForPushers(),
		symhttp.Get("/api/v1/cluster/copies", reader, symhttp.Show(node.CountCopies), "count the replicas on running nodes"),
		symhttp.Get("/api/v1/connect", gate.Anybody, symhttp.Show(node.ClientSettings), "show the cluster URL and which clients need a token"),
		symhttp.Get("/api/v1/debugger-requests", reader, symhttp.Query(h.debuggerRequests, testParam), "list recent debugger requests from the caller's IP address").ForAllProducts(),
	)
}

var testParam = openapi.InQuery[string]("test", "any ID, to omit the requests from before the first call with it")

type status struct{ node StatusReporter }

func (h status) cluster(ctx context.Context) (api.ClusterStatus, error) {
	st, err := h.node.ClusterStatus(ctx)
	if len(access.ScopeOf(ctx).Products) > 0 {
		st = st.WithoutDetails()
	}
	return st, err
}

// debuggerRequests returns the requests from the address of the client. People who share an address see each
// other's requests.
func (h status) debuggerRequests(ctx context.Context, rq *symhttp.Request) (api.DebuggerRequests, error) {
	from, _ := rq.Client()
	return h.node.WatchRequests(ctx, from, symhttp.Clip(rq.Query("test")))
}
