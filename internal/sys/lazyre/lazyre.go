// Package lazyre compiles regular expressions at their first use, so that they do not delay the start of every command and child process.
package lazyre

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// A Regexp returns its compiled expression. Several goroutines may call it at once.
type Regexp func() *regexp.Regexp

// New replaces regexp.MustCompile for a package variable. In tests it compiles at once, so an invalid expression panics even if no test
// uses it.
func New(expression string) Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
	if runsTests() {
		compiled()
	}
	return compiled
}

// runsTests reports whether go test started this process. Test binaries also act as the child processes of nodes, hundreds of times
// per run, and compiling every expression would dominate the cost of each one.
func runsTests() bool {
	return testing.Testing() && (len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-"))
}
