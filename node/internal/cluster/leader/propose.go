package leader

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// appendTimeout is how long a command may wait until Raft accepts it.
const appendTimeout = 5 * time.Second

// Propose implements cluster.Client. If the outcome of an attempt is unknown, it sends the command again, because every
// command may be applied twice.
func (l *Link) Propose(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	return l.ProposeBasedOn(ctx, cmd, "")
}

// ProposeBasedOn implements cluster.Client.
func (l *Link) ProposeBasedOn(ctx context.Context, cmd raftfsm.Command, base catalog.Revision) (raftfsm.Result, error) {
	return l.propose(ctx, cmd, base, func() error { return nil })
}

// ProposeForAgent implements cluster.Client.
func (l *Link) ProposeForAgent(ctx context.Context, cmd raftfsm.Command) (raftfsm.Result, error) {
	if l.leaderLost() != nil {
		if err := l.ConfirmApplied(ctx); err != nil { // it fails quickly, unless the connection works again
			return raftfsm.Result{}, err
		}
	}
	return l.propose(ctx, cmd, "", func() error { return cmp.Or(l.LeaderMissing(), l.leaderLost()) })
}

// propose commits a command. If no leader responds, it retries until giveUp returns an error.
func (l *Link) propose(ctx context.Context, cmd raftfsm.Command, base catalog.Revision, giveUp func() error) (res raftfsm.Result, err error) {
	b, err := raftfsm.Encode(cmd)
	if err != nil {
		return res, err
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if l.checkLevel(cmd) != nil { // the level may have been raised
		if err := l.ConfirmApplied(ctx); err != nil {
			return res, err
		}
		if err := l.checkLevel(cmd); err != nil {
			return res, err
		}
	}
	var missing error
	err = retry(ctx, "commit the command", func() (err error) {
		res, err = l.proposeOnce(ctx, cmd, b, base)
		if err != nil && Retriable(ctx, err) {
			if missing = giveUp(); missing != nil {
				return nil
			}
		}
		return err
	})
	if err != nil || missing != nil {
		return raftfsm.Result{}, cmp.Or(err, missing)
	}
	if err := l.cfg.FSM.WaitApplied(ctx, res.Index); err != nil {
		return res, errmsg.Errorf(catalog.ErrUnavailable, "log index %d is committed, but not yet applied on this node", res.Index)
	}
	return res, res.AsError()
}

func (l *Link) proposeOnce(ctx context.Context, cmd raftfsm.Command, b []byte, base catalog.Revision) (res raftfsm.Result, err error) {
	err = l.AskOnce(ctx, forwardTimeout, func() (err error) {
		res, err = l.acceptBasedOn(cmd, b, base)
		return err
	}, func(ctx context.Context, addr string) error {
		raw, err := l.cfg.Peers.Propose(ctx, addr, b, base)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(raw, &res); err != nil {
			return errmsg.Errorf(catalog.ErrUnavailable, "leader %s: result %.80q: %v", addr, raw, err)
		}
		return nil
	})
	return res, err
}

// acceptBasedOn is accept for a command that may be based on a revision. It compares the revision before the command enters the log,
// and lets only one such command be in progress, so that no other can change the settings in between.
func (l *Link) acceptBasedOn(cmd raftfsm.Command, b []byte, base catalog.Revision) (raftfsm.Result, error) {
	if base == "" {
		return l.accept(cmd, b)
	}
	l.changingSettings <- struct{}{}
	defer func() { <-l.changingSettings }()
	if _, err := l.Ready(); err != nil { // the former leader may have changed the settings a moment ago
		return raftfsm.Result{}, err
	}
	err := cluster.CheckRevision(l.cfg.FSM, base)
	if errors.Is(err, catalog.ErrOutdated) {
		return raftfsm.Outdated(err), nil
	}
	if err != nil {
		return raftfsm.Result{}, err
	}
	return l.accept(cmd, b)
}

// accept commits the command of a client on this node, which leads, unless the node refuses it.
func (l *Link) accept(cmd raftfsm.Command, b []byte) (raftfsm.Result, error) {
	if err := l.cfg.Refuses(cmd); err != nil {
		return raftfsm.Result{}, err
	}
	if l.checkLevel(cmd) != nil {
		if _, err := l.Ready(); err != nil { // the former leader may have raised the level a moment ago
			return raftfsm.Result{}, err
		}
	}
	return l.append(cmd, b)
}

// ProposeHere commits a command if this node leads, and does not forward it. It does not call Config.Refuses. If Apply
// refuses the command, it returns that error.
func (l *Link) ProposeHere(cmd raftfsm.Command) error {
	b, err := raftfsm.Encode(cmd)
	if err != nil {
		return err
	}
	res, err := l.append(cmd, b)
	if err != nil {
		return err
	}
	return res.AsError()
}

// checkLevel returns an error if the feature level of this node's catalog doesn't allow a command.
func (l *Link) checkLevel(cmd raftfsm.Command) error {
	return raftfsm.CheckAppend(cmd, l.cfg.FSM.FeatureLevel())
}

// append commits a command, of which b is the encoding. During a hand-over of leadership it refuses the command: Raft continues the hand-over
// only between two writes of its log, so each further command would delay the hand-over if the disk is slow.
func (l *Link) append(cmd raftfsm.Command, b []byte) (res raftfsm.Result, err error) {
	if err := l.checkLevel(cmd); err != nil {
		return res, err
	}
	l.wakeClock(cmd)
	r := l.Raft()
	if r == nil {
		return res, ErrNoCluster
	}
	if l.handOver.Load() > 0 {
		return res, l.notLeader("is transferring leadership")
	}
	f := r.Apply(b, appendTimeout)
	l.stuck.record(f.Error())
	switch err := f.Error(); {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return res, errmsg.Errorf(api.ErrNotLeader, "%v", err)
	case err != nil:
		return res, errmsg.Errorf(catalog.ErrUnavailable, "raft: %v", err)
	}
	res, ok := f.Response().(raftfsm.Result)
	if !ok {
		return res, fmt.Errorf("raft: unexpected response type %T", f.Response())
	}
	return res, nil
}

// A Server answers requests that other members send to the leader. Errors wrap api.ErrNotLeader if this node does not lead.
type Server struct{ link *Link }

// NewServer returns the server of a link.
func NewServer(l *Link) *Server { return &Server{l} }

// Propose commits a command that another member has forwarded. It does not forward the command again.
func (s *Server) Propose(_ context.Context, command []byte, base catalog.Revision) ([]byte, error) {
	cmd, err := raftfsm.Decode(command)
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
	}
	if !s.link.Leads() {
		return nil, s.link.notLeader("is not the leader")
	}
	res, err := s.link.acceptBasedOn(cmd, command, base)
	if err != nil {
		return nil, err
	}
	return json.Marshal(res)
}
