//go:build linux && amd64 && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// coreCrashes has the ways in which testdata/cores.c crashes, with the functions on the stack that crash has called.
var coreCrashes = map[string]string{
	"fault":     "store store_twice fault",
	"abort":     "give_up",
	"callback":  "compare",
	"library":   "",
	"null":      "",
	"handler":   "give_up handle store store_twice fault",
	"alternate": "give_up handle store store_twice fault",
	"threads":   "store store_twice fault",
	"overflow":  "",
}

// TestCores compares the stacks of core dumps with those of eu-stack. The node gets first the debug file, then the program, and
// then the C library. No step may lose a function of the program, and only a guess without the image may add one.
func TestCores(t *testing.T) {
	t.Parallel()
	for name, build := range map[string][]string{
		"gcc":      {"gcc", "-O2", "-fomit-frame-pointer"},
		"gcc -O0":  {"gcc", "-O0", "-no-pie"},
		"clang":    {need(t, "clang-19", "clang"), "-O2", "-fomit-frame-pointer", "-fuse-ld=lld", "-gdwarf-aranges"},
		"gcc -m32": {"gcc", "-O2", "-fomit-frame-pointer", "-m32", "-idirafter", "/usr/include/x86_64-linux-gnu"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			libc := "/lib/x86_64-linux-gnu/libc.so.6"
			if slices.Contains(build, "-m32") {
				libc = "/usr/lib32/libc.so.6"
				if _, err := os.Stat("/usr/lib32/crt1.o"); err != nil {
					skipWithout(t, "libc6-dev-i386")
				}
			}
			checkCores(t, build, libc)
		})
	}
}

func checkCores(t *testing.T, build []string, libc string) {
	app := filepath.Join(t.TempDir(), "app")
	runTool(t, build[0], append(build[1:], "-g", "-pthread", "-Wl,--build-id=sha1", "-o", app, "testdata/cores.c")...)
	runTool(t, "objcopy", "--only-keep-debug", app, app+".debug")
	runTool(t, "strip", "-o", app+".stripped", app)
	cores := map[string]string{}
	for how := range coreCrashes {
		cores[how] = dumpCore(t, app, how)
	}
	n, nothing := newCluster(t, 1, nil).nodes[0], t.TempDir()
	for _, files := range [][]string{{app + ".debug"}, {app + ".debug", app + ".stripped"}, {libc}} {
		last := filepath.Base(files[len(files)-1])
		mustPush(t, n.url(), last, append(files, "--allow", "GEN-NOLINES")...) // libc has none
		for how, core := range cores {
			stacks := coreStacks(t, n, core, "--sysroot", nothing)
			got, certain := ownFunctions(stacks.Crashing.Frames)
			want, hasImage := wantedFunctions(how), last != "app.debug"
			if !isSubsequence(want, got) || hasImage && !slices.Equal(got[:len(want)], want) {
				t.Errorf("%s with %s: functions %.300s, want %.300s", how, last, fmt.Sprint(got), fmt.Sprint(want))
			}
			if how != "overflow" && !isSubsequence(certain, append(want, "main")) && how != "threads" {
				t.Errorf("%s with %s: functions without a mark %.300s, want some of %.300s", how, last, fmt.Sprint(certain), fmt.Sprint(want))
			}
			if files[0] == libc {
				compareWithEUStack(t, how, app, core, stacks)
			} else if !hasImage { // the program and the C library are on this machine
				compareWithEUStack(t, how, app, core, coreStacks(t, n, core))
			}
		}
	}
}

func coreStacks(t *testing.T, n *node, core string, flags ...string) (stacks api.Stacks) {
	t.Helper()
	r := symkeep(t, append([]string{"symbolicate", "--json", "--server", n.url(), core}, flags...)...)
	if err := json.Unmarshal([]byte(r.stdout), &stacks); err != nil || stacks.Crashing == nil {
		t.Fatalf("%s: no thread that crashed: %v\n%s", core, err, r.stderr)
	}
	return stacks
}

func runTool(t *testing.T, name string, args ...string) {
	t.Helper()
	if r := command(t, need(t, name), args...); r.code != 0 {
		t.Fatalf("%s %q: exit status %d\n%s", name, args, r.code, r.stderr)
	}
}

// dumpCore lets the program crash. gdb writes two of the dumps, and all of them if the kernel writes none into the folder.
func dumpCore(t *testing.T, app, how string) string {
	t.Helper()
	dir := t.TempDir()
	if how != "threads" && how != "alternate" {
		command(t, "sh", "-c", `cd "$1" && ulimit -c unlimited && "$2" "$3"`, "sh", dir, app, how)
		if found, _ := filepath.Glob(filepath.Join(dir, "core*")); len(found) == 1 {
			return found[0]
		}
	}
	args := []string{"-batch", "-nx", "-readnever", "-iex", "set debuginfod enabled off", "-ex", "run"}
	if how == "handler" || how == "alternate" {
		args = append(args, "-ex", "continue")
	}
	core := filepath.Join(dir, "core")
	runTool(t, "gdb", append(args, "-ex", "gcore "+core, "--args", app, how)...)
	return core
}

// ownFunctions returns the functions of the test programs in frames, and those of them that have no mark.
func ownFunctions(frames []api.Frame) (names, certain []string) {
	for _, f := range frames {
		for _, p := range append(f.Inlines, f.Place) {
			if file := filepath.Base(p.File); file == "cores.c" || file == "remnants.c" {
				if names = append(names, p.Function); f.Guess == "" {
					certain = append(certain, p.Function)
				}
			}
		}
	}
	return names, certain
}

// wantedFunctions returns the functions of cores.c that have not returned at a crash, without the outermost one. With only a debug
// file, the frame pointer of x86 leads past that function.
func wantedFunctions(how string) []string {
	if how == "overflow" {
		return slices.Repeat([]string{"recurse"}, 1000)
	}
	return strings.Fields(coreCrashes[how] + " crash prepare work")
}

func isSubsequence(part, whole []string) bool {
	for _, s := range whole {
		if len(part) > 0 && part[0] == s {
			part = part[1:]
		}
	}
	return len(part) == 0
}

var euStackFrame = regexp.MustCompile(`(?m)^#\d+ +0x0*([0-9a-f]+) ?(\S*).*(?:\n +\S*cores\.c:(\d+))?`)

// compareWithEUStack compares the addresses of all frames of all threads, and the functions and lines of the program.
func compareWithEUStack(t *testing.T, how, app, core string, stacks api.Stacks) {
	t.Helper()
	const limit = 200
	out := command(t, need(t, "eu-stack"), "-i", "-s", "-n", fmt.Sprint(limit), "--core", core, "-e", app).stdout
	threads := strings.Split(out, "\nTID ")[1:]
	if len(threads) != len(stacks.Threads) {
		t.Fatalf("%s: %d threads, want those of\n%s", how, len(stacks.Threads), out)
	}
	for i, thread := range stacks.Threads {
		var got, want []string
		for _, m := range euStackFrame.FindAllStringSubmatch(threads[i], -1) {
			if want = append(want, "0x"+m[1]); m[3] != "" {
				want[len(want)-1] += " " + m[2] + ":" + m[3]
			}
		}
		for _, f := range thread.Frames {
			for _, p := range append(f.Inlines, f.Place) {
				if got = append(got, f.Offset.String()); filepath.Base(p.File) == "cores.c" {
					got[len(got)-1] += fmt.Sprintf(" %s:%d", p.Function, p.Line)
				}
			}
		}
		got, want = got[:min(len(got), limit)], slices.CompactFunc(want, func(a, b string) bool { return a == b && !strings.Contains(a, " ") })
		// eu-stack loses frames after a call through a null pointer, and after a signal frame of x86.
		loses := how == "null" || stacks.System.CPU == "x86" && (how == "handler" || how == "alternate")
		if !slices.Equal(got, want) && (!loses || !isSubsequence(want, got)) {
			t.Errorf("%s, thread %d:\n got %q\nwant %q", how, i, got, want)
		}
	}
}
