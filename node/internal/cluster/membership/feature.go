package membership

import (
	"cmp"
	"context"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// FeatureStatus returns the feature level in use, and the highest level that each member supports.
func (s *Service) FeatureStatus(ctx context.Context) (api.FeatureStatus, error) {
	if s.leader.Raft() == nil {
		return api.FeatureStatus{}, leader.ErrNoCluster
	}
	st := api.FeatureStatus{Level: s.fsm.FeatureLevel(), Highest: raftfsm.MaxFeature, Nodes: map[string]int{s.name: raftfsm.MaxFeature}}
	for a := range members.Ask(ctx, s.members.Others(), s.members.Status) {
		level := 0
		if a.Err == nil {
			level = a.Value.Feature
		}
		st.Nodes[a.Member.Name] = level
		st.Highest = min(st.Highest, max(level, st.Level)) // a member that does not answer supports at least the present level
	}
	return st, nil
}

// RaiseFeature raises the feature level to the level in the request, or to the highest one if the request has none. It returns the
// new status. It succeeds if the cluster already uses that level or a higher one.
func (s *Service) RaiseFeature(ctx context.Context, r api.FeatureRequest) (api.FeatureStatus, error) {
	level := cmp.Or(r.Level, raftfsm.MaxFeature)
	if level < 1 || level > raftfsm.MaxFeature {
		return api.FeatureStatus{}, errmsg.Errorf(catalog.ErrInvalid, "feature level %d: the cluster uses level %d, and this node supports levels up to %d",
			level, s.fsm.FeatureLevel(), raftfsm.MaxFeature)
	}
	err := s.leader.Ask(ctx, "raise the feature level", func() error { return s.RaiseLevel(ctx, level) },
		func(ctx context.Context, addr string) error {
			return s.peers.RaiseFeature(ctx, addr, api.FeatureRequest{Level: level})
		})
	if err != nil {
		return api.FeatureStatus{}, err
	}
	if err := s.leader.ConfirmApplied(ctx); err != nil {
		return api.FeatureStatus{}, err
	}
	return s.FeatureStatus(ctx)
}

// RaiseLevel raises the feature level after every member has answered that it supports the new level. No node can join
// meanwhile. The level can never be lowered. Errors wrap api.ErrNotLeader if this node does not lead.
func (s *Service) RaiseLevel(ctx context.Context, level int) error {
	if _, err := s.leader.Ready(); err != nil {
		return err
	}
	if err := s.cfg.Unconfirmed(); err != nil {
		return err
	}
	s.changing.lock()
	defer s.changing.unlock()
	if s.fsm.FeatureLevel() >= level {
		return nil
	}
	if level > raftfsm.MaxFeature {
		return errmsg.New(catalog.ErrConflict, remedy.Say("upgrade it"),
			"the leader %s only supports feature levels up to %d, not %d", s.name, raftfsm.MaxFeature, level)
	}
	for a := range members.Ask(ctx, s.members.Others(), s.members.Status) {
		switch {
		case a.Err != nil:
			return errmsg.New(catalog.ErrConflict, remedy.Say("start it, or remove it first"),
				"member %s is not responding, and may not support feature level %d", a.Member.Name, level)
		case a.Value.Feature < level:
			return errmsg.New(catalog.ErrConflict, remedy.Say("upgrade it first"),
				"member %s runs version %s, which only supports feature levels up to %d, not %d", a.Member.Name, a.Value.Version, a.Value.Feature, level)
		}
	}
	if err := s.leader.ProposeHere(raftfsm.RaiseFeature{Level: level}); err != nil { // not Propose, because another leader may just have admitted a member
		return err
	}
	s.log.Info("feature level raised", "level", level)
	return nil
}
