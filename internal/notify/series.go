package notify

import (
	"iter"
	"slices"
	"time"
)

// Readers assume that the last message about a subject shows its current state. So a message waits until its receiver has
// accepted the earlier ones of the same series, and the catalog has recorded that. This is the only ordering rule, for all channels.

// maxHold is how long a rejected message holds back its series. It leaves a minute of the promised hour for the last attempt.
const maxHold = 59 * time.Minute

// A series identifies the messages to one receiver about one alarm, one commit status, or one product and branch.
type series string

// A task is one message to one receiver.
type task struct {
	destination
	seq     uint64
	series  []series // several if alarms have cleared together
	running bool     // it is being sent, or its result is being recorded

	queued    time.Time
	notBefore time.Time
	attempts  int // that the receiver has accepted or rejected
	failures  int // attempts that found the receiver down although it had accepted the message before

	holdsUntil time.Time // zero until it is rejected
	yields     bool      // it was still rejected then, so later messages may overtake it
}

// readyTasks returns the tasks that are due and next in each of their series. tasks is sorted by Seq, and busy has the series of
// running tasks.
func readyTasks(tasks []*task, busy map[series]bool, now time.Time) iter.Seq[*task] {
	return func(yield func(*task) bool) {
		held := map[series]bool{}
		for _, t := range tasks {
			waits := slices.ContainsFunc(t.series, func(s series) bool { return held[s] || busy[s] })
			if !waits && !t.running && !now.Before(t.notBefore) && !yield(t) {
				return
			}
			for _, s := range t.series {
				held[s] = held[s] || !t.yields
			}
		}
	}
}

// reject schedules the next attempt. The hold counts from the event, so that it ends despite retries and new leaders, and so that
// the holds of several messages don't add up. But the receiver's last outage doesn't count.
func (t *task) reject(now time.Time, delay time.Duration, outageEnd time.Time) {
	if t.holdsUntil.IsZero() {
		t.holdsUntil = slices.MaxFunc([]time.Time{t.queued, outageEnd}, time.Time.Compare).Add(maxHold)
	}
	if t.yields = !now.Before(t.holdsUntil); !t.yields {
		delay = min(delay, t.holdsUntil.Sub(now))
	}
	t.notBefore = now.Add(delay)
}
