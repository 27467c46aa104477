package membership

import (
	"context"
	"maps"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/cluster/leader"
	"symkeep/raftfsm"
	"symkeep/replication"
)

// maxPlanned limits how many nodes one plan may add.
const maxPlanned = 256

// PlanLayout computes which copies a change of the layout would move. An empty request returns the present layout.
func (s *Service) PlanLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error) {
	if s.leader.Raft() == nil {
		return api.LayoutPlan{}, leader.ErrNoCluster
	}
	table, replicas := s.members.All(), s.fsm.Settings().Replicas
	before := s.fsm.Layout()
	next, err := s.plannedMembers(table, r)
	if err != nil {
		return api.LayoutPlan{}, err
	}
	if r.Replicas != 0 {
		replicas = r.Replicas
	}
	after := catalog.LayoutOf(next, replicas)
	if after.Version = before.Version; !after.Equal(before) {
		after.Version++
	}
	if len(after.Nodes) == 0 {
		return api.LayoutPlan{}, errmsg.Errorf(catalog.ErrInvalid, "layout: at least one member must remain to store replicas")
	}
	sizes, err := s.fsm.PartitionSizes(ctx)
	if err != nil {
		return api.LayoutPlan{}, errmsg.Errorf(catalog.ErrUnavailable, "layout: cannot calculate the sizes: %v", err)
	}
	plan := api.LayoutPlan{Base: before.Version, Replicas: replicas}
	for _, size := range sizes {
		plan.Blobs += size.Blobs
		plan.Bytes += size.Bytes
	}
	moves := replication.Compare(replication.NewPlacement(before), replication.NewPlacement(after), sizes)
	plan.MoveBlobs, plan.MoveBytes, plan.LeastBytes, plan.Partitions = moves.Blobs, moves.Bytes, moves.LeastBytes, moves.Partitions
	plan.Nodes = layoutNodes(table, next, before, after, moves)
	for _, l := range s.fsm.KeptLayouts() {
		plan.Kept = append(plan.Kept, l.Version)
	}
	plan.LostBlobs, err = s.countLost(ctx, r.Remove)
	return plan, err
}

// ApplyLayout changes weights and the number of replicas. It returns an error if the layout has changed since the version
// that Base names.
func (s *Service) ApplyLayout(ctx context.Context, r api.LayoutRequest) (api.LayoutPlan, error) {
	switch {
	case len(r.Drain)+len(r.Remove)+len(r.Add) > 0:
		return api.LayoutPlan{}, errmsg.New(catalog.ErrInvalid, remedy.Say("to drain, remove or add members, run `symkeep cluster drain`, `remove` or `join`, which change the layout immediately"),
			"layout apply changes only weights and replicas")
	case len(r.Weights) == 0 && r.Replicas == 0:
		return api.LayoutPlan{}, errmsg.New(catalog.ErrInvalid, remedy.Say("set a weight or the number of replicas"), "the layout would not change")
	}
	if err := s.leader.ConfirmApplied(ctx); err != nil {
		return api.LayoutPlan{}, err
	}
	if have := s.fsm.Layout().Version; r.Base != have {
		return api.LayoutPlan{}, errmsg.New(catalog.ErrConflict, remedy.Say("create a new plan and review which replicas will move"),
			"the plan is for layout version %d, but the current version is %d", r.Base, have)
	}
	plan, err := s.PlanLayout(ctx, r)
	if err != nil {
		return plan, err
	}
	cmd := raftfsm.ApplyLayout{Base: r.Base, Weights: map[catalog.NodeID]int{}, Replicas: r.Replicas}
	for name, weight := range r.Weights {
		m, err := s.members.Named(name)
		if err != nil {
			return plan, err
		}
		cmd.Weights[m.ID] = weight
	}
	now, _, err := cluster.Value[catalog.Layout](s.leader.Propose(ctx, cmd))
	if err != nil {
		return plan, err
	}
	plan.Base, plan.Kept = now.Version, nil
	for _, l := range s.fsm.KeptLayouts() {
		plan.Kept = append(plan.Kept, l.Version)
	}
	s.log.Info("layout changed", "layout", now.Version)
	return plan, nil
}

// plannedMembers returns the member table after the changes of a request.
func (s *Service) plannedMembers(table []catalog.Member, r api.LayoutRequest) ([]catalog.Member, error) {
	if r.Replicas != 0 {
		settings := s.fsm.Settings()
		settings.Replicas = r.Replicas
		if err := settings.Validate(); err != nil {
			return nil, err
		}
	}
	next := slices.Clone(table)
	edit := func(name string, change func(*catalog.Member)) error {
		i := slices.IndexFunc(next, func(m catalog.Member) bool { return m.Name == name || string(m.ID) == name })
		if i < 0 {
			_, err := s.members.Named(name)
			if err == nil {
				err = errmsg.Errorf(catalog.ErrInvalid, "member %q: the plan already removes it", name)
			}
			return err
		}
		change(&next[i])
		return nil
	}
	named := map[catalog.NodeID]string{}
	for _, name := range slices.Sorted(maps.Keys(r.Weights)) {
		weight := r.Weights[name]
		if weight < 1 || weight > catalog.MaxWeight {
			return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("to move all replicas to other members, drain it"),
				"member %q: weight %d, expected 1 to %d", name, weight, catalog.MaxWeight)
		}
		m, err := s.members.Named(name)
		if err != nil {
			return nil, err
		}
		if other, twice := named[m.ID]; twice {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "member %s: the request contains two weights for it, under the names %q and %q", m.Name, other, name)
		}
		named[m.ID] = name
		if err := edit(name, func(m *catalog.Member) { m.Weight = weight }); err != nil {
			return nil, err
		}
	}
	for _, name := range r.Drain {
		if err := edit(name, func(m *catalog.Member) { m.Draining = true }); err != nil {
			return nil, err
		}
	}
	for _, name := range r.Remove {
		var gone catalog.NodeID
		if err := edit(name, func(m *catalog.Member) { gone = m.ID }); err != nil {
			return nil, err
		}
		next = slices.DeleteFunc(next, func(m catalog.Member) bool { return m.ID == gone })
	}
	return addPlanned(next, r.Add)
}

// addPlanned adds nodes that do not exist yet. Their names are used as ids. The real nodes will get random ids, so they get
// other partitions, but as many.
func addPlanned(table []catalog.Member, add []api.LayoutAdd) ([]catalog.Member, error) {
	if len(add) > maxPlanned {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "layout: cannot add %d nodes; the limit is %d", len(add), maxPlanned)
	}
	for _, a := range add {
		switch {
		case a.Name == "" || len(a.Name) > 64 || len(a.Zone) > 64:
			return nil, errmsg.Errorf(catalog.ErrInvalid, "layout: new node %.80q in zone %.80q: expected a name of 1 to 64 bytes and a zone of at most 64 bytes", a.Name, a.Zone)
		case a.Weight < 0 || a.Weight > catalog.MaxWeight:
			return nil, errmsg.Errorf(catalog.ErrInvalid, "layout: new node %q: weight %d, expected 1 to %d", a.Name, a.Weight, catalog.MaxWeight)
		case slices.ContainsFunc(table, func(m catalog.Member) bool { return m.Name == a.Name }):
			return nil, errmsg.New(catalog.ErrConflict, remedy.Say("choose another one for the new node"), "a member already has the name %q", a.Name)
		}
		table = append(table, catalog.Member{ID: catalog.NodeID("planned " + a.Name), Name: a.Name, Zone: a.Zone, Weight: a.Weight})
	}
	return table, nil
}

// layoutNodes lists the members before and after the change. Nodes that the plan adds come last.
func layoutNodes(table, next []catalog.Member, before, after catalog.Layout, moves replication.Movement) []api.LayoutNode {
	weight := func(l catalog.Layout, id catalog.NodeID) int {
		i := slices.IndexFunc(l.Nodes, func(n catalog.LayoutNode) bool { return n.ID == id })
		if i < 0 {
			return 0
		}
		return l.Nodes[i].Weight
	}
	all := slices.Clone(table)
	for _, m := range next {
		if !slices.ContainsFunc(all, func(o catalog.Member) bool { return o.ID == m.ID }) {
			all = append(all, m)
		}
	}
	out := []api.LayoutNode{}
	for _, m := range all {
		v := moves.Nodes[m.ID]
		node := api.LayoutNode{
			ID: m.ID, Name: m.Name, Zone: m.Zone, Weight: weight(before, m.ID), NewWeight: weight(after, m.ID),
			Share: v.Share, NewShare: v.NewShare, Bytes: v.Bytes, NewBytes: v.NewBytes, InBytes: v.InBytes, SyncedUpTo: m.LayoutSynced,
		}
		if len(out) >= len(table) {
			node.ID = "" // the node does not exist yet, so it has no id
		}
		out = append(out, node)
	}
	return out
}

// countLost counts the blobs of which only the named members have copies.
func (s *Service) countLost(ctx context.Context, names []string) (int64, error) {
	if len(names) == 0 {
		return 0, nil
	}
	var ids []catalog.NodeID
	for _, name := range names {
		m, err := s.members.Named(name)
		if err != nil {
			return 0, err
		}
		ids = append(ids, m.ID)
	}
	h, err := s.countCopies(ctx, ids...)
	return h.onlyBlobs, err
}
