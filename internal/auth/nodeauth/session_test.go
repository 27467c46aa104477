package nodeauth

import (
	"bytes"
	"slices"
	"testing"
)

// TestSessionKeys expects that members accept each other's new sessions at every step of a rotation.
func TestSessionKeys(t *testing.T) {
	accepts := func(r, sealer Ring) bool {
		return slices.ContainsFunc(r.SessionKeys("one"), func(key []byte) bool { return bytes.Equal(key, sealer.SessionKeys("one")[0]) })
	}
	for _, old := range []Key{Plain, NewKey()} {
		next := NewKey()
		for step := range last {
			if a, b := at(old, next, step), at(old, next, step+1); !accepts(a, b) || !accepts(b, a) {
				t.Errorf("members with %s and %s reject each other's sessions", a, b)
			}
		}
		if accepts(Single(next), Single(old)) {
			t.Errorf("a session from %s outlasts the rotation", old)
		}
		if bytes.Equal(Single(old).SessionKeys("one")[0], Single(old).SessionKeys("two")[0]) {
			t.Errorf("two clusters with %s have the same session key", old)
		}
	}
}
