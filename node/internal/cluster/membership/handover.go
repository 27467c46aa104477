package membership

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/leader"
	"symkeep/node/internal/cluster/members"
)

const (
	transferTimeout = 15 * time.Second       // for a whole transfer of leadership
	leaderPoll      = 100 * time.Millisecond // between two checks which node leads
)

// TransferLeader makes another voter the leader: the named node, or the best one if the request names none. It returns when
// a majority has confirmed the new leader.
func (s *Service) TransferLeader(ctx context.Context, req api.NodeRequest) error {
	var to catalog.NodeID
	if req.Node != "" {
		m, err := s.members.Named(req.Node)
		if err != nil {
			return err
		}
		to = m.ID
	}
	r := s.leader.Raft()
	if r == nil {
		return leader.ErrNoCluster
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	var old catalog.NodeID
	for {
		now, err := s.findLeader(ctx, r)
		old = cmp.Or(old, now)
		switch {
		case err != nil:
		case now == to, now != old && to == "": // also if the answer to the previous attempt was lost
			if err = s.confirmLeader(ctx, r, now); err == nil {
				return nil
			}
		case knowsLeader(r):
			err = s.leader.AskOnce(ctx, transferTimeout, func() error { return s.HandOver(ctx, to) },
				func(ctx context.Context, addr string) error { return s.peers.TransferLeader(ctx, addr, to) })
		default:
			err = s.peers.TransferLeader(ctx, s.members.PeerAddr(now), to)
		}
		if err != nil && !leader.Retriable(ctx, err) {
			return err
		}
		if sleep.For(ctx, leaderPoll) {
			continue
		}
		if old == "" {
			return leader.ErrNoLeader
		}
		return errmsg.Errorf(catalog.ErrUnavailable, "leadership was not transferred: %v", err)
	}
}

func knowsLeader(r *raft.Raft) bool {
	_, id := r.LeaderWithID()
	return id != ""
}

// findLeader returns the leader. No heartbeats arrive at a node whose peer port is blocked, so it has to ask the voters.
func (s *Service) findLeader(ctx context.Context, r *raft.Raft) (catalog.NodeID, error) {
	if _, id := r.LeaderWithID(); id != "" {
		return catalog.NodeID(id), nil
	}
	voters := s.leader.Voters()
	others := slices.DeleteFunc(s.members.Others(), func(m catalog.Member) bool { return !slices.Contains(voters, m.ID) })
	for a := range members.Ask(ctx, others, s.members.Status) {
		if a.Err == nil && a.Value.IsLeader {
			return a.Member.ID, nil
		}
	}
	return "", leader.ErrNoLeader
}

// confirmLeader returns nil if a majority confirms the result of findLeader.
func (s *Service) confirmLeader(ctx context.Context, r *raft.Raft, id catalog.NodeID) error {
	if knowsLeader(r) {
		return s.leader.ConfirmApplied(ctx)
	}
	_, err := s.peers.ReadIndex(peerapi.WithLeaseHolder(ctx, s.self), s.members.PeerAddr(id))
	return err
}

// HandOver makes another voter the leader instead of this node: to, or the best one if to is empty. Errors wrap
// api.ErrNotLeader if this node does not lead.
func (s *Service) HandOver(ctx context.Context, to catalog.NodeID) error {
	r, err := s.leader.Ready()
	if err != nil {
		return err
	}
	s.changing.lock()
	defer s.changing.unlock()
	next, err := s.successor(ctx, r, to)
	if err != nil {
		return err
	}
	return s.handOverTo(r, next)
}

func (s *Service) handOverTo(r *raft.Raft, next raft.Server) error {
	s.log.Info("transferring leadership", "node", s.name, "peer", string(next.ID))
	return s.leader.HandOver(func() raft.Future { return r.LeadershipTransferToServer(next.ID, next.Address) })
}

var errNoSuccessor = errmsg.Errorf(catalog.ErrConflict, "no other voter can become the leader now: a leader must be alive, up to date and not draining")

// successor returns the voter that should lead next: to, or the best one if to is empty.
func (s *Service) successor(ctx context.Context, r *raft.Raft, to catalog.NodeID) (raft.Server, error) {
	voters := s.otherVoters(r)
	if to == "" {
		return s.bestSuccessor(ctx, r, voters)
	}
	voters = slices.DeleteFunc(voters, func(server raft.Server) bool { return server.ID != raft.ServerID(to) })
	unfit := ""
	ready := s.caughtUp(ctx, r, voters, func(st peerapi.Status) bool {
		unfit = st.Unfit
		return unfit == ""
	})
	switch {
	case unfit != "":
		return raft.Server{}, errmsg.Errorf(catalog.ErrUnavailable, "member %s could not remain the leader: %s", to, unfit)
	case len(voters) == 0:
		return raft.Server{}, errmsg.New(catalog.ErrConflict, remedy.Say("`symkeep cluster status` shows the voters"),
			"member %s is not a voter, so it cannot become the leader", to)
	case len(ready) == 0:
		return raft.Server{}, errNoSuccessor
	}
	return ready[0], nil
}

// bestSuccessor returns the voter that should lead next. It prefers a voter that is fit to lead, then one with a good disk, then
// any that is up to date and not draining.
func (s *Service) bestSuccessor(ctx context.Context, r *raft.Raft, voters []raft.Server) (raft.Server, error) {
	ready := s.caughtUp(ctx, r, voters, fitToLead, hasGoodDisk, acceptAny)
	if len(ready) == 0 {
		return raft.Server{}, errNoSuccessor
	}
	return s.preferAvailable(ready), nil
}

// HandOverToFit makes another voter the leader if one is fit to lead. cause says why this node is not.
func (s *Service) HandOverToFit(ctx context.Context, cause error) {
	r := s.leader.Raft()
	ready := s.caughtUp(ctx, r, s.otherVoters(r), fitToLead)
	if len(ready) == 0 {
		s.log.Warn("no other voter is able to take over as leader", "node", s.name, "err", cause)
		return
	}
	s.log.Warn("stepping down as leader", "node", s.name, "err", cause)
	if err := s.handOverTo(r, s.preferAvailable(ready)); err != nil {
		s.log.Warn("cannot transfer leadership", "node", s.name, "err", err)
	}
}

// fitToLead reports whether a member can lead, according to its status.
func fitToLead(st peerapi.Status) bool { return st.Unfit == "" && hasGoodDisk(st) }

// otherVoters returns all voters except this node.
func (s *Service) otherVoters(r *raft.Raft) []raft.Server {
	return slices.DeleteFunc(slices.Clone(r.GetConfiguration().Configuration().Servers), func(server raft.Server) bool {
		return server.Suffrage != raft.Voter || server.ID == raft.ServerID(s.self)
	})
}

// preferAvailable returns the first server that is not in maintenance. If all are, it returns the first one.
func (s *Service) preferAvailable(servers []raft.Server) raft.Server {
	for _, server := range servers {
		if m, err := s.fsm.Member(catalog.NodeID(server.ID)); err == nil && s.members.PlannedAbsence(m) == 0 {
			return server
		}
	}
	return servers[0]
}

// giveUpTimeout is how long a leader that stops searches for a successor. The last hand-over can take another election
// timeout. If there is no successor, the other voters elect a leader after this node has stopped.
const giveUpTimeout = 5 * time.Second

// GiveUpLeadership makes any other voter the leader, because this node stops or leaves: without a leader no node can send a
// 404. It tries one voter after the other, and finally leaves the choice to Raft.
func (s *Service) GiveUpLeadership(ctx context.Context) error {
	r := s.leader.Raft()
	ctx, cancel := context.WithTimeout(ctx, giveUpTimeout)
	defer cancel()
	voters := s.otherVoters(r)
	for {
		next, err := s.bestSuccessor(ctx, r, voters)
		if ctx.Err() != nil {
			return errmsg.Errorf(catalog.ErrUnavailable, "no other voter has become the leader")
		}
		if err != nil {
			return s.leader.HandOver(r.LeadershipTransfer)
		}
		err = s.handOverTo(r, next)
		switch {
		case err == nil || !s.leader.Leads(): // the voter won a moment later
			return nil
		case errors.Is(err, raft.ErrLeadershipTransferInProgress): // the hand-over before has not ended
			sleep.For(ctx, leaderPoll)
		default:
			voters = slices.DeleteFunc(voters, func(server raft.Server) bool { return server.ID == next.ID })
		}
	}
}

// hasGoodDisk reports whether the disk of a member is neither full nor slow, according to its status.
func hasGoodDisk(st peerapi.Status) bool {
	return st.Disk.Level != string(blobstore.LevelReadOnly) && !slices.ContainsFunc(st.Alarms, func(a catalog.Alarm) bool {
		return a.Code == catalog.AlarmDiskSlow
	})
}
