package agent

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
)

func TestTrimmedGoPaths(t *testing.T) {
	dir := realPath(t.TempDir())
	for name, text := range map[string]string{
		"repo/.git/HEAD": "", "repo/out/app": "", "repo/svc/go.mod": "module example.org/svc\n", "repo/svc/log/log.go": "",
		"repo/svc/api/go.mod": "module example.org/svc/api\n", "repo/lib/go.mod": "module example.org/lib\n",
		"repo/svc/vendor/modules.txt":       "# example.org/patched v1.0.0\n# example.org/updated v2.0.0\n",
		"cache/example.org/!upper@v1.0.0/x": "", "cache/example.org/patched@v1.0.0/x": "", "cache/example.org/updated@v2.0.0/x": "",
		"cache/example.org/fork@v3.0.0/x": "", "cache/example.org/forked@v1.0.0/x": "",
		"goroot/VERSION": "go1.99.1\ntime\n", "cache/golang.org/toolchain@v0.0.1-go1.98.0.linux-amd64/VERSION": "go1.98.0\n",
	} {
		name = filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(name), 0o755)
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(filepath.Join(dir, "repo"))
	machine := newGoMachine(t.Context())
	machine.env = func() goEnv { return goEnv{filepath.Join(dir, "goroot"), filepath.Join(dir, "cache")} }
	info := debug.BuildInfo{Main: debug.Module{Path: "example.org/svc", Version: develVersion}, Deps: []*debug.Module{
		{Path: "example.org/Upper", Version: "v1.0.0", Sum: "h1:"},
		{Path: "example.org/patched", Version: "v1.0.0"},
		{Path: "example.org/updated", Version: "v1.0.0"},
		{Path: "example.org/forked", Version: "v1.0.0", Replace: &debug.Module{Path: "example.org/fork", Version: "v3.0.0", Sum: "h1:"}},
		{Path: "example.org/lib", Version: "v0.0.0", Replace: &debug.Module{Path: "../lib", Version: develVersion}},
		{Path: "example.org/svc/api", Version: develVersion},
	}}
	const notTrimmed, notHere = "not trimmed", "not here"
	for _, tt := range []struct{ goVersion, name, want string }{
		{"go1.99.1", "./example.org/svc/cmd/main.go", "repo/svc/cmd/main.go"},
		{"go1.99.1", "example.org/svc/api/x.go", "repo/svc/api/x.go"},
		{"go1.99.1", "example.org/Upper@v1.0.0/x.go", "cache/example.org/!upper@v1.0.0/x.go"},
		{"go1.99.1", "example.org/patched@v1.0.0/x.go", "repo/svc/vendor/example.org/patched/x.go"},
		{"go1.99.1", "example.org/updated@v1.0.0/x.go", notHere},
		{"go1.99.1", "example.org/forked@v1.0.0/x.go", "cache/example.org/fork@v3.0.0/x.go"},
		{"go1.99.1", "example.org/lib@v0.0.0/x.go", "repo/lib/x.go"},
		{"go1.99.1", "/_/example.org/svc/x.c", "repo/svc/x.c"},
		{"go1.99.1", `\\_\_\vendor\example.org\patched\x.c`, "repo/svc/vendor/example.org/patched/x.c"},
		{"go1.99.1", "/_/GOROOT/src/runtime/cgo/x.c", "goroot/src/runtime/cgo/x.c"},
		{"go1.99.1-X:arenas", "log/log.go", "goroot/src/log/log.go"},
		{"go1.98.0", "log/log.go", "cache/golang.org/toolchain@v0.0.1-go1.98.0.linux-amd64/src/log/log.go"},
		{"go1.99.0", "log/log.go", notHere},
		{"go1.99.1", "example.org/svc/../../../etc/x.go", notTrimmed},
		{"go1.99.1", "src/config.h", notTrimmed},
		{"go1.99.1", "./main.go", notTrimmed},
	} {
		info.GoVersion = tt.goVersion
		src, got := newGoBuild(machine, filepath.Join(dir, "repo/out/app"), &info).sourceOf(tt.name), notTrimmed
		if src.goModule != nil && src.dir() == "" {
			got = notHere
		} else if src.goModule != nil {
			got, _ = filepath.Rel(dir, filepath.Join(src.dir(), src.rest))
		}
		if filepath.ToSlash(got) != tt.want {
			t.Errorf("%s from %s is %s, want %s", tt.name, tt.goVersion, got, tt.want)
		}
	}
}
