// Package lazyre compiles regular expressions at their first use, so that they do not delay the start of every command and child process.
package lazyre

import (
	"regexp"
	"sync"
)

// A Regexp returns its compiled expression. Several goroutines may call it at once.
type Regexp func() *regexp.Regexp

// compilers has a function for each Regexp and List of the program. It changes only while packages are initialized.
var compilers []func()

// New replaces regexp.MustCompile for a package variable.
func New(expression string) Regexp {
	compiled := lazy(expression)
	compilers = append(compilers, func() { compiled() })
	return compiled
}

func lazy(expression string) Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// CompileAll panics if an expression is invalid. A test calls it, so that it need not use each one.
func CompileAll() {
	for _, compile := range compilers {
		compile()
	}
}
