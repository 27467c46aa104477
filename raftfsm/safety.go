package raftfsm

import "symkeep/internal/catalog"

// backUpSoon schedules a bucket backup after a safety decision, so that a restore doesn't undo it. It leaves a scheduled backup alone,
// because that will include the decision, and because postponing it would let a series of decisions prevent it.
func (s *state) backUpSoon() {
	b := &s.head.Bucket
	isScheduled := b.Chain.DueAt > s.head.Clock
	if !s.legacy.lacksSafetyBackups && b.Chained() && !isScheduled {
		b.Chain.DueAt = s.head.Clock + catalog.ClusterTime(catalog.SafetyBackupDelay.Milliseconds())
	}
}
