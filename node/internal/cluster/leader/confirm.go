package leader

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
)

const (
	confirmTimeout = 10 * time.Second
	confirmPause   = 50 * time.Millisecond
	lostTimeout    = 200 * time.Millisecond // for a leader that this node could not reach lately
)

// ConfirmApplied implements cluster.Client. It asks the leader for the commit index, which the leader returns only if a
// majority still confirms it as the leader. Then it waits until this node has applied that index. Without a leader it
// retries until ctx ends, for 10 seconds at most. If this node has long been unable to reach the leader, it tries only briefly.
func (l *Link) ConfirmApplied(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for {
		if err := l.cfg.Stopping(); err != nil { // its catalog may be wrong
			return errmsg.Errorf(catalog.ErrUnavailable, "node %s is stopping: %v", l.cfg.Name, err)
		}
		limit, lost := forwardTimeout, l.leaderLost()
		if lost != nil {
			limit = lostTimeout
		}
		index, err := l.readIndex(ctx, limit)
		if err == nil {
			if err = l.cfg.FSM.WaitApplied(ctx, index); err == nil {
				return nil
			}
			return errmsg.Errorf(catalog.ErrUnavailable, "this node is behind the cluster: %v", err)
		}
		if lost != nil {
			return lost
		}
		if !sleep.For(ctx, confirmPause) {
			return errmsg.Errorf(catalog.ErrUnavailable, "cannot confirm with a leader that this node is up to date: %v", err)
		}
	}
}

// ConfirmComplete implements cluster.Client.
func (l *Link) ConfirmComplete(ctx context.Context) error {
	if err := l.ConfirmApplied(ctx); err != nil {
		return err
	}
	return l.cfg.Incomplete()
}

// readIndex returns a log index. A node that has applied this index has every change that was acknowledged before the call.
func (l *Link) readIndex(ctx context.Context, limit time.Duration) (index uint64, err error) {
	ctx = peerapi.WithLeaseHolder(ctx, l.cfg.Self)
	err = l.AskOnce(ctx, limit, func() (err error) {
		index, err = l.confirmedIndex(ctx)
		return err
	}, func(ctx context.Context, addr string) (err error) {
		index, err = l.cfg.Peers.ReadIndex(ctx, addr)
		return err
	})
	return index, err
}

// confirmedIndex is readIndex on the leader. It reads the commit index before it asks the voters whether this node still
// leads. It returns an error unless this node has applied an entry of its own term.
func (l *Link) confirmedIndex(ctx context.Context) (uint64, error) {
	r, err := l.Ready()
	if err != nil {
		return 0, err
	}
	l.recordLease(ctx)
	term, index := r.CurrentTerm(), r.CommitIndex()
	if err := l.checkLeadership(); err != nil {
		return 0, err
	}
	verified := make(chan error, 1)
	go func() { verified <- l.cfg.Verify(r) }() // in the background, because Raft may have to wait for a slow disk
	select {
	case err = <-verified:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return 0, l.notLeader(fmt.Sprintf("is not confirmed as the leader: %v", err))
	}
	if err := l.checkLeadership(); err != nil {
		return 0, err
	}
	if r.CurrentTerm() != term {
		return 0, l.notLeader("is now the leader of a different term")
	}
	return index, nil
}

// checkLeadership returns an error while Raft may wrongly report this node as the leader: for a moment after this process was
// suspended, and while it hands over leadership.
func (l *Link) checkLeadership() error {
	if l.handOver.Load() > 0 {
		return l.notLeader("is transferring leadership")
	}
	if !l.Suspended.Steady() {
		return l.notLeader("was suspended a moment ago")
	}
	return nil
}

// ReadIndex returns a log index. A node that has applied this index has every change that was acknowledged before the call.
func (s *Server) ReadIndex(ctx context.Context) (uint64, error) { return s.link.confirmedIndex(ctx) }
