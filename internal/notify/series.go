package notify

import (
	"cmp"
	"slices"
	"time"
)

// Readers assume that the last message about a subject shows its current state. So a message waits until its receiver has
// accepted the earlier ones of the same series, and the catalog has recorded that. This is the only ordering rule, for all channels.

// maxHold is how long a rejected message holds back its series. It leaves a minute of the promised hour for the last attempt.
const maxHold = 59 * time.Minute

// A series is the messages to one receiver about one subject.
type series struct {
	tasks         taskList
	busy          bool      // one of the tasks is running
	newest        uint64    // Seq of the newest message that the receiver got
	rejectedSince time.Time // of the first rejection since the receiver last accepted a message
}

// A task is one message to one receiver.
type task struct {
	destination
	entry   *entry
	series  []*series // several if alarms have cleared together
	running bool      // it is being sent, or its result is being recorded

	queued        time.Time
	notBefore     time.Time
	attempts      int // that the receiver has accepted or rejected
	failures      int // attempts that found the receiver down although it had accepted the message before
	rejectedSince time.Time
	yields        bool // it was still rejected after maxHold, so later messages may overtake it
}

// isReady reports whether the task is due, and is next in each of its series.
func (t *task) isReady(now time.Time) bool {
	if t.running || now.Before(t.notBefore) {
		return false
	}
	for _, s := range t.series {
		if s.busy {
			return false
		}
		first := slices.IndexFunc(s.tasks, func(other *task) bool { return other == t || !other.yields })
		if s.tasks[first] != t {
			return false
		}
	}
	return true
}

// overtaken reports for each series whether the receiver already has a later message.
func (t *task) overtaken() (each []bool) {
	for _, s := range t.series {
		each = append(each, s.newest > t.entry.seq)
	}
	return each
}

// isFollowed reports whether a later message of the same series is waiting.
func (t *task) isFollowed() bool {
	return slices.ContainsFunc(t.series, func(s *series) bool { return s.tasks[len(s.tasks)-1] != t })
}

func (t *task) start() {
	t.running = true
	for _, s := range t.series {
		s.busy = true
	}
}

func (t *task) release() {
	t.running = false
	for _, s := range t.series {
		s.busy = false
	}
}

func (t *task) accept() {
	for _, s := range t.series {
		s.rejectedSince = time.Time{}
	}
}

// reject schedules the next attempt. Messages that are rejected one after the other share one period of maxHold, so that the
// delays don't add up.
func (t *task) reject(now time.Time, delay time.Duration) {
	for _, s := range t.series {
		s.rejectedSince = cmp.Or(s.rejectedSince, t.rejectedSince, now)
		t.rejectedSince = cmp.Or(t.rejectedSince, s.rejectedSince)
	}
	if t.rejectedSince.Before(t.queued) {
		t.rejectedSince = t.queued
	}
	left := t.rejectedSince.Add(maxHold).Sub(now)
	if t.yields = left <= 0; !t.yields {
		delay = min(delay, left)
	}
	t.notBefore = now.Add(delay)
}

// A taskList is sorted by Seq.
type taskList []*task

func (l *taskList) add(t *task) {
	at, _ := slices.BinarySearchFunc(*l, t.entry.seq, func(other *task, seq uint64) int { return cmp.Compare(other.entry.seq, seq) })
	*l = slices.Insert(*l, at, t)
}

func (l *taskList) remove(t *task) {
	at := slices.Index(*l, t)
	*l = slices.Delete(*l, at, at+1)
}
