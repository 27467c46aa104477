//go:build linux && amd64 && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// goCrashes has the ways in which testdata/gocores crashes, with the functions of the program on the stack, without closures.
var goCrashes = map[string]string{
	"fault":    "price inlined main",
	"unlock":   "release inlined main",
	"memory":   "allocate inlined main",
	"overflow": "recurse inlined main",
	"deferred": "release price inlined main",
	"signal":   "abort inlined main",
}

// cgoCrashes has dots where the stack must say that frames are missing.
var cgoCrashes = map[string]string{
	"c":             "store_in_c inlined main",
	"callback":      "price calledBack ... inlined main",
	"callback to c": "store_in_c calledBack call_back inlined main",
	"nested":        "release calledBack call_back calledBack call_back calledBack call_back inlined main",
	"thread":        "release calledBack call_back run",
}

// TestGoCores compares the stacks in core dumps of Go programs with the tracebacks that the runtime has printed.
func TestGoCores(t *testing.T) {
	t.Parallel()
	for _, build := range []struct {
		name, env, flags, emulator string
		crashes                    map[string]string
	}{
		{"plain", "", "", "", goCrashes},
		{"stripped", "", "-s -w", "", goCrashes},
		{"cgo", "CGO_ENABLED=1", "", "", cgoCrashes},
		{"386", "GOARCH=386", "-s -w", "", goCrashes},
		{"arm64", "GOARCH=arm64", "-s -w", "qemu-aarch64", goCrashes},
		{"cgo arm64", "GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc", "-extldflags=-static", "qemu-aarch64", cgoCrashes},
	} {
		t.Run(build.name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(build.env, "CC=") {
				need(t, "aarch64-linux-gnu-gcc")
			}
			start := []string{buildGoCrasher(t, build.env, build.flags)}
			n := newCluster(t, 1, nil).nodes[0]
			mustPush(t, n.url(), "app", "--allow", "GEN-NOLINES", start[0], "/lib/x86_64-linux-gnu/libc.so.6")
			if build.emulator != "" {
				start = slices.Insert(start, 0, need(t, build.emulator))
			}
			for how, want := range build.crashes {
				if how == "memory" && build.emulator != "" { // qemu ignores the limit
					continue
				}
				core, traceback := dumpOwnCore(t, append(start, how)...)
				checkGoStacks(t, how, appStacks(t, n, core), want, traceback)
			}
		})
	}
}

func buildGoCrasher(t *testing.T, env, flags string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/gocores")); err != nil {
		t.Fatal(err)
	}
	runTool(t, "sh", "-c", `cd "$1" && go mod init app && env CGO_ENABLED=0 $2 go build -ldflags="$3"`, "sh", dir, env, flags)
	return filepath.Join(dir, "app")
}

// dumpOwnCore runs a program that crashes, and returns its core dump and its output. The kernel does not dump qemu itself.
func dumpOwnCore(t *testing.T, program ...string) (core, output string) {
	t.Helper()
	dir := t.TempDir()
	const script = `cd "$0" && ulimit -c unlimited && case $1 in */qemu-*) echo 0 >/proc/self/coredump_filter; esac && GOTRACEBACK=crash "$@"`
	r := command(t, "sh", append([]string{"-c", script, dir}, program...)...)
	for _, pattern := range []string{"qemu_*.core", "core*"} {
		if found, _ := filepath.Glob(filepath.Join(dir, pattern)); len(found) == 1 {
			return found[0], r.stderr
		}
	}
	t.Skipf("the kernel writes no core dump into the folder of the process:\n%.500s", r.stderr)
	return "", ""
}

// appStacks removes the core dump. It gives the build for a dump of qemu, which lacks the page with the build id.
func appStacks(t *testing.T, n *node, core string) api.Stacks {
	t.Helper()
	defer os.Remove(core)
	if strings.HasPrefix(filepath.Base(core), "qemu_") {
		return coreStacks(t, n, core, "--product", "app", "--version", "1.0")
	}
	return coreStacks(t, n, core)
}

var (
	ownGoFunction = regexp.MustCompile(`^(?:main\.([a-zA-Z]+)|(store_in_c|call_back|run))$`)
	// A frame with an address is not inlined.
	tracebackFrame = regexp.MustCompile(`(?m)^\t\S*/(\w+\.(?:go|s):\d+) .*pc=(0x[0-9a-f]+)$`)
)

// checkGoStacks wants a certain stack with the functions, in which each address of the traceback has the same line.
func checkGoStacks(t *testing.T, how string, stacks api.Stacks, want, traceback string) {
	t.Helper()
	lines := map[string][]string{}
	for _, m := range tracebackFrame.FindAllStringSubmatch(traceback, -1) {
		lines[m[2]] = append(lines[m[2]], m[1])
	}
	whole, want := !strings.Contains(want, "..."), strings.ReplaceAll(want, "... ", "")
	var all strings.Builder
	for _, s := range stacks.Threads {
		var own []string
		var frames strings.Builder
		compared := 0
		for _, f := range s.Frames {
			place := fmt.Sprintf("%s:%d", filepath.Base(f.File), f.Line)
			fmt.Fprintln(&frames, f.Offset, f.Function, place, f.Guess)
			if theirs := lines[f.Offset.String()]; theirs != nil {
				if compared++; !slices.Contains(theirs, place) {
					t.Errorf("%s: %s is at %s, want %s", how, f.Function, place, theirs)
				}
			}
			for _, p := range append(f.Inlines, f.Place) {
				if m := ownGoFunction.FindStringSubmatch(p.Function); m != nil {
					own = append(own, m[1]+m[2])
				}
			}
		}
		if len(own) > 0 || s.ID == stacks.Crashing.ID {
			fmt.Fprintf(&all, "%s%s\n", &frames, s.Incomplete)
		}
		depth := strings.Count(strings.Join(own, " "), "recurse")
		if depth == strings.Count(traceback, "\nmain.recurse(") && strings.Join(slices.Compact(own), " ") == want && s.Certain == whole && compared > 2 {
			return
		}
	}
	t.Errorf("%s: no certain stack with %s:\n%s", how, want, &all)
}

// TestCoresWithoutFileList reads a core dump of qemu, and one of a program that has moved its code to anonymous memory.
func TestCoresWithoutFileList(t *testing.T) {
	t.Parallel()
	gcc, qemu := need(t, "aarch64-linux-gnu-gcc"), need(t, "qemu-aarch64")
	const libraries = "/usr/aarch64-linux-gnu"
	for name, tt := range map[string]struct{ build, start []string }{
		"static":  {[]string{gcc, "-static"}, []string{qemu}},
		"dynamic": {[]string{gcc}, []string{qemu, "-L", libraries}},
		"moved":   {[]string{"gcc", "-Wl,-z,now", "testdata/movecode.c"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := filepath.Join(t.TempDir(), "app")
			runTool(t, tt.build[0], append(tt.build[1:], "-O2", "-g", "-pthread", "-Wl,--build-id", "-o", app, "testdata/cores.c")...)
			n := newCluster(t, 1, nil).nodes[0]
			mustPush(t, n.url(), "app", app, libraries+"/lib/libc.so.6", "/lib/x86_64-linux-gnu/libc.so.6")
			core, _ := dumpOwnCore(t, append(tt.start, app, "callback")...)
			_, got := ownFunctions(appStacks(t, n, core).Crashing.Frames)
			if want := append(wantedFunctions("callback"), "main"); !slices.Equal(got, want) {
				t.Errorf("the certain frames have the functions %s, want %s", got, want)
			}
		})
	}
}
