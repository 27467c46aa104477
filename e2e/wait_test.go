//go:build linux

package e2e

import (
	"errors"
	"os"
	"testing"
	"time"
)

// hangLimit ends every wait. It only detects a hang, and says nothing about speed: see fulltest.TooSlow for that.
var hangLimit = func() time.Duration {
	// In these runs single steps copy gigabytes, or share the processors with clusters that have the race detector.
	if long() || os.Getenv("SYMKEEP_E2E_HUGE") != "" || ownVariant().Race {
		return 20 * time.Minute
	}
	return 4 * time.Minute
}()

// pollEvery is the pause between two attempts.
const pollEvery = 50 * time.Millisecond

// long reports whether the tests use gigabytes of data to measure the speed of failover and repair, as in make bench.
func long() bool { return os.Getenv("SYMKEEP_E2E_LONG") != "" }

// fatalError ends eventually at once.
type fatalError struct{ error }

// eventually calls f until it returns nil. It fails the test after hangLimit, or if f returns a fatalError.
func eventually(t testing.TB, what string, f func() error) {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(pollEvery) {
		err := f()
		if err == nil {
			return
		}
		if waited := time.Since(begun); waited > hangLimit || errors.As(err, new(fatalError)) {
			t.Fatalf("%s: gave up after %v: %v", what, waited.Round(time.Millisecond), err)
		}
	}
}
