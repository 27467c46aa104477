//go:build !linux

package syncfault

import "testing"

// Run skips the test.
func Run(t testing.TB, _ Policy, _ func()) { t.Skip("failing syncs need Linux") }
