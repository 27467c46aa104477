package agent

import (
	"strings"
	"testing"
)

func TestSpelledName(t *testing.T) {
	for name, want := range map[string]string{
		"main": "main", "~vector": "vector", "sort<std::pair<int, int> >": "sort", "operator<<": "operator", "operator bool": "operator",
		"example.org/pkg.(*File[go.shape.int]).Close": "Close", "os.init.0": "init", "unicode.map.init.1": "", "<lambda>": "", "größe": "größe",
	} {
		if got := spelledName(name); got != want {
			t.Errorf("spelledName(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestContradicts(t *testing.T) {
	const text = "#include <a.h>\nint first(void) { return 1; }\nDEFINE(second)\nstatic int\nthird(void)\n{\n\treturn 3;\n}\n"
	withColumns := map[definition]bool{{2, 5, "first"}: true, {3, 1, "get_second"}: true, {5, 1, "third"}: true}
	withoutColumns := map[definition]bool{{2, 0, "first"}: true, {3, 0, "get_second"}: true, {4, 0, "third"}: true}
	for _, tt := range []struct {
		what, text              string
		byColumns, byLinesAlone bool
	}{
		{"unchanged", text, false, false},
		{"CRLF", strings.ReplaceAll(text, "\n", "\r\n"), false, false},
		{"CR", strings.ReplaceAll(text, "\n", "\r"), false, false},
		{"edit in a line", strings.Replace(text, "return 1", "return 2", 1), false, false},
		{"one line before the last function", strings.Replace(text, "static int\n", "\n// why\n  static int\n", 1), true, false},
		{"shifted", "// a\n// b\n// c\n// d\n// e\n" + text, true, true},
		{"other file", "x\n", true, true},
		{"generated", "#line 40 \"a.y\"\n\n\n\n\n" + text, false, false},
	} {
		if got := contradicts("a.c", []byte(tt.text), withColumns); got != tt.byColumns {
			t.Errorf("%s, with columns: contradicts = %t", tt.what, got)
		}
		if got := contradicts("a.c", []byte(tt.text), withoutColumns); got != tt.byLinesAlone {
			t.Errorf("%s, without columns: contradicts = %t", tt.what, got)
		}
	}
}

func TestContradictsGo(t *testing.T) {
	const text = "package a\nvar x = f()\nfunc f() int {\n\tdefer g(1)\n}\nfunc g(int) {}\n"
	defined := map[definition]bool{{2, 0, "init"}: true, {3, 0, "f"}: true, {4, 0, "deferwrap1"}: true, {6, 0, "renamed"}: true}
	if contradicts("a.go", []byte(text), defined) {
		t.Error("the unchanged file contradicts")
	}
	if !contradicts("a.go", []byte(strings.Replace(text, "}\n", "\tg(2)\n}\n", 1)), defined) {
		t.Error("a line before the last function goes unnoticed")
	}
}

func FuzzContradicts(f *testing.F) {
	f.Add("int f(void) {}\n", "pkg.(*T[int]).f", uint32(1), uint32(5))
	f.Fuzz(func(_ *testing.T, text, name string, line, column uint32) {
		contradicts("a.c", []byte(text), map[definition]bool{{max(line, 1), column, spelledName(name)}: true})
	})
}

func TestPrivate(t *testing.T) {
	for path, want := range map[string]bool{
		"/home/u/.npmrc": true, "/w/.env": true, "/w/.env.production": true, "/w/prod.ENV": true, "/home/u/.config/gh/hosts.yml": true,
		"/w/key.pem": true, "/w/service-account.json": true, "/home/u/.cargo/credentials": true, "/etc/passwd": true, "/w/.git/config": true,
		"/home/u/.cargo/registry/src/a/lib.rs": false, "/usr/include/c++/12/vector": false, "/w/credentials.c": false, "/w/parse.y": false,
		"/w/obj/.NETCoreApp,Version=v8.0.AssemblyAttributes.cs": false,
	} {
		if got := private(path) || isForeign(path); got != want {
			t.Errorf("private(%q) = %t", path, got)
		}
	}
}
