package fetch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestDebugCacheEviction(t *testing.T) {
	c, err := openDebugCache(t.TempDir(), 0)
	if err != nil {
		t.Fatal(err)
	}
	files := []string{".build-id/aa/old.debug", ".build-id/aa/open", ".build-id/aa/shared.debug", "inputs/1/core", "new.pdb/1/new.pdb", "orphan.pdb/1/orphan.pdb"}
	for _, at := range files {
		c.write(at, strings.Repeat("x", 1000))
	}
	used := time.Now().Add(-time.Hour)
	open := func(name string, paths ...string) (release func()) {
		s := &subject{modules: []*module{{Name: name}}, path: c.path("inputs/1/core")}
		for _, at := range paths {
			s.modules[0].Files = append(s.modules[0].Files, stored{Path: at})
			c.link(s.byName()+"/"+filepath.Base(at), at)
		}
		release, err := c.keep(s)
		if err != nil {
			t.Fatal(err)
		}
		records := c.records()
		used = used.Add(time.Minute)
		os.Chtimes(records[len(records)-1].path, used, used)
		return release
	}
	want := func(limit int64, left ...string) {
		t.Helper()
		c.trim(limit)
		if got := slices.DeleteFunc(slices.Clone(files), func(at string) bool { return !c.has(at) }); !slices.Equal(got, left) {
			t.Errorf("with a limit of %d, the cache has %q, want %q", limit, got, left)
		}
	}
	exit := open("open", files[1])
	open("old", files[0], files[2])()
	open("new", files[2], files[4])()

	endFilling, _ := c.beginFilling(t.Context())
	want(0, files...)
	endFilling()
	want(6000, files...)
	want(5000, files[:5]...)
	want(4000, files[1:5]...)
	want(0, files[1], files[3])
	exit()
	want(6000, files[1])
	want(0)
	if left := c.entries(); len(left) > 0 {
		t.Errorf("the empty cache has the entries %v", left)
	}
}
