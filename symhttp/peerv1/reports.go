package peerv1

import (
	"context"
	"net/http"
	"net/netip"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// A Reporter reports on this node to the member that answers an operator.
type Reporter interface {
	PeerStatus(ctx context.Context) (peerapi.Status, error)
	// CheckNode reports the state of this node, and whether it reaches the named members.
	CheckNode(ctx context.Context, ask []catalog.NodeID) (peerapi.Check, error)
	// OwnAuditLog returns a page of the entries of this node, the newest first.
	OwnAuditLog(q api.AuditQuery) ([]audit.Entry, error)
	// OwnRequests returns the latest requests of debuggers from an address to this node, and remembers further ones for a while.
	OwnRequests(from netip.Addr, test string) []api.DebuggerRequest
	// ScrubNow begins to verify every copy of this node, and does not wait for it.
	ScrubNow(ctx context.Context) error
}

// Reports returns the routes that report on this node and verify its copies.
func Reports(node Reporter) symhttp.Group {
	h := reports{node}
	return group(
		route("GET", "/peer/v1/status", symhttp.Show(node.PeerStatus), "show the state of this node"),
		route("GET", "/peer/v1/check", symhttp.Query(h.checkNode), "show which members this node can reach"),
		route("GET", "/peer/v1/audit", symhttp.Query(h.auditLog), "list the latest audit log entries"),
		route("GET", "/peer/v1/debugger-requests", symhttp.Query(h.debuggerRequests), "list the latest debugger requests from one address"),
		route("POST", "/peer/v1/scrub", symhttp.Show(h.scrubNow), "start verifying this node's replicas"),
	)
}

type reports struct{ node Reporter }

// maxAsked bounds the members that one check asks about.
const maxAsked = 1024

func (h reports) checkNode(ctx context.Context, rq *symhttp.Request) (peerapi.Check, error) {
	texts := rq.QueryArgs().PeekMulti("ask")
	if len(texts) > maxAsked {
		return peerapi.Check{}, symhttp.Refuse(http.StatusBadRequest, "too many members to check: %d, the limit is %d", len(texts), maxAsked)
	}
	ask := make([]catalog.NodeID, len(texts))
	for i, t := range texts {
		ask[i] = catalog.NodeID(t)
	}
	return h.node.CheckNode(ctx, ask)
}

func (h reports) auditLog(_ context.Context, rq *symhttp.Request) ([]audit.Entry, error) {
	q, err := rq.AuditQuery()
	if err != nil {
		return nil, err
	}
	return h.node.OwnAuditLog(q)
}

func (h reports) debuggerRequests(_ context.Context, rq *symhttp.Request) ([]api.DebuggerRequest, error) {
	text := rq.Query("from")
	from, err := netip.ParseAddr(text)
	if err != nil {
		return nil, symhttp.Refuse(http.StatusBadRequest, "address %q: %v", symhttp.Clip(text), err)
	}
	return h.node.OwnRequests(from, rq.Query("test")), nil
}

func (h reports) scrubNow(ctx context.Context) (symhttp.Done, error) {
	return symhttp.Done{}, h.node.ScrubNow(ctx)
}
