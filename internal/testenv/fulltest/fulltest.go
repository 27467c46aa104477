// Package fulltest tells a test whether it runs in "make test-full", which sets the build tag slow and runs one package at a
// time. Only tests import it.
package fulltest

import "time"

// TooSlow reports whether a step took longer than limit in real time. Without the tag slow it always reports false, because
// "make test" must pass on a busy machine. A test in virtual time compares the durations itself.
func TooSlow(took, limit time.Duration) bool { return Enabled && took > limit }

// Rounds returns how many cases or requests a test tries: full with the tag slow, and quick without it.
func Rounds(quick, full int) int {
	if Enabled {
		return full
	}
	return quick
}
