package symhttp

import (
	"context"
	"fmt"
	"net/http"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
)

// maxJoinAddrs bounds the gossip addresses of one join.
const maxJoinAddrs = 64

func (a *agents) joinCluster(ctx context.Context, r api.ClusterJoinRequest) error {
	if n := len(r.Addrs); n == 0 || n > maxJoinAddrs {
		return refuse(http.StatusBadRequest, "%d gossip addresses, wanted 1 to %d", n, maxJoinAddrs)
	}
	return a.node.JoinCluster(ctx, r)
}

var leaveParam = required(queryParam[string]("node", "name of the node that gets the request, as a safeguard"))

// leaveCluster has this node leave, if the request names it.
func (a *agents) leaveCluster(ctx context.Context, rc *fasthttp.RequestCtx) (done, error) {
	name := string(rc.QueryArgs().Peek(leaveParam.Name))
	if name == "" {
		return done{}, refuse(http.StatusBadRequest, "no node named: wanted ?node=%s, the name of this node", a.cfg.Node)
	}
	if name != a.cfg.Node {
		return done{}, fmt.Errorf("this is node %s, but the request says that node %s is to leave: send it to the address of that node: %w", a.cfg.Node, clip(name), api.ErrWrongServer)
	}
	return done{}, a.node.LeaveCluster(ctx)
}

// onMember wants to be told which member is meant.
func (a *agents) onMember(f func(context.Context, api.NodeRequest) error) handler {
	return change(a.Server, withoutResult(func(ctx context.Context, r api.NodeRequest) error {
		if r.Node == "" {
			return refuse(http.StatusBadRequest, "no node named: wanted the id or the name of a member")
		}
		return f(ctx, r)
	}))
}
