//go:build linux && slow

package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fetchScript builds a program that crashes in its libraries. It leaves the core dump, the files to push in pushed, and the images
// in installed, where the dump does not expect them. The first unit of libsplit is not split, and libcrash has a dwz file.
const fetchScript = `set -e; cd "$1"; mkdir build pushed; cd build
echo 'struct shared { int alpha, beta; long gamma[4]; const char *name; struct shared *next; double x, y, z; };' >shared.h
echo 'int crash(struct shared *s, int *p) { int inner = s->alpha; return *p + inner; }' >crash.c
echo 'int crash(); int middle(struct shared *s) { int hidden = 42; return crash(s, (int *)0) + hidden; }' >split.c
echo 'int middle(); int main(void) { struct shared outer = {7}; return middle(&outer); }' >app.c
echo 'int plain(void) { return 1; }' >plain.c
cc="gcc -gdwarf-4 -fPIC -include shared.h -Wl,--build-id"
$cc -shared crash.c -o libcrash.so.1.2 -Wl,-soname,libcrash.so.1; ln -s libcrash.so.1.2 libcrash.so.1
$cc -shared crash.c -O1 -o libother.so
$cc -gsplit-dwarf -c split.c app.c
$cc -shared plain.c split.o -o libsplit.so
$cc app.o libsplit.so libcrash.so.1 -o app -Wl,-rpath,$PWD
for f in app libsplit.so; do "$2" -e $f -o ../pushed/$f.dwp; done
for f in app libsplit.so libcrash.so.1.2 libother.so; do objcopy --only-keep-debug $f ../pushed/$f.debug; strip -s $f; cp $f ../pushed; done
dwz -m ../pushed/common.debug -M /nowhere/common.debug ../pushed/libcrash.so.1.2.debug ../pushed/libother.so.debug
gdb -nx -batch -ex run -ex 'generate-core-file ../core' ./app
rm *.dwo; mv ../build ../installed`

// TestFetchForDebuggers opens dumps in gdb and lldb with the settings that fetch prints, after the server has stopped.
func TestFetchForDebuggers(t *testing.T) {
	t.Parallel()
	gdb, lldb, dir := need(t, "gdb"), need(t, "lldb-19", "lldb"), diskDir(t)
	need(t, "dwz")
	if r := command(t, "bash", "-c", fetchScript, "bash", dir, need(t, "llvm-dwp-19", "llvm-dwp")); r.code != 0 {
		t.Fatalf("build: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	const apple = "../internal/symfile/macho/testdata/demo"
	n, core := newCluster(t, 1, nil).nodes[0], filepath.Join(dir, "core")
	mustPush(t, n.url(), "app", filepath.Join(dir, "pushed"), apple, apple+".dwarf")
	fetch := func(code int, input, out string) string {
		return mustRun(t, code, "", "fetch", input, "-o", filepath.Join(dir, out), "--server", n.url()).stdout
	}
	ofCore := fetch(0, core, "my symbols") // the debug file of libc doesn't count
	ofFolder, ofApple := fetch(0, filepath.Join(dir, "installed"), "of folder"), fetch(0, apple, "of apple")
	n.stop()
	script := func(output, tool string) string {
		return regexp.MustCompile(`'(/[^']*\.` + tool + `)'`).FindStringSubmatch(output)[1]
	}

	for _, tt := range []struct {
		name string
		args []string
		want []string
	}{
		{"gdb, core", []string{"-ix", script(ofCore, "gdb"), "-c", core, "-ex", "bt full"},
			[]string{"at crash.c:1", "inner = 7", "hidden = 42", "outer = {alpha = 7"}},
		{"gdb, program", append(settings(ofFolder, "gdb, before", "-iex"), "-ex", "set env LD_LIBRARY_PATH "+filepath.Join(dir, "installed"),
			"-ex", "run", "-ex", "bt full", filepath.Join(dir, "installed", "app")), []string{"inner = 7", "hidden = 42", "outer = {alpha = 7"}},
		{"lldb, core", []string{"-S", script(ofCore, "lldb"), "-c", core, "-o", "bt", "-o", "frame select 1", "-o", "frame variable"},
			[]string{"`crash", "hidden = 42", "main at app.c:1"}},
		{"lldb, dSYM", []string{"-o", regexp.MustCompile(`target symbols add "[^"]*"`).FindString(ofApple), "-o", "image lookup -n main", apple}, []string{"demo`main at "}},
	} {
		args := []string{"DEBUGINFOD_URLS=", gdb, "-nx", "-batch"}
		if strings.HasPrefix(tt.name, "lldb") {
			args = []string{"DEBUGINFOD_URLS=", lldb, "--no-lldbinit", "-b"}
		}
		r := command(t, "env", append(args, tt.args...)...)
		for _, want := range tt.want {
			if !strings.Contains(r.stdout, want) {
				t.Errorf("%s with %q: want %q in:\n%s%s", tt.name, tt.args, want, r.stdout, r.stderr)
			}
		}
	}
}

// settings returns the lines below a title in the output of fetch, each after a flag.
func settings(output, title, flag string) (args []string) {
	_, section, _ := strings.Cut(output, title)
	section, _, _ = strings.Cut(section, "\n\n")
	for _, line := range strings.Split(section, "\n")[1:] {
		args = append(args, flag, strings.TrimSpace(line))
	}
	return args
}

func TestFetchWithToken(t *testing.T) {
	t.Parallel()
	const windows = "../internal/validate/testdata/windows"
	n := newCluster(t, 1, nil).nodes[0]
	mustPush(t, n.url(), "app", windows)
	secret := strings.TrimSpace(mustRun(t, 0, "", "token", "create", "--data-dir", n.dir, "--debugger", "desks").stdout)
	mustRun(t, 0, "", "cluster", "access", "--debuggers", "token", "--server", n.url())
	for _, tt := range []struct {
		token, server string
		code          int
	}{
		{"", n.url(), 5},
		{secret, n.url(), 0},
		{"", n.url() + "/t/" + secret + "/", 0},
		{"", strings.Replace(n.url(), "//", "//_:"+secret+"@", 1), 0},
	} {
		r := command(t, "env", "SYMKEEP_TOKEN="+tt.token, bin, "fetch", windows, "-o", t.TempDir(), "--server", tt.server)
		if r.code != tt.code || strings.Contains(r.stdout+r.stderr, secret) {
			t.Errorf("fetch with %+v = exit %d, want no secret in:\n%s%s", tt, r.code, r.stdout, r.stderr)
		}
	}
}
