package agent_test

import (
	"errors"
	"slices"
	"testing"

	"symkeep/agent"
	"symkeep/internal/files/container/containertest"
	"symkeep/internal/files/extract"
)

func TestExclude(t *testing.T) {
	foo, bar := string(sym("foo", 1, 0)), string(sym("bar", 2, 0))
	cut := "7z\xbc\xaf\x27\x1c"
	files := map[string]string{
		"a.sym": foo, "app": foo + "\n", "lib/app/b.sym": bar, "lib/test/data/c.sym": bar + "\n", "lib/test/d.sym": bar + "\n\n",
		"test/e.sym": foo + "\n\n", "test/gone.sym": "->nothing", "lib/latest": "->test/data/c.sym",
		"z.zip": zipped(t, map[string]string{"f.sym": foo + "\n\n\n", "test/bad.7z": cut}),
	}
	all := []string{"a.sym", "app", "lib/app/b.sym", "lib/test/d.sym", "lib/test/data/c.sym", "test/e.sym", "z.zip/f.sym", "z.zip/test/bad.7z"}
	without := func(paths ...string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(p string) bool { return slices.Contains(paths, p) })
	}
	const gone = "test/gone.sym" // ends a scan that comes to it
	for _, tt := range []struct {
		globs  []string
		want   []string
		count  int
		unused []string
	}{
		{[]string{gone}, all, 1, nil},
		{[]string{gone, "*.7z"}, without("z.zip/test/bad.7z"), 2, nil},
		{[]string{"test"}, []string{"a.sym", "app", "lib/app/b.sym", "z.zip/f.sym"}, 3, nil},
		{[]string{"test/"}, []string{"a.sym", "app", "lib/app/b.sym", "z.zip/f.sym"}, 3, nil},
		{[]string{"/test"}, without("test/e.sym"), 1, nil},
		{[]string{"/test", "z.zip/test"}, without("test/e.sym", "z.zip/test/bad.7z"), 2, nil},
		{[]string{gone, "app"}, without("app", "lib/app/b.sym"), 3, nil},
		{[]string{gone, "app/"}, without("lib/app/b.sym"), 2, nil},
		{[]string{gone, "**/app/**"}, without("lib/app/b.sym"), 2, nil},
		{[]string{gone, "lib/*/data"}, without("lib/test/data/c.sym"), 2, nil},
		{[]string{gone, "lib/**/*.sym"}, without("lib/app/b.sym", "lib/test/data/c.sym", "lib/test/d.sym"), 4, nil},
		{[]string{gone, "[!b-z].sym", "data/c.sym", "*.SYM"}, without("a.sym"), 2, []string{"data/c.sym", "*.SYM"}},
	} {
		var told events
		got, err := excluding(t, &told, tt.globs, tree(t, files))
		if err != nil || !slices.Equal(paths(got), tt.want) {
			t.Errorf("Scan without %q = %q, %v, want %q", tt.globs, paths(got), err, tt.want)
			continue
		}
		if n := told.of(agent.EventScanned)[0].Excluded; n != tt.count {
			t.Errorf("Scan without %q: %d excluded, want %d", tt.globs, n, tt.count)
		}
		var unused []string
		for _, e := range told.of(agent.EventUnmatched) {
			unused = append(unused, e.Path)
		}
		if !slices.Equal(unused, tt.unused) {
			t.Errorf("Scan without %q: %q matched nothing, want %q", tt.globs, unused, tt.unused)
		}
	}
}

func excluding(t *testing.T, report agent.Reporter, globs []string, paths ...string) ([]agent.File, error) {
	t.Helper()
	dir := extract.New(t.TempDir(), nil)
	t.Cleanup(func() { dir.Close() })
	return agent.Scan(t.Context(), agent.Config{Paths: paths, Exclude: globs}, dir, report)
}

// TestExcludeInside leaves out members of archives, whatever they hold, and no other name of them.
func TestExcludeInside(t *testing.T) {
	foo, bar := string(sym("foo", 1, 0)), string(sym("bar", 2, 0))
	bomb := string(containertest.Swelling("b.sym", make([]byte, 1<<20), 80))
	cut := tarball(t, map[string]string{"data/a.sym": foo, "z.sym": string(sym("z", 3, 1<<20))})
	for _, tt := range []struct {
		name, content string
		want          []string
		count         int
		faulty        bool
	}{
		{"link.tgz", tarball(t, map[string]string{"a.sym": bar, "data/b.sym": foo, "data/c.sym": "->data/b.sym", "lib/b.sym": "->data/b.sym"}), []string{"a.sym", "lib/b.sym"}, 2, false},
		{"bomb.zip", zipped(t, map[string]string{"a.sym": foo, "data/bomb.zip": bomb, "z.sym": bar}), []string{"a.sym", "z.sym"}, 1, false},
		{"deep.zip", zipped(t, map[string]string{"a.sym": foo, "in.zip": zipped(t, map[string]string{"data/b.sym": bar})}), []string{"a.sym"}, 1, false},
		{"cut.tgz", cut[:len(cut)-20], nil, 1, true},
	} {
		var told events
		got, err := excluding(t, &told, []string{"data"}, tree(t, map[string]string{"a.sym": foo, tt.name: tt.content}))
		want := []string{"a.sym"}
		for _, path := range tt.want {
			want = append(want, tt.name+"/"+path)
		}
		if tt.faulty {
			want = append(want, tt.name)
		}
		if err != nil || !slices.Equal(paths(got), want) {
			t.Errorf("Scan of %s = %q, %v, want %q", tt.name, paths(got), err, want)
			continue
		}
		if n, unused := told.of(agent.EventScanned)[0].Excluded, told.of(agent.EventUnmatched); n != tt.count || len(unused) > 0 {
			t.Errorf("Scan of %s: %d excluded, unmatched %v, want %d and none", tt.name, n, unused, tt.count)
		}
	}
}

// TestExcludeNamed: a pattern knows the files of each argument by the paths that they have there.
func TestExcludeNamed(t *testing.T) {
	zip := func(n byte) string {
		return zipped(t, map[string]string{"a.sym": string(sym("a", n, 0)), "b/b.sym": string(sym("b", n, 0))})
	}
	t.Chdir(tree(t, map[string]string{"x64/a.zip": zip(1), "arm/a.zip": zip(2), "c.sym": string(sym("c", 3, 0)), "d.sym": string(sym("d", 3, 0)),
		"arm/link": "->../c.sym", "arm/other": "->../out/e.sym", "c.link": "->out/e.sym", "out/e.sym": string(sym("e", 4, 0))}))
	got, err := excluding(t, &events{}, []string{"a.zip/b", "c.*", "x64"}, "x64", "arm", "c.sym", "c.link", "d.sym")
	if want := []string{"x64/a.zip/a.sym", "arm/a.zip/a.sym", "d.sym", "other"}; err != nil || !slices.Equal(paths(got), want) {
		t.Errorf("Scan = %q, %v, want %q", paths(got), err, want)
	}
}

// TestExcludeByPath excludes files by the paths that a shell completes.
func TestExcludeByPath(t *testing.T) {
	root := tree(t, map[string]string{"d[1]/x64/test/a.sym": string(sym("a", 1, 0)), "d[1]/x64/b.sym": string(sym("b", 2, 0)), "d[1]/x86/test/c.sym": string(sym("c", 3, 0))}) + "/d[1]"
	t.Chdir(root)
	for glob, want := range map[string][]string{
		"./test/":              {"b.sym"},
		"./x64/test/":          {"b.sym", "test/c.sym"},
		"./x64":                {"test/c.sym"},
		"./*/test/a.*":         {"b.sym", "test/c.sym"},
		"./x64/b.sym/":         {"b.sym", "test/a.sym", "test/c.sym"},
		"../d[1]/x86/test":     {"b.sym", "test/a.sym"},
		root + "/x64/**/*.sym": {"test/c.sym"},
		root + "/x64":          {"b.sym", "test/a.sym", "test/c.sym"}, // anchored at the named folder, like /test
	} {
		if got, err := excluding(t, &events{}, []string{glob}, "x64", root+"/x86"); err != nil || !slices.Equal(paths(got), want) {
			t.Errorf("Scan without %q = %q, %v, want %q", glob, paths(got), err, want)
		}
	}
}

func TestExcludeRefuses(t *testing.T) {
	dir := tree(t, map[string]string{"a.sym": string(sym("a", 1, 0))})
	for _, glob := range []string{"", "/", "[a", "a/[b/c]", "a[]", "*"} {
		if _, err := excluding(t, &events{}, []string{glob}, dir); !errors.Is(err, agent.ErrUsage) {
			t.Errorf("Scan without %q: error = %v, want an ErrUsage", glob, err)
		}
	}
}
