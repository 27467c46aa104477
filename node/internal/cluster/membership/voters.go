package membership

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/quietlog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/members"
)

const (
	maxVoters    = 5
	promotionLag = 100 // a member that is more log entries behind gets no vote
)

// RunVoters regularly makes the configuration of Raft match the member table, and adjusts the number of voters, while this
// node leads. This also corrects the difference that remains if a process dies between the change of the table and the
// change of the configuration.
func (s *Service) RunVoters(ctx context.Context) error {
	log := quietlog.Omit(s.log)
	for sleep.For(ctx, memberPoll) {
		if err := s.arrangeVoters(ctx); err != nil && ctx.Err() == nil {
			log.Warn("cannot update the set of voters", "err", err)
		}
	}
	return nil
}

func (s *Service) arrangeVoters(ctx context.Context) error {
	s.changing.lock()
	err := s.updateServers(ctx, s.leader.Raft())
	s.changing.unlock()
	if err != nil {
		return err
	}
	return s.BalanceVoters(ctx, demoteAfter)
}

// updateServers makes the configuration of Raft match the member table: it adds missing members, corrects addresses, and
// removes servers that are not members. The caller has locked changing, and this node leads.
func (s *Service) updateServers(ctx context.Context, r *raft.Raft) error {
	table := s.members.All()
	for range 2*len(table) + maxVoters { // each round makes one change
		f := r.GetConfiguration()
		if err := f.Error(); err != nil {
			return configError("read", err)
		}
		change := s.nextChange(r, table, f.Configuration().Servers)
		if change == nil {
			return nil
		}
		if err := change(f.Index()); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// nextChange returns a function that makes the first necessary change, or nil if none is necessary. The function needs the
// index of the configuration from which servers was read, because Raft refuses the change if there is a newer configuration.
func (s *Service) nextChange(r *raft.Raft, table []catalog.Member, servers []raft.Server) func(index uint64) error {
	for _, server := range servers {
		member := slices.ContainsFunc(table, func(m catalog.Member) bool { return raft.ServerID(m.ID) == server.ID })
		if !member && server.ID != raft.ServerID(s.self) {
			return func(index uint64) error {
				s.log.Warn("removing a Raft server that is not a member", "peer", string(server.ID))
				return configError("remove", r.RemoveServer(server.ID, index, configTimeout).Error())
			}
		}
	}
	for _, m := range table {
		id, addr := raft.ServerID(m.ID), raft.ServerAddress(m.PeerAddr)
		i := slices.IndexFunc(servers, func(server raft.Server) bool { return server.ID == id })
		taken := slices.ContainsFunc(servers, func(server raft.Server) bool { return server.ID != id && server.Address == addr })
		switch {
		case taken || i >= 0 && servers[i].Address == addr:
			// Raft dials what ServerAddr returns, so two members may swap their addresses.
		case i >= 0 && servers[i].Suffrage == raft.Voter:
			return func(index uint64) error {
				return configError("move", r.AddVoter(id, addr, index, configTimeout).Error())
			}
		default:
			return func(index uint64) error {
				return configError("add", r.AddNonvoter(id, addr, index, configTimeout).Error())
			}
		}
	}
	return nil
}

// removeServer removes a member from the configuration of Raft. This has to happen before the member is removed from the
// member table: a node outside of the configuration receives no commits, so it gets no new lease to answer with 404.
// removeServer waits until its last lease has ended. The caller has locked changing, and this node leads.
func (s *Service) removeServer(ctx context.Context, r *raft.Raft, id catalog.NodeID) error {
	f := r.GetConfiguration()
	if err := f.Error(); err != nil {
		return configError("read", err)
	}
	if err := s.checkMajorityWithout(f.Configuration().Servers, id); err != nil {
		return err
	}
	if err := r.RemoveServer(raft.ServerID(id), f.Index(), configTimeout).Error(); err != nil {
		return configError("remove "+string(id), err)
	}
	if !sleep.For(ctx, s.cfg.LeaseTime) {
		return ctx.Err()
	}
	return nil
}

// checkMajorityWithout returns an error if no majority of the other voters is alive without a voter. Such a cluster could
// not even restore the vote.
func (s *Service) checkMajorityWithout(servers []raft.Server, id catalog.NodeID) error {
	voters, alive := 0, 0
	for _, server := range servers {
		if server.Suffrage != raft.Voter || server.ID == raft.ServerID(id) {
			continue
		}
		voters++
		if s.members.Alive(catalog.NodeID(server.ID)) {
			alive++
		}
	}
	if alive < voters/2+1 {
		return errmsg.New(catalog.ErrConflict, remedy.Say("start the voters that are down, or remove a dead voter first"),
			"without member %s, %d of %d voters would be alive, which is not a majority", id, alive, voters)
	}
	return nil
}

func configError(what string, err error) error {
	if err == nil {
		return nil
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "raft configuration: %s: %v", what, err)
}

// demoteAfter is how long a voter must have been dead before another node gets its
// vote.
const demoteAfter = 10 * time.Minute

// BalanceVoters makes at most one change towards the largest odd number of voters that are alive, 5 at most. This node leads.
//
// The vote of a voter that has been dead for so long moves to a member without a vote, in two rounds. It is removed first,
// because a new voter that fails between the rounds would be one more missing vote. If no member can get the vote, the dead
// voter keeps it. Otherwise the majority would become smaller, until the last node decides alone. The exception is two dead
// voters of five, as after scaling down: without their votes, the other three tolerate a failure again.
//
// Four voters tolerate no more failures than three, and need one more to agree. So one of four loses its vote, unless a member
// can become the fifth. Two voters keep their votes, although each failure stops all writes: with a single voter,
// acknowledged writes would be in the log of one disk only.
func (s *Service) BalanceVoters(ctx context.Context, dead time.Duration) error {
	s.changing.lock()
	defer s.changing.unlock()
	r := s.leader.Raft()
	f := r.GetConfiguration()
	if err := f.Error(); err != nil {
		return configError("read", err)
	}
	servers := f.Configuration().Servers
	var voters, others []raft.Server
	for _, server := range servers {
		if server.Suffrage == raft.Voter {
			voters = append(voters, server)
		} else {
			others = append(others, server)
		}
	}
	lost := s.deadVoters(voters, dead)
	isLost := len(lost) > 0
	shrinks := len(voters) == maxVoters && len(lost) == 2
	even := len(voters) >= 4 && len(voters)%2 == 0
	if len(voters) >= TargetVoters(len(servers)) && !isLost && !even {
		return nil
	}
	waiting := s.caughtUp(ctx, r, others, acceptAny)
	switch {
	case isLost && (len(waiting) > 0 || even || shrinks):
		return s.demote(r, servers, lost[0], f.Index())
	case len(waiting) > 0 && len(voters) < TargetVoters(len(voters)+len(waiting)):
		return s.promote(r, waiting[0], f.Index())
	case even && len(waiting) == 0:
		return s.demote(r, servers, s.surplusVoter(voters), f.Index())
	}
	return nil
}

// deadVoters returns the voters that have been dead for at least the time dead, and are not in maintenance.
func (s *Service) deadVoters(voters []raft.Server, dead time.Duration) (lost []raft.Server) {
	for _, server := range voters {
		id := catalog.NodeID(server.ID)
		m, err := s.fsm.Member(id)
		if err == nil && s.members.PlannedAbsence(m) > 0 {
			continue
		}
		if s.members.DeadFor(id) >= dead {
			lost = append(lost, server)
		}
	}
	return lost
}

// surplusVoter returns the voter that the cluster needs least: a dead one, a draining one, or else any voter except this node.
func (s *Service) surplusVoter(voters []raft.Server) raft.Server {
	for _, server := range voters {
		if !s.members.Alive(catalog.NodeID(server.ID)) {
			return server
		}
	}
	spared := voters[0]
	for _, server := range voters {
		m, err := s.fsm.Member(catalog.NodeID(server.ID))
		switch {
		case server.ID == raft.ServerID(s.self):
		case err == nil && m.Draining:
			return server
		default:
			spared = server
		}
	}
	return spared
}

func (s *Service) demote(r *raft.Raft, servers []raft.Server, server raft.Server, index uint64) error {
	if err := s.checkMajorityWithout(servers, catalog.NodeID(server.ID)); err != nil {
		return err
	}
	s.log.Warn("demoting a node to non-voter", "peer", string(server.ID), "node", s.members.NameOf(catalog.NodeID(server.ID)))
	return configError("demote", r.DemoteVoter(server.ID, index, configTimeout).Error())
}

func (s *Service) promote(r *raft.Raft, server raft.Server, index uint64) error {
	s.log.Info("promoting a node to voter", "node", string(server.ID))
	err := configError("promote", r.AddVoter(server.ID, server.Address, index, configTimeout).Error())
	fault.Point("vote-given")
	return err
}

// ensureSuccessor gives another member a vote if this node is the only voter. A cluster of two has one voter.
func (s *Service) ensureSuccessor(ctx context.Context, r *raft.Raft) error {
	f := r.GetConfiguration()
	if err := f.Error(); err != nil {
		return configError("read", err)
	}
	var others []raft.Server
	for _, server := range f.Configuration().Servers {
		if server.ID == raft.ServerID(s.self) {
			continue
		}
		if server.Suffrage == raft.Voter {
			return nil
		}
		others = append(others, server)
	}
	waiting := s.caughtUp(ctx, r, others, acceptAny)
	if len(waiting) == 0 {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("wait until `symkeep cluster status` shows a healthy cluster"),
			"no other node can become the leader")
	}
	return s.promote(r, waiting[0], f.Index())
}

// TargetVoters returns how many of n members should have a vote: an odd number, 5 at most.
func TargetVoters(n int) int {
	n = min(n, maxVoters)
	if n%2 == 0 {
		n--
	}
	return max(n, 1)
}

// acceptAny accepts the status of every member.
func acceptAny(peerapi.Status) bool { return true }

// caughtUp returns the servers that are alive, have applied nearly all commits and whose status a function of fits accepts.
// It uses the first function that accepts any server, and does not change the order of the servers.
func (s *Service) caughtUp(ctx context.Context, r *raft.Raft, servers []raft.Server, fits ...func(peerapi.Status) bool) []raft.Server {
	var asked []catalog.Member
	for _, server := range servers {
		if m, err := s.fsm.Member(catalog.NodeID(server.ID)); err == nil && !m.Draining && s.members.Alive(m.ID) {
			asked = append(asked, m)
		}
	}
	answers := map[raft.ServerID]peerapi.Status{}
	for a := range members.Ask(ctx, asked, s.members.Status) {
		if a.Err == nil {
			answers[raft.ServerID(a.Member.ID)] = a.Value
		}
	}
	for _, fit := range fits {
		ready := slices.DeleteFunc(slices.Clone(servers), func(server raft.Server) bool {
			st, answered := answers[server.ID]
			return !answered || !fit(st) || st.AppliedIndex == 0 || st.AppliedIndex+promotionLag < r.CommitIndex()
		})
		if len(ready) > 0 {
			return ready
		}
	}
	return nil
}
