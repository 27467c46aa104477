package memnet

import (
	"testing"
	"testing/synctest"
	"time"
)

// Simulate runs a test in virtual time, beside the other tests. The time advances only while all goroutines of the test wait
// for a timer, a channel or a Network. It stands still while they compute, write to the disk or wait for a child process, so
// a busy machine cannot cause an election or a timeout.
//
// The time also stands still while a goroutine waits for a real socket or a sync.Mutex. If a test hangs, look for these in
// the stacks that go test prints at its timeout.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	SimulateAlone(t, test)
}

// SimulateAlone is Simulate without t.Parallel, for a test that changes the environment or the current directory.
func SimulateAlone(t *testing.T, test func(*testing.T)) {
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // virtual time begins in 2000, but files have real times
		// Goroutines of fasthttp and memberlist end at their next timer after a stop. Any other goroutine fails the test.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}
