package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/api/health"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/node/internal/cluster/gossip"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
	"symkeep/raftfsm"
)

// PeerStatus describes this node to other members.
func (r *Reporter) PeerStatus(context.Context) (peerapi.Status, error) {
	st := peerapi.Status{
		ID: r.self, Name: r.cfg.Name, Version: r.cfg.Version, PeerAddr: r.cfg.PeerAddr, AppliedIndex: r.fsm.AppliedIndex(),
		Keys: r.cfg.Keys.Ring().State(), Feature: raftfsm.MaxFeature, Disk: r.cfg.Disk.Status(), Alarms: r.cfg.Alarms.Current(), Checking: r.cfg.Validator.Checked(),
		FolderBackup: r.backups.times(), Shares: r.Shares.Status(),
	}
	_, hash := r.fsm.Hash()
	st.FSMHash, st.Contents = hash.String(), r.cfg.Rows.Digests()
	if err := r.cfg.Fitness.Unfit(); err != nil {
		st.Unfit = errmsg.Line(err)
	}
	if c := r.leader.Raft(); c != nil {
		_, leaderID := c.LeaderWithID()
		st.Term, st.LastIndex = c.CurrentTerm(), c.LastIndex()
		st.Leader, st.IsLeader = catalog.NodeID(leaderID), c.State() == raft.Leader
	}
	if st.IsLeader { // an unreachable member doesn't receive the alarm about itself through the log
		others := func(a catalog.Alarm) bool { return a.Code != catalog.AlarmNodeUnreachable }
		st.Alarms = append(st.Alarms, slices.DeleteFunc(slices.Clone(r.fsm.Alarms()), others)...)
	}
	repl := r.replStatus()
	if repl.Err != "" {
		return st, errors.New(repl.Err)
	}
	repl.Comparing = repl.Comparing || r.cfg.Rows.Unconfirmed() != nil
	st.Repl = &repl
	st.Missing, st.MissBytes, st.Queue, st.Orphans = repl.Missing, repl.MissBytes, repl.Queue, repl.Orphans
	st.Quarantined = repl.Scrub.Quarantined
	var err error
	st.Holds, st.HoldsBytes, err = r.cfg.Blobs.Totals()
	st.Blobs = int(st.Holds)
	st.Now = fault.Now().UnixMilli() // read last, so that the caller can compare it with its own clock
	return st, err
}

// ClusterStatus asks every member for its status, and describes the cluster. The answer includes all changes that were
// acknowledged before, or says that some may be missing.
func (r *Reporter) ClusterStatus(ctx context.Context) (api.ClusterStatus, error) {
	st := api.ClusterStatus{ClusterID: r.cfg.ClusterID(), AnsweredBy: r.self, Nodes: []api.NodeStatus{}, Alarms: []catalog.Alarm{}}
	c := r.leader.Raft()
	if c == nil {
		st.Reasons = []string{errmsg.Line(r.noClusterError())}
		return st, nil
	}
	behind := r.catchUp(ctx, c)
	var asking sync.WaitGroup
	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		st.Upstreams = r.cfg.Upstreams.States(ctx)
	})
	views := r.askMembers(ctx)
	asking.Wait()
	_, leaderID := c.LeaderWithID()
	st.Leader, st.Term, st.Commit = catalog.NodeID(leaderID), c.CurrentTerm(), c.CommitIndex()
	settings := r.fsm.Settings()
	st.Replicas, st.Paused, st.Access = settings.Replicas, settings.RepairPaused, r.describeAccess(settings.Access)
	st.Feature, st.Layout, st.Moving, st.Frozen = r.fsm.FeatureLevel(), r.fsm.Layout().Version, len(r.fsm.KeptLayouts()), r.fsm.FrozenFor()
	st.RetentionPaused, st.InvalidPinTags = r.fsm.IsRetentionPaused(), settings.InvalidPinTags()
	roles := serverRoles(c)
	var answers []peerapi.Status
	for _, v := range views {
		if v.answered {
			answers = append(answers, v.status)
		}
		st.Nodes = append(st.Nodes, r.nodeStatus(ctx, v, cmp.Or(roles[v.member.ID], "nonvoter"), st.Commit))
	}
	st.FolderBackup = latestBackup(answers)
	st.Alarms = mergeAlarms(r.fsm.Alarms(), append(answers, peerapi.Status{Alarms: r.deadAlarms(views)}))
	counts := r.fsm.Counts()
	st.Blobs, st.MailQueue, st.Packages = counts.Blobs, counts.PendingNotices, map[string]int{}
	for state, k := range counts.Packages {
		st.Packages[string(state)] = k
	}
	lost, err := r.lostBlobs(ctx)
	if err != nil {
		return st, err
	}
	st.Lost, st.Bucket = lost.Needed, r.bucketStatus()
	r.computeHealth(&st, roles, lost.Deleted)
	if i := slices.IndexFunc(answers, func(a peerapi.Status) bool { return a.IsLeader }); i >= 0 && st.Leader == "" {
		st.Reasons = slices.Insert(st.Reasons, 0, fmt.Sprintf("node %s, which sent this status, gets no heartbeats from the leader %s", r.cfg.Name, answers[i].Name))
	}
	if err := r.cfg.Membership.Refused(); err != nil {
		st.Reasons, st.Healthy = slices.Insert(st.Reasons, 0, fmt.Sprintf("node %s, which sent this status, is excluded from the cluster: %s", r.cfg.Name, errmsg.Line(err))), false
	}
	if behind != nil {
		st.Reasons, st.Healthy = append(st.Reasons, fmt.Sprintf("node %s, which sent this status, may be out of date: %s", r.cfg.Name, errmsg.Line(behind))), false
	}
	if text := differentRows(answers); text != "" {
		r.cfg.Logger.Error("catalogs differ", "err", text)
		st.Reasons, st.Healthy = append(st.Reasons, text), false
	}
	st.Replicating = r.onlyReplicating(st, answers, lost.Deleted)
	return st, nil
}

// catchUp waits until this node has applied all changes that were acknowledged before, for a second at most. Without a
// leader it returns at once.
func (r *Reporter) catchUp(ctx context.Context, c *raft.Raft) error {
	if _, id := c.LeaderWithID(); id == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return r.leader.ConfirmApplied(ctx)
}

func serverRoles(c *raft.Raft) map[catalog.NodeID]string {
	roles := map[catalog.NodeID]string{}
	f := c.GetConfiguration()
	if f.Error() != nil {
		return roles
	}
	for _, s := range f.Configuration().Servers {
		roles[catalog.NodeID(s.ID)] = "nonvoter"
		if s.Suffrage == raft.Voter {
			roles[catalog.NodeID(s.ID)] = "voter"
		}
	}
	return roles
}

// A memberView combines the information from gossip about a member with the status that the member has sent.
type memberView struct {
	member    catalog.Member
	state     string
	contact   time.Duration // time since the last contact; negative if there was none
	answered  bool
	emptied   bool           // a node with an empty data directory is running in its place
	status    peerapi.Status // zero unless it answered
	skew      time.Duration  // its wall clock minus the wall clock of this node
	skewError time.Duration  // possible error of skew
}

// askMembers asks every member for its status, and returns the views in the order of the member table.
func (r *Reporter) askMembers(ctx context.Context) []memberView {
	table := r.members.All()
	views := map[catalog.NodeID]memberView{}
	for a := range members.Ask(ctx, table, r.askMember) {
		views[a.Member.ID] = a.Value
	}
	out := make([]memberView, 0, len(table))
	for _, m := range table {
		v := views[m.ID]
		v.emptied = !v.answered && r.members.Emptied(m)
		out = append(out, v)
	}
	return out
}

// askMember never returns an error. If the member does not answer, the view says so.
func (r *Reporter) askMember(ctx context.Context, m catalog.Member) (memberView, error) {
	v := memberView{member: m, state: string(gossip.Dead), contact: -1}
	ask := r.members.Status
	if m.ID == r.self {
		v.state, v.contact = string(gossip.Alive), 0
		ask = func(ctx context.Context, _ catalog.Member) (peerapi.Status, error) { return r.PeerStatus(ctx) }
	} else if p, seen := r.members.Gossip(m.ID); seen {
		v.state, v.contact = string(p.State), time.Since(p.LastSeen)
		if p.State == gossip.Dead || p.State == gossip.Left {
			return v, nil
		}
	}
	asked, begun := fault.Now(), time.Now()
	said, err := ask(ctx, m)
	took := time.Since(begun)
	if err != nil {
		if v.state == string(gossip.Alive) {
			v.state = string(gossip.Suspect)
		}
		return v, nil
	}
	v.answered, v.status, v.contact = true, said, 0
	if v.state != string(gossip.Suspect) {
		v.state = string(gossip.Alive) // the member answers, and gossip has not noticed yet that it is alive
	}
	if said.Now > 0 {
		v.skew, v.skewError = time.UnixMilli(said.Now).Sub(asked.Add(took/2)), took/2+time.Millisecond
	}
	return v, nil
}

// nodeStatus returns the view of one member as a row of ClusterStatus.
func (r *Reporter) nodeStatus(ctx context.Context, v memberView, role string, commit uint64) api.NodeStatus {
	m, said := v.member, v.status
	s := api.NodeStatus{
		ID: m.ID, Name: m.Name, Role: role, State: v.state, HTTPAddr: m.HTTPAddr, PeerAddr: m.PeerAddr,
		GossipAddr: m.GossipAddr, Zone: m.Zone, Version: m.Version, Synced: m.Synced, JoinedAt: m.JoinedAt, LastContact: -1,
		Weight: cmp.Or(m.Weight, catalog.DefaultWeight), Maintenance: r.members.PlannedAbsence(m).Milliseconds(),
	}
	if v.contact >= 0 {
		s.LastContact = v.contact.Milliseconds()
	}
	if m.Draining {
		progress := r.cfg.Membership.DrainProgress(ctx, m)
		s.Drain = &progress
	}
	if !v.answered {
		return s
	}
	if m.Draining {
		s.State = "draining"
	}
	s.Version, s.AppliedIndex, s.Feature = said.Version, said.AppliedIndex, said.Feature
	if commit > said.AppliedIndex {
		s.Lag = commit - said.AppliedIndex
	}
	if len(said.Keys.Keys) > 0 {
		s.Links = said.Keys.String()
	}
	s.Shares = said.Shares
	s.Comparing = said.Repl != nil && said.Repl.Comparing
	s.Missing, s.MissBytes, s.Holds, s.HoldsBytes = said.Missing, said.MissBytes, said.Holds, said.HoldsBytes
	s.Queue, s.Quarantined, s.Orphans, s.Disk = said.Queue, said.Quarantined, said.Orphans, said.Disk
	if v.skew.Abs() > v.skewError {
		s.Clock = v.skew.Milliseconds()
	}
	return s
}

// mergeAlarms returns the alarms in the catalog, and the present problems of the members for which there is no alarm yet.
func mergeAlarms(standing []catalog.Alarm, said []peerapi.Status) []catalog.Alarm {
	type about struct {
		node catalog.NodeID
		code catalog.AlarmCode
	}
	seen := map[about]bool{}
	out := []catalog.Alarm{}
	for _, a := range standing {
		seen[about{a.Node, a.Code}] = true
		out = append(out, a)
	}
	for _, st := range said {
		for _, a := range st.Alarms {
			if k := (about{a.Node, a.Code}); !seen[k] {
				seen[k] = true
				out = append(out, a)
			}
		}
	}
	return out
}

// Ready returns the checks that say whether clients should use this node for a purpose.
func (r *Reporter) Ready(ctx context.Context, p health.Purpose) []health.Check {
	checks := []health.Check{{Name: "stopping", Err: r.cfg.Fitness.Stopping()}}
	if r.cfg.Membership.Leaving() { // its catalog is no longer updated
		return append(checks, health.Check{Name: "member", Err: errmsg.New(nil, remedy.Say("stop it"), "this node left its cluster")})
	}
	c := r.leader.Raft()
	if c == nil {
		return append(checks, health.Check{Name: "member", Err: r.noClusterError()})
	}
	_, err := r.fsm.Member(r.self)
	err = cmp.Or(r.cfg.Membership.Refused(), err) // the row may remain in the local catalog after the other members have removed it
	checks = append(checks, health.Check{Name: "member", Err: err}, health.Check{Name: "current", Err: r.current(ctx)})
	if err := r.cfg.Founding.Incomplete(); err != nil && (p == health.ForRollout || p == health.ForIngest) {
		checks = append(checks, health.Check{Name: "bootstrap", Err: err})
	}
	if p == health.ForRollout {
		return append(checks, r.rollout.Checks()...)
	}
	if err := r.isolationError(); err != nil {
		checks = append(checks, health.Check{Name: "peers", Err: err})
	}
	if p != health.ForIngest {
		return checks
	}
	lctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	checks = append(checks, health.Check{Name: "leader", Err: r.leader.ConfirmApplied(lctx)})
	return append(checks, health.Check{Name: "disk", Err: r.cfg.Disk.PushError()}, health.Check{Name: api.CheckCopies, Err: r.storageError(ctx)})
}

// current returns why the catalog may still be out of date after the start of the node, or nil.
func (r *Reporter) current(ctx context.Context) error {
	if err := r.cfg.Upgrade.Err(); err != nil {
		return err
	}
	return r.cfg.Locator.UpToDate(ctx)
}

// noClusterError says what a node without a cluster is waiting for.
func (r *Reporter) noClusterError() error {
	return cmp.Or(r.cfg.Membership.Refused(), r.cfg.Founding.Waiting(), leader.ErrNoCluster)
}
