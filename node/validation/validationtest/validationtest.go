// Package validationtest lets the tests of node run themselves as the child process that validates packages.
package validationtest

import (
	"context"
	"io"
	"testing"

	"symkeep/node/child/childtest"
)

// Main calls childtest.Main.
func Main(m *testing.M, validate func(context.Context, io.Reader, io.Writer) error) int {
	return childtest.Main(m, validate)
}

// Command calls childtest.Command.
func Command(t *testing.T, file string) []string {
	t.Helper()
	return childtest.Command(t, file)
}
