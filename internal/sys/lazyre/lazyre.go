// Package lazyre compiles regular expressions at their first use, so that they do not delay the start of every command and child process.
package lazyre

import (
	"regexp"
	"sync"
	"testing"
)

// A Regexp returns its compiled expression. Several goroutines may call it at once.
type Regexp func() *regexp.Regexp

// New replaces regexp.MustCompile for a package variable. In tests it compiles at once, so an invalid expression panics even if no test
// uses it.
func New(expression string) Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
	if testing.Testing() {
		compiled()
	}
	return compiled
}
