//go:build unix

package dumps_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/tooltest"
)

// TestSysroot takes rules only from a regular file with the id of the module, and only for the addresses in the crash.
func TestSysroot(t *testing.T) {
	const base, function = 0x7000_0000, 0x2000
	dir := t.TempDir()
	source, library := filepath.Join(dir, "a.c"), filepath.Join(dir, "usr/lib/liba.so")
	if err := os.MkdirAll(filepath.Dir(library), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(source, []byte("int g(void); int f(void) { return g() + 1; } int h(void) { return g() + 2; }"), 0o644); err != nil {
		t.Fatal(err)
	}
	compile := exec.Command(tooltest.Need(t, "clang-19"), "--target=x86_64-linux-gnu", "-fuse-ld=lld", "-O1", "-fPIC", "-shared", "-nostdlib",
		"-Wl,--build-id=0x0102030405060708,--section-start=.text=0x2000", "-o", library, source)
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	const id, otherID = "\x01\x02\x03\x04\x05\x06\x07\x08", "\x01\x02\x03\x04\x05\x06\x07\x09"
	for _, tt := range []struct {
		sysroot, path string
		id            symid.BuildID
		want          bool
	}{
		{"", library, id, true},
		{"", library, otherID, false},
		{"", "/" + library, id, false}, // a file server of Windows
		{"", filepath.Join(dir, "pipe"), id, false},
		{dir, "/lib/liba.so", id, true},
		{dir, "liba.so", id, true}, // as Crashpad names it
		{dir, "liba.so", otherID, false},
		{dir, `C:\USR\lib\LibA.so`, id, true},
		{filepath.Dir(library), "/opt/liba.so", id, true},
		{t.TempDir(), library, id, false},
		{t.TempDir(), "/../../../../../.." + library, id, false},
	} {
		key := api.ModuleKey{Role: api.KeyImage, Q: symid.BuildIDKey(tt.id, symid.Executable, "liba.so").Query()}
		c := api.Crash{System: api.SystemInfo{CPU: "amd64"}, Modules: []api.CrashModule{{Name: "liba.so", Path: tt.path, Base: base, Size: 0x10000, Keys: []api.ModuleKey{key}}},
			Threads: []api.CrashThread{{Registers: map[string]api.Hex{"rip": base + function + 6}}}} // behind a push and a call
		if got := (&dumps.Sysroot{Dir: tt.sysroot}).AddRules(t.Context(), &c, 0); got != tt.want {
			t.Errorf("Sysroot(%q).AddRules(%q) = %t, want %t", tt.sysroot, tt.path, got, tt.want)
		}
		if r := c.Modules[0].Rules; tt.want && (len(r) != 2 || r[0].Offset != function+5 || !r[0].Call || r[1].Call || len(r[1].Rule) == 0) {
			t.Errorf("rules of %q = %v, want those of the call and of the byte after it", tt.path, r)
		}
		(&dumps.Sysroot{Dir: tt.sysroot}).MarkSystemLibraries(t.Context(), &c)
		if want := tt.want && tt.path == "liba.so"; c.Modules[0].Vendor != want {
			t.Errorf("MarkSystemLibraries(%q, build ID %x) = %t, want %t", tt.path, tt.id, !want, want)
		}
		if sent, _ := json.Marshal(c); strings.Contains(string(sent), dir) {
			t.Errorf("the request has a path: %s", sent)
		}
	}
}
