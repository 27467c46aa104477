package fetch

import (
	"maps"
	"slices"
	"testing"
)

func TestTraversedDirs(t *testing.T) {
	for source, want := range map[string][]string{
		"/shop/src/a..c":                nil,
		"/shop/build/../src/a.c":        {"shop/build"},
		"/shop/out/x/../../lib/../a.c":  {"shop/lib", "shop/out", "shop/out/x"},
		`C:\shop\build\..\a.c`:          {"C/shop/build"},
		"./../../src/a.c":               {".build", ".build/.build"},
		"/../../../outside/../../../.c": {"outside"},
	} {
		var m module
		m.addTraversedDirs(source)
		if got := slices.Sorted(maps.Keys(m.traversedDirs)); !slices.Equal(got, want) {
			t.Errorf("addTraversedDirs(%q) recorded %q, want %q", source, got, want)
		}
	}
}
