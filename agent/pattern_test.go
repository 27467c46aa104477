package agent_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
)

// TestPatterns scans PATHs with wildcards that no shell has replaced.
func TestPatterns(t *testing.T) {
	n := byte(0)
	symbols := func() string { n++; return string(sym("a", n, 0)) }
	t.Chdir(tree(t, map[string]string{
		"top.sym": symbols(), "b/bin/a.sym": symbols(), "b/bin/r/x/c.sym": symbols(), "b/bin/r/notes.txt": "hi", "b/obj/d.sym": symbols(),
		"b/test/e.sym": symbols(), "d[1]/f.sym": symbols(), "d1/g.sym": symbols(), "b/loop": "->.", "b/now": "->../later", "later/h.sym": symbols(),
	}))
	for _, tt := range []struct {
		args, exclude []string
		want          string
	}{
		{[]string{"b/**/*.sym"}, nil, "bin/a.sym bin/r/x/c.sym obj/d.sym test/e.sym"},
		{[]string{"b/**/bin/**/*.sym"}, nil, "bin/a.sym bin/r/x/c.sym"},
		{[]string{"./b//bin/../**/c.sym"}, nil, "bin/r/x/c.sym"},
		{[]string{"**/r"}, nil, "b/bin/r/notes.txt ignored b/bin/r/x/c.sym"},
		{[]string{"b/**"}, nil, "bin/a.sym bin/r/notes.txt ignored bin/r/x/c.sym obj/d.sym test/e.sym"},
		{[]string{"*.sym"}, nil, "top.sym"},
		{[]string{"b/*/*.sym"}, nil, "bin/a.sym now/h.sym obj/d.sym test/e.sym"},
		{[]string{"b/n*/"}, nil, "now/h.sym"},
		{[]string{"*/"}, []string{"b"}, "d1/g.sym d[1]/f.sym later/h.sym"},
		{[]string{"d[1]/*.sym"}, nil, "f.sym"},
		{[]string{"d[1-3]/g.sym"}, nil, "d1/g.sym"},
		{[]string{"d[!2-3]/g.sym"}, nil, "d1/g.sym"},
		{[]string{"d[1]*"}, nil, "d1/g.sym d[1]/f.sym"},
		{[]string{"b/**/*.sym"}, []string{"test", "obj/*.sym"}, "bin/a.sym bin/r/x/c.sym"},
		{[]string{"b/**/a.sym", "b/bin", "top.sym"}, nil, "bin/a.sym r/notes.txt ignored r/x/c.sym top.sym"},
	} {
		got, err := excluding(t, &events{}, tt.exclude, tt.args...)
		if text := strings.Join(paths(got), " "); err != nil || text != tt.want {
			t.Errorf("Scan(%q) without %q = %s, %v; want %s", tt.args, tt.exclude, text, err, tt.want)
		}
	}
	for pattern, want := range map[string]string{
		"b/**/*.pdb": "the pattern matches no files", "none/**/*.sym": "directory none does not exist", "top.sym/*": "directory top.sym does not exist",
	} {
		_, err := excluding(t, &events{}, nil, "top.sym", pattern)
		if !errors.Is(err, agent.ErrUsage) || !strings.Contains(err.Error(), pattern+": ") || !strings.Contains(err.Error(), want) {
			t.Errorf("Scan(%s) = %v, want an ErrUsage with %q", pattern, err, want)
		}
	}
}

// Brackets in --exclude stand for themselves as well.
func TestExcludeBrackets(t *testing.T) {
	dir := tree(t, map[string]string{"d[1]/a.sym": string(sym("a", 1, 0)), "d1/b.sym": string(sym("b", 1, 0)), "d2/c.sym": string(sym("c", 1, 0))})
	got, err := excluding(t, &events{}, []string{"d[1]"}, dir)
	if want := []string{"d2/c.sym"}; err != nil || !slices.Equal(paths(got), want) {
		t.Errorf("Scan = %q, %v, want %q", paths(got), err, want)
	}
}
