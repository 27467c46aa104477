package leader

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// HandOver runs a transfer of leadership. Until the transfer ends, this node refuses commands, and does not confirm that it
// leads.
func (l *Link) HandOver(transfer func() raft.Future) error {
	l.handOver.Add(1)
	defer l.handOver.Add(-1)
	if err := transfer().Error(); err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "cannot transfer leadership: %w", err)
	}
	return nil
}

// Barrier waits until this node, which leads, has applied all earlier entries of the log. A new leader sends no commands
// before that, so a refused barrier counts for HandOverStuck, too.
func (l *Link) Barrier(timeout time.Duration) error {
	err := l.Raft().Barrier(timeout).Error()
	l.stuck.record(err)
	return err
}

// HandOverStuck returns for how long Raft has refused all commands because of a hand-over. Usually a hand-over ends within
// an election timeout. But if this node loses leadership at the same moment, Raft never ends the hand-over, and refuses all
// commands when this node leads again (hashicorp/raft issue 696).
func (l *Link) HandOverStuck() time.Duration {
	if !l.Leads() {
		l.stuck.record(nil)
	}
	return l.stuck.duration()
}

// A stuckHandOver measures for how long Raft has refused every command.
type stuckHandOver struct {
	mu    sync.Mutex
	last  time.Time
	since time.Duration // time since the first refusal, without the time in which this process was suspended
}

// maxRefusalGap is how much of the time between two refusals counts at most. The leader proposes a command each second, so a
// longer gap means that this process was suspended.
const maxRefusalGap = 2 * time.Second

// record updates the measurement with the result of a command.
func (s *stuckHandOver) record(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		s.last, s.since = time.Time{}, 0
		return
	}
	now := time.Now()
	if !s.last.IsZero() {
		s.since += min(now.Sub(s.last), maxRefusalGap)
	}
	s.last = now
}

func (s *stuckHandOver) duration() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}
