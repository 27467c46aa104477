package apiv1

import (
	"context"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// Membership changes which nodes belong to the cluster.
type Membership interface {
	JoinCluster(ctx context.Context, r api.ClusterJoinRequest) error
	LeaveCluster(ctx context.Context) error
	RemoveMember(ctx context.Context, r api.NodeRequest) error
	DrainMember(ctx context.Context, r api.NodeRequest) error
}

// Members returns the routes that add, drain and remove members.
func Members(node Membership) symhttp.Group {
	h := members{node}
	return group(
		symhttp.Post("/api/v1/cluster/join", operator, symhttp.AuditBody, symhttp.Change(symhttp.WithoutResult(h.joinCluster)), "make this node join a cluster"),
		symhttp.Post("/api/v1/cluster/leave", operator, symhttp.AuditRequest, symhttp.Query(h.leaveCluster, leaveParam), "make this node leave its cluster"),
		symhttp.Post("/api/v1/cluster/remove", operator, symhttp.AuditBody, onMember(node.RemoveMember), "remove a member"),
		symhttp.Post("/api/v1/cluster/drain", operator, symhttp.AuditBody, onMember(node.DrainMember), "move a node's replicas to other nodes"),
	)
}

type members struct{ node Membership }

// maxJoinAddrs bounds the gossip addresses of one join.
const maxJoinAddrs = 64

func (h members) joinCluster(ctx context.Context, r api.ClusterJoinRequest) error {
	if n := len(r.Addrs); n == 0 || n > maxJoinAddrs {
		return symhttp.Refuse(http.StatusBadRequest, "the request lists %d gossip addresses, expected 1 to %d", n, maxJoinAddrs)
	}
	return h.node.JoinCluster(ctx, r)
}

var leaveParam = openapi.InQuery[string]("node", "name of the node that receives the request, as a safeguard").Required()

// leaveCluster has this node leave, if the request names it.
func (h members) leaveCluster(ctx context.Context, rq *symhttp.Request) (symhttp.Done, error) {
	name, self := rq.Query(leaveParam.Name), rq.Server.Config().Node
	if name == "" {
		return symhttp.Done{}, symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("add ?node=%s to confirm that this node should leave", self),
			"no node specified")
	}
	if name != self {
		return symhttp.Done{}, errmsg.New(api.ErrWrongServer, remedy.Say("send it to that node instead"),
			"this is node %s, but the request asks node %s to leave", self, symhttp.Clip(name))
	}
	return symhttp.Done{}, h.node.LeaveCluster(ctx)
}

// onMember returns a handler for a change of a member. It refuses a request that names no member.
func onMember(f func(context.Context, api.NodeRequest) error) symhttp.Handler {
	return symhttp.Change(symhttp.WithoutResult(func(ctx context.Context, r api.NodeRequest) error {
		if r.Node == "" {
			return symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("pass the ID or name of a cluster member"),
				"no node specified")
		}
		return f(ctx, r)
	}))
}
