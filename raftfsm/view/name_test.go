package view

import (
	"path"
	"strings"
	"testing"

	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// FuzzPatternFinds checks that the index finds every name that matches a pattern, although it stores
// shortened names.
func FuzzPatternFinds(f *testing.F) {
	f.Add("l*.debug", "ls.debug")
	f.Add("App.[a-d]*", "app.dbg")
	f.Add(`a\*b?`, "a*bc")
	f.Fuzz(func(t *testing.T, pattern, base string) {
		pattern = symid.Fold(pattern)
		if ok, err := path.Match(pattern, symid.Fold(base)); !ok || err != nil || strings.Contains(base, "/") {
			return
		}
		name := schema.IndexName(base)
		if !strings.HasPrefix(name, patternStart(pattern)) || !matchesIndexed(pattern, name) {
			t.Errorf("%q matches %q, and the index does not find it", pattern, base)
		}
	})
}
