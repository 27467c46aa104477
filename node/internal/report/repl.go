package report

import (
	"context"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// replStatus describes repair and scrub on this node.
func (r *Reporter) replStatus() api.ReplStatus {
	out := api.ReplStatus{Node: r.self, Name: r.cfg.Name, Errors: map[string]string{}}
	st, err := r.cfg.Replicator.Status()
	if err != nil {
		out.Err = errmsg.Line(err)
		return out
	}
	out.Paused, out.Rate, out.PulledBytes = st.Paused, st.Rate, st.PulledBytes
	out.Scrub = api.ScrubStatus{
		Asked: st.Scrub.Asked, Running: st.Scrub.Running, Done: st.Scrub.Done, Total: st.Scrub.Total, Damaged: st.Scrub.Damaged,
		Quarantined: st.Scrub.Quarantined, Rate: st.Scrub.Rate,
	}
	if !st.Scrub.Finished.IsZero() {
		out.Scrub.FinishedMS = st.Scrub.Finished.UnixMilli()
	}
	out.Queue, out.Running, out.Missing, out.MissBytes, out.Orphans = st.Queue, st.Running, st.Missing, st.MissBytes, st.Orphans
	out.Comparing = st.PassAt.IsZero()
	for d, text := range st.Errors {
		out.Errors[d.String()] = text
	}
	return out
}

// ReplStatus describes repair and scrub on every member.
func (r *Reporter) ReplStatus(ctx context.Context) (api.ReplResponse, error) {
	if r.leader.Raft() == nil {
		return api.ReplResponse{}, leader.ErrNoCluster
	}
	s := r.fsm.Settings()
	out := api.ReplResponse{
		Paused: s.RepairPaused, RepairRate: s.RepairRate, ScrubRate: s.ScrubRate, Delay: s.RepairAfter().Milliseconds(),
		Nodes: []api.ReplStatus{},
	}
	for _, v := range r.askMembers(ctx) {
		st := api.ReplStatus{}
		switch {
		case !v.answered:
			st.Err = fmt.Sprintf("the node is %s and not responding", v.state)
		case v.status.Repl == nil:
			st.Err = fmt.Sprintf("the node runs version %s, which does not report this", v.status.Version)
		default:
			st = *v.status.Repl
		}
		st.Node, st.Name = v.member.ID, v.member.Name
		out.Nodes = append(out.Nodes, st)
	}
	return out, nil
}

// SetRepl changes the settings of repair and scrub for the whole cluster, then starts the requested scrubs. The answer names
// members that could not start a scrub. If no member could, it is an error.
func (r *Reporter) SetRepl(ctx context.Context, req api.ReplRequest) (api.ReplResponse, error) {
	if r.leader.Raft() == nil {
		return api.ReplResponse{}, leader.ErrNoCluster
	}
	scrub, err := r.scrubTargets(req)
	if err != nil {
		return api.ReplResponse{}, err
	}
	if req.Paused != nil || req.RepairRate != nil || req.ScrubRate != nil || req.Delay != nil {
		_, err := cluster.ChangeSettings(ctx, r.leader, r.fsm, catalog.SectionReplication, func() (raftfsm.Command, error) {
			return raftfsm.ChangeSettings{RepairPaused: req.Paused, RepairRate: req.RepairRate, ScrubRate: req.ScrubRate, RepairDelay: req.Delay}, nil
		})
		if err != nil {
			return api.ReplResponse{}, err
		}
	}
	unasked, err := r.startScrubs(ctx, scrub)
	if err != nil {
		return api.ReplResponse{}, err
	}
	out, err := r.ReplStatus(ctx)
	out.Unasked = unasked
	return out, err
}

// scrubTimeout is how long members may take to start a scrub. Each member first writes to its disk that it has started.
const scrubTimeout = 5 * time.Second

// startScrubs makes members verify their copies. It returns the errors of members that have not started, by name. If no
// member has started, it returns an error.
func (r *Reporter) startScrubs(ctx context.Context, told []catalog.Member) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, scrubTimeout)
	defer cancel()
	var errs []error
	unasked := map[string]string{}
	for a := range members.Ask(ctx, told, func(ctx context.Context, m catalog.Member) (struct{}, error) {
		if m.ID == r.self {
			return struct{}{}, r.ScrubNow(ctx)
		}
		return struct{}{}, r.cfg.Peers.Scrub(ctx, r.members.AddrOf(m))
	}) {
		if a.Err != nil {
			unasked[a.Member.Name] = errmsg.Line(a.Err)
			errs = append(errs, errmsg.Errorf(catalog.ErrUnavailable, "cannot start the scrub on node %s: %v", a.Member.Name, a.Err))
		}
	}
	if len(errs) == len(told) {
		return nil, errors.Join(errs...)
	}
	return unasked, nil
}

// scrubTargets returns the members that should verify their copies now.
func (r *Reporter) scrubTargets(req api.ReplRequest) ([]catalog.Member, error) {
	switch {
	case !req.Scrub && len(req.Nodes) > 0:
		return nil, errmsg.Errorf(catalog.ErrInvalid, "nodes %q: nodes can only be specified for a scrub; rates, the delay and pausing apply to the whole cluster", req.Nodes)
	case !req.Scrub:
		return nil, nil
	case len(req.Nodes) == 0:
		return r.members.All(), nil
	}
	var out []catalog.Member
	for _, name := range req.Nodes {
		m, err := r.members.Named(name)
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	return out, nil
}

// ScrubNow makes this node verify all its copies, and does not wait for the result.
func (r *Reporter) ScrubNow(context.Context) error {
	return r.cfg.Replicator.Scrub()
}
