// Package fulltest tells a test whether it runs in "make test-full" or "make test-release", which set the build tag slow. Only
// tests import it.
package fulltest

import (
	"os"
	"testing"
	"time"
)

// Only skips a test unless the tag slow is set. It is for an expensive test in a file whose other tests or helpers are quick.
func Only(t *testing.T) {
	t.Helper()
	if !Enabled {
		t.Skip("needs the slow tag")
	}
}

// Timed reports whether a test may rely on real time. That needs the tag slow, because "make test" must pass on a busy machine.
// scripts/test.sh sets SYMKEEP_TEST_BUSY while packages run side by side, and later runs each package that calls Timed or TooSlow
// alone.
func Timed() bool { return Enabled && os.Getenv("SYMKEEP_TEST_BUSY") == "" }

// TooSlow reports whether a step took longer than limit in real time, in a run that is Timed. A test in virtual time compares the
// durations itself.
func TooSlow(took, limit time.Duration) bool { return Timed() && took > limit }

// Rounds returns how many cases or requests a test tries: full with the tag slow, and quick without it.
func Rounds(quick, full int) int {
	if Enabled {
		return full
	}
	return quick
}

// SimulationLength is like Rounds for a simulation of months or years, which would take too long with the race detector. It returns
// full only without the detector, so add the test to the simulations in scripts/test.sh.
func SimulationLength(quick, full int) int {
	if RaceDetector {
		return quick
	}
	return Rounds(quick, full)
}
