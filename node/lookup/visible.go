package lookup

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/members"
)

// visiblePoll is how often a member is asked whether it has applied an index.
const visiblePoll = 25 * time.Millisecond

// VisibleTime is how long after a commit a member may still answer from an older catalog. It is longer than a lease, because
// clocks run at different speeds.
const VisibleTime = leaseTime + leaseTime/5

// AwaitVisible returns when no member can answer from a catalog without the command at index. Each member has then applied
// the command, or its lease has expired. To get another lease, a member has to apply the command first, so the wait takes at
// most VisibleTime. AwaitVisible returns the names of the members whose lease has expired.
func (l *Locator) AwaitVisible(ctx context.Context, index uint64) (expired []string) {
	ctx, cancel := context.WithTimeout(ctx, VisibleTime)
	defer cancel()
	for a := range members.Ask(ctx, l.members.Others(), func(ctx context.Context, m catalog.Member) (bool, error) {
		for {
			if st, err := l.members.Status(ctx, m); err == nil && st.AppliedIndex >= index {
				return true, nil
			}
			if !sleep.For(ctx, visiblePoll) {
				return false, ctx.Err()
			}
		}
	}) {
		if a.Err != nil {
			expired = append(expired, a.Member.Name)
		}
	}
	return expired
}
