// Package suspend detects that this process did not run for a while, because a signal stopped it or its machine was
// suspended. The caller decides what to do.
package suspend

import (
	"context"
	"sync"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

const (
	// Limit is the shortest suspension that is detected. If a leader was suspended for longer, another leader may have been
	// elected. Raft would then treat old answers in its sockets as the confirmation of a majority. Therefore the leader
	// lease of Raft must last as long as Limit.
	Limit = time.Second

	settleTime = Limit // time after a suspension in which Raft reads the old answers and learns of a new leader
	checkEvery = 100 * time.Millisecond
	loopLimit  = 10 * time.Second
)

// A Detector detects suspensions while Run runs. Its zero value is ready for use, and it is safe for concurrent use.
type Detector struct {
	mu      sync.Mutex
	last    time.Time // latest check by Run
	settled time.Time // end of settleTime after the last suspension; zero: there was none
}

// Run checks the clocks regularly until ctx ends.
func (d *Detector) Run(ctx context.Context) error {
	for d.check(); sleep.For(ctx, checkEvery); d.check() {
	}
	return nil
}

func (d *Detector) check() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.last.IsZero() && Elapsed(d.last, now) >= Limit {
		d.settled = now.Add(settleTime)
	}
	d.last = now
}

// Steady reports whether Run runs, and the process was not suspended within the last moments.
func (d *Detector) Steady() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	return !d.last.IsZero() && Elapsed(d.last, now) < Limit && !now.Before(d.settled)
}

// Stalled returns an error if Run has stopped.
func (d *Detector) Stalled() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return CheckLoop("the node", d.last)
}

// CheckLoop returns an error if a loop has made no progress for ten seconds. last is the time of its last iteration, or zero
// if it has not started.
func CheckLoop(what string, last time.Time) error {
	if last.IsZero() {
		return nil
	}
	if since := time.Since(last); since > loopLimit {
		return errmsg.New(nil, remedy.Say("restart the process"), "%s has made no progress for %s", what, since.Round(time.Second))
	}
	return nil
}

// Elapsed returns the time between two readings, by the monotonic clock or by the wall clock, whichever is longer. The
// monotonic clock stops while the machine is suspended, and the wall clock may be set back.
func Elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}
