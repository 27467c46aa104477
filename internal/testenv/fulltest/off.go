//go:build !slow

package fulltest

// Enabled reports whether the tests were built with the tag slow.
const Enabled = false
