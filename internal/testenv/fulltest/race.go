//go:build race

package fulltest

// RaceDetector reports whether the tests were built with the race detector.
const RaceDetector = true
