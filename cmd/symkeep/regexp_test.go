package main

import (
	"testing"

	"symkeep/internal/sys/lazyre"
)

// TestRegularExpressionsCompile covers all packages, because this one links them.
func TestRegularExpressionsCompile(t *testing.T) {
	defer func() {
		if problem := recover(); problem != nil {
			t.Error(problem)
		}
	}()
	lazyre.CompileAll()
}
