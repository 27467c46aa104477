package retention

import (
	"context"
	"fmt"
	"time"

	"symkeep/raftfsm"
)

// resume ends the pause after a restore or a recovery, once an operator has saved the rules.
func (s *Service) resume(ctx context.Context) error {
	rounds := s.fsm.RetentionRounds()
	if !rounds.IsPaused() {
		return nil
	}
	rounds.Next = time.Time{} // the leader schedules the round
	if _, err := s.cluster.Propose(ctx, raftfsm.PutRounds{Rounds: rounds}); err != nil {
		return fmt.Errorf("the rules are saved, but retention is still paused: %w", err)
	}
	return nil
}
