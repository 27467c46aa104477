package build_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/testenv/tooltest"
)

const callingSource = `
#ifdef _WIN32
#define API __declspec(dllexport)
#else
#define API
#endif
#define F __attribute__((noinline))
int foreign(int);
void abort(void);
static volatile int sink;
static F int inner(int n) { return sink + n; }
static F int tailed(int n) { return sink * n; }
API F int direct(int n) { return inner(n) + 1; }
API F int tail(int n) { return tailed(n + sink); }
API F int pointer(int (*f)(void)) { return f() + 1; }
#ifdef __ELF__
F int imported(int n) { return foreign(n) + 1; }
F int exported(int n) { return direct(n) + 1; }
F void fatal(void) { abort(); }
#endif
`

// TestSites finds the calls that clang has compiled, for each format and processor.
func TestSites(t *testing.T) {
	clang, dir := tooltest.Need(t, "clang-19"), t.TempDir()
	source, image := filepath.Join(dir, "a.c"), filepath.Join(dir, "a.dll")
	if err := os.WriteFile(source, []byte(callingSource), 0o644); err != nil {
		t.Fatal(err)
	}
	versions, libc := filepath.Join(dir, "versions"), filepath.Join(dir, "libc.c")
	if err := errors.Join(os.WriteFile(versions, []byte("GLIBC_2 { foreign; };"), 0o644), os.WriteFile(libc, []byte("void foreign(void) {}"), 0o644)); err != nil {
		t.Fatal(err)
	}
	compile := func(flags string, args ...string) {
		args = slices.Concat(strings.Fields(flags), []string{"-fuse-ld=lld", "-O1", "-shared", "-nostdlib"}, args)
		if out, err := exec.Command(clang, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", flags, err, out)
		}
	}
	everywhere := []string{"direct calls inner", "inner is internal", "tail jumps to tailed", "pointer calls a pointer"}
	ofELF := append([]string{"imported calls an import", "exported calls the export direct", "fatal calls abort"}, everywhere...)
	for flags, want := range map[string][]string{
		"--target=x86_64-linux-gnu -fPIC -fcf-protection":                ofELF,
		"--target=x86_64-linux-gnu -fPIC -fno-plt":                       ofELF,
		"--target=i686-linux-gnu -fPIC":                                  ofELF,
		"--target=aarch64-linux-gnu -fPIC":                               ofELF,
		"--target=arm64-apple-macos11":                                   everywhere,
		"--target=x86_64-windows-msvc -Wl,/noentry,/debug:dwarf -gdwarf": everywhere,
	} {
		inputs := []string{"-o", image, source}
		if strings.Contains(flags, "linux") {
			compile(flags, "-Wl,--version-script="+versions, "-o", libc+".so", libc)
			inputs = append(inputs, libc+".so")
		}
		compile(flags, inputs...)
		got := describeSites(t, image)
		for _, site := range want {
			if !slices.Contains(got, site) {
				t.Errorf("%s: no site %q in %q", flags, site, got)
			}
		}
	}
}

func describeSites(t *testing.T, path string) (all []string) {
	t.Helper()
	image, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var index bytes.Buffer
	if err := build.Index(build.Input{File: io.NewSectionReader(bytes.NewReader(image), 0, int64(len(image)))}, &index); err != nil {
		t.Fatal(err)
	}
	x, err := addrmap.Open(bytes.NewReader(index.Bytes()), int64(index.Len()), addrmap.NewCache(1<<20))
	if err != nil {
		t.Fatal(err)
	}
	sites, err := x.Sites(symfile.Range{End: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	name := func(offset uint64) string {
		l, _ := x.Lookup(offset)
		return l.Function
	}
	for _, s := range sites {
		target := map[calls.Kind]string{calls.Indirect: "a pointer", calls.Direct: name(s.Target), calls.Export: "the export " + name(s.Target),
			calls.Import: "an import", calls.Fatal: "abort"}[s.Kind]
		switch {
		case s.Kind == calls.Entry:
			all = append(all, name(s.End)+" is internal")
		case s.Jump:
			all = append(all, name(s.End-1)+" jumps to "+target)
		default:
			all = append(all, name(s.End-1)+" calls "+target)
		}
	}
	return all
}
