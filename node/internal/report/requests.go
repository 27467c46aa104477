package report

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/serve/requestlog"
	"symkeep/node/internal/cluster/members"
)

// RecentRequests returns the list in which the public server records the latest requests of debuggers to this node.
func (r *Reporter) RecentRequests() *requestlog.Requests { return &r.requests }

// WatchRequests returns the latest requests of debuggers from an address to any member. It also makes all members record
// further requests from this address for a while.
func (r *Reporter) WatchRequests(ctx context.Context, from netip.Addr, test string) (api.DebuggerRequests, error) {
	out := api.DebuggerRequests{From: from.String(), Requests: []api.DebuggerRequest{}}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for a := range members.Ask(ctx, r.fsm.Members(), func(ctx context.Context, m catalog.Member) ([]api.DebuggerRequest, error) {
		switch {
		case m.ID == r.self:
			return r.OwnRequests(from, test), nil
		case !r.members.Alive(m.ID):
			return nil, errmsg.Errorf(catalog.ErrUnavailable, "node %s is dead", m.Name)
		}
		return r.cfg.Peers.DebuggerRequests(ctx, r.members.AddrOf(m), from, test)
	}) {
		out.Requests = append(out.Requests, a.Value...)
		if a.Err != nil {
			out.Silent = append(out.Silent, a.Member.Name)
		}
	}
	slices.Sort(out.Silent)
	slices.SortStableFunc(out.Requests, func(a, b api.DebuggerRequest) int {
		return cmp.Or(cmp.Compare(a.AgeMillis, b.AgeMillis), b.Time.Compare(a.Time))
	})
	return out, nil
}

// OwnRequests returns the latest requests from an address to this node, and makes this node record further ones for a while.
func (r *Reporter) OwnRequests(from netip.Addr, test string) []api.DebuggerRequest {
	return r.requests.Watch(from, test, time.Now())
}

func (r *Reporter) describeAccess(a catalog.Access) api.ClusterAccess {
	return api.NewClusterAccess(a, r.cfg.Confinement.Applies())
}

// ClientSettings returns what a client needs in order to connect. It reads the local catalog, so it works without a leader.
func (r *Reporter) ClientSettings(context.Context) (api.ClientSettings, error) {
	s := r.fsm.Settings()
	out := api.ClientSettings{URL: s.URL, Access: r.describeAccess(s.Access), SingleSignOn: r.cfg.SingleSignOn}
	if r.cfg.Certificate != nil {
		out.Certificate = api.CertificateGiven
	} else if out.Authority = r.cfg.Keys.Authorities(); out.Authority != "" {
		out.Certificate = api.CertificateOwn
	}
	if s.Access.Debuggers { // strangers have no use for the addresses then
		return out, nil
	}
	for _, m := range r.fsm.Members() {
		if m.ID == r.self || r.members.Alive(m.ID) && !m.Draining {
			out.Nodes = append(out.Nodes, m.HTTPAddr)
		}
	}
	slices.Sort(out.Nodes)
	return out, nil
}
