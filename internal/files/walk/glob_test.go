package walk

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// matchSlowly is the definition of matchElems, which takes exponential time.
func matchSlowly(pattern []globElem, file []string) bool {
	switch {
	case len(pattern) == 0:
		return true
	case len(file) == 0:
		return false
	case pattern[0].class == anyFolders && len(pattern) > 1:
		return matchSlowly(pattern[1:], file) || matchSlowly(pattern, file[1:])
	}
	return pattern[0].match(file[0]) && matchSlowly(pattern[1:], file[1:])
}

func TestMatchElems(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		var pattern []globElem
		var file []string
		for range 1 + random.IntN(6) {
			pattern = append(pattern, newGlobElem([]string{"a", "b", "*", anyFolders, anyFolders}[random.IntN(5)]))
		}
		for range 1 + random.IntN(6) {
			file = append(file, []string{"a", "b", "c"}[random.IntN(3)])
		}
		if got := matchElems(pattern, file); got != matchSlowly(pattern, file) {
			t.Fatalf("matchElems(%v, %v) = %v", pattern, file, got)
		}
	}
}

// This test would not end in years with matchSlowly.
func TestManyWildcardFolders(t *testing.T) {
	var pattern []globElem
	for elem := range strings.SplitSeq(strings.Repeat("**/a/", 30)+"b", "/") {
		pattern = append(pattern, newGlobElem(elem))
	}
	if matchElems(pattern, strings.Split(strings.Repeat("a/", 100)+"c", "/")) {
		t.Error("the pattern matches")
	}
}
