//go:build linux && slow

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

// tillSource crashes at the first instruction of price. Its callers return into other functions: order into the inlined audit, and serve
// into refund.
const tillSource = `#include <signal.h>
#include <unistd.h>
#define APART __attribute__((noinline))
volatile int sink;
static APART int price(int *p) { return *p; }
static inline void audit(void) { sink = 77; }
APART void checkout(int *p) { sink = price(p); }
static APART void order(int *p)
{
    checkout(p);
    audit();
}
static APART __attribute__((noreturn)) void finish(int *p) { order(p); _exit(0); }
APART void serve(int *p) { finish(p); }
APART void refund(void) { sink = 5; }
int *volatile nowhere;
`

var tillStack = []string{"price", "checkout", "order", "finish", "serve"}

// A till builds tillSource in several ways, and checks the stacks in the texts that other programs print about it.
type till struct {
	*testing.T
	n   *node
	dir string
}

// build compiles tillSource and more, pushes it with the name of the test as its version, and strips it.
func (t till) build(compiler, name, more string, flags ...string) string {
	source, out := filepath.Join(t.dir, "till.c"), filepath.Join(t.dir, name)
	write(t.T, source, tillSource+more)
	runTool(t.T, compiler, append([]string{"-w", "-g", "-O1", "-Wl,--build-id", "-o", out, source}, flags...)...)
	mustRun(t.T, 0, "", "push", "--server", t.n.url(), "--product", "till", "--version", t.version(), out)
	runTool(t.T, "strip", out)
	return out
}

func (t till) version() string { return filepath.Base(t.Name()) }

func (t till) output(name string, args ...string) string {
	r := command(t.T, name, args...)
	return r.stdout + r.stderr
}

func (t till) symbolicate(text string) run {
	file := filepath.Join(t.dir, "crash.txt")
	write(t.T, file, text)
	return symkeep(t.T, "symbolicate", "--json", "--server", t.n.url(), "--product", "till", "--version", t.version(), file)
}

// expect checks that the functions of tillSource in a text are these, and that none is marked.
func (t till) expect(text string, want []string) {
	t.Helper()
	if got, stack := t.functions(text); !slices.Equal(got, want) {
		t.Errorf("certain functions = %q, want %q:\n%s\n%+v", got, want, text, stack)
	}
}

// expectOrNotice also accepts a stack that lacks callers and says so.
func (t till) expectOrNotice(text string) {
	t.Helper()
	got, stack := t.functions(text)
	if !slices.Equal(got, tillStack) && (!stack.Truncated || !slices.Contains(got, "price") || !isSubsequence(got, tillStack)) {
		t.Errorf("certain functions = %q, want %q or a notice:\n%s\n%+v", got, tillStack, text, stack)
	}
}

// functions returns the only stack of a text, and the functions of tillSource that it has without a mark.
func (t till) functions(text string) (got []string, _ api.Stack) {
	t.Helper()
	r := t.symbolicate(text)
	var stacks api.Stacks
	if err := json.Unmarshal([]byte(r.stdout), &stacks); err != nil || len(stacks.Threads) != 1 {
		t.Fatalf("exit %d, %d stacks, %v: %s\n%s", r.code, len(stacks.Threads), err, r.stderr, text)
	}
	for _, f := range stacks.Threads[0].Frames {
		for _, p := range append(f.Inlines, f.Place) {
			name, _, _ := strings.Cut(p.Function, "(")
			if strings.Contains(tillSource, " "+name+"(") && p.Line > 0 && f.Certain() {
				got = append(got, name)
			}
		}
		if f.Text != "" {
			t.Errorf("the line %q was not understood", f.Text)
		}
	}
	return got, stacks.Threads[0]
}

const tillMain = "int main(void) { serve(nowhere); }\n"

// TestStackTexts reads the texts of the real producers.
func TestStackTexts(t *testing.T) {
	t.Parallel()
	need(t, "g++")
	n := newCluster(t, 1, nil).nodes[0]
	for name, test := range map[string]func(till){
		"gdb-fixed": till.gdbFixed, "gdb-pie": till.gdbPIE, "gdb-library": till.gdbLibrary, "glibc": till.glibc, "glog": till.glog,
		"abseil": till.abseil, "java": till.java, "java-optimized": till.javaWithoutFramePointers,
		"llvm": till.llvm, "sanitizer": till.sanitizer, "kernel": till.kernel,
	} {
		t.Run(name, func(t *testing.T) { test(till{t, n, t.TempDir()}) })
	}
}

// gdb runs a program until it crashes, and then some commands.
func (t till) gdb(program string, commands ...string) string {
	args := []string{"-nx", "-batch", "-iex", "set debug-file-directory /none", "-ex", "run"}
	for _, c := range commands {
		args = append(args, "-ex", c)
	}
	return command(t.T, need(t, "gdb"), append(args, program)...).stdout
}

func (t till) gdbFixed() {
	text := t.gdb(t.build("gcc", "till", tillMain, "-no-pie"), "bt")
	t.build("gcc", "movable", tillMain, "-fPIE", "-pie")
	t.expect(text, tillStack)
	t.build("gcc", "other", tillMain, "-no-pie", "-O0")
	if r := t.symbolicate(text); r.code != 1 || strings.Contains(r.stdout, "price") || !strings.Contains(r.stdout, "several executables") {
		t.Errorf("with two programs at these addresses: exit %d: %s", r.code, r.stdout)
	}
}

func (t till) gdbPIE() {
	program := t.build("gcc", "till", tillMain, "-fPIE", "-pie")
	t.expect(t.gdb(program, "thread apply all bt full", "info proc mappings"), tillStack)
	t.expect(t.gdb(program, "info files", "set width 40", "bt"), tillStack)
	if r := t.symbolicate(t.gdb(program, "bt")); r.code != 1 || !strings.Contains(r.stderr, "info proc mappings") {
		t.Errorf("without the base: exit %d: %s", r.code, r.stderr)
	}
}

func (t till) gdbLibrary() {
	library, program := t.build("gcc", "libtill.so", "", "-fPIC", "-shared"), filepath.Join(t.dir, "main")
	write(t.T, program+".c", "void serve(int *);\nint main(void) { serve(0); }\n")
	runTool(t.T, "gcc", "-fPIE", "-pie", "-o", program, program+".c", library)
	t.expect(t.gdb(program, "bt", "info sharedlibrary"), tillStack)
}

func (t till) glibc() {
	program := t.build("g++", "till", `#include <execinfo.h>
static void dump(int) { void *f[40]; backtrace_symbols_fd(f, backtrace(f, 40), 1); _exit(0); }
int main() { signal(SIGSEGV, dump); serve(nowhere); }`, "-rdynamic")
	t.expect(t.output(program), tillStack)
	t.expect(t.output("sh", "-c", `"$0" | c++filt`, program), tillStack)
}

func (t till) needHeaders(folder string) {
	if _, err := os.Stat("/usr/include/" + folder); err != nil {
		skipWithout(t, folder)
	}
}

func (t till) glog() {
	t.needHeaders("glog")
	t.expect(t.output(t.build("g++", "till", `namespace google { void InstallFailureSignalHandler(); }
int main() { google::InstallFailureSignalHandler(); serve(nowhere); }`, "-no-pie", "-lglog")), tillStack)
}

func (t till) abseil() {
	t.needHeaders("absl")
	flags := strings.Fields(command(t.T, need(t, "pkg-config"), "--libs", "absl_failure_signal_handler").stdout)
	program := t.build("g++", "till", `#include <absl/debugging/failure_signal_handler.h>
int main() { absl::InstallFailureSignalHandler({}); serve(nowhere); }`, append(flags, "-no-pie", "-O0")...)
	t.expectOrNotice(t.output(program))
}

func (t till) java() {
	log, terminal := t.crashJava("-O0")
	t.expect(log, tillStack)
	t.expect(terminal, tillStack[:1])
}

func (t till) javaWithoutFramePointers() {
	log, _ := t.crashJava("-fomit-frame-pointer")
	t.expectOrNotice(log)
}

// crashJava returns the file hs_err and the output of a VM that calls a library.
func (t till) crashJava(flag string) (_, terminal string) {
	library := t.build("gcc", "libtill.so", "void Java_Till_run(void) { serve(nowhere); }\n", "-fPIC", "-shared", flag)
	source, log := filepath.Join(t.dir, "Till.java"), filepath.Join(t.dir, "hs_err.log")
	write(t.T, source, "class Till { static native void run(); public static void main(String[] a) { System.load(a[0]); run(); } }")
	terminal = t.output(need(t, "java"), "-XX:-CreateCoredumpOnCrash", "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1", "-XX:ErrorFile="+log, source, library)
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatalf("%v: %s", err, terminal)
	}
	return string(text), terminal
}

func (t till) llvm() {
	library := regexp.MustCompile(`/\S*libLLVM\S*`).FindString(t.output("ldd", need(t, "llvm-symbolizer-19", "llvm-symbolizer")))
	if library == "" {
		skipWithout(t, "libLLVM")
	}
	program := t.build("g++", "till", `namespace llvm {
struct StringRef { const char *data; unsigned long size; };
namespace sys { void PrintStackTraceOnErrorSignal(StringRef, bool); }
}
int main() { llvm::sys::PrintStackTraceOnErrorSignal({"", 0}, false); serve(nowhere); }`, "-no-pie", library)
	t.expect(t.output("env", "LLVM_SYMBOLIZER_PATH="+need(t, "llvm-symbolizer-19", "llvm-symbolizer"), program), tillStack)
	t.expect(t.output("env", "LLVM_DISABLE_SYMBOLIZATION=1", program), tillStack)
}

func (t till) sanitizer() {
	program := t.build("gcc", "till", tillMain, "-fsanitize=address")
	t.expect(t.output("env", "ASAN_OPTIONS=symbolize=0", "setarch", "-R", program), tillStack)
}

// kernel writes the lines of the kernel from the real mappings of a process, because a test may not read the log of the kernel. With lld,
// the offset of the code in the file differs from its offset in memory.
func (t till) kernel() {
	program := t.build(need(t, "clang-19", "clang"), "till", tillMain, "-fPIE", "-pie", "-fuse-ld=lld")
	text := t.gdb(program, "printf \"ip %#lx\\n\", $pc", "info proc mappings")
	var ip, start, end, size, offset uint64
	_, err := fmt.Sscanf(regexp.MustCompile(`ip 0x\w+`).FindString(text)+regexp.MustCompile(`.* r-xp .*/till\n`).FindString(text), "ip %v %v %v %v %v", &ip, &start, &end, &size, &offset)
	if err != nil {
		t.Fatalf("%v:\n%s", err, text)
	}
	for _, inFile := range []string{"", fmt.Sprintf("%x,", ip-start+offset)} {
		t.expect(fmt.Sprintf("till[7]: segfault at 0 ip %016x sp 00007ffe1f8f4308 error 4 in till[%s%x+%x]\n", ip, inFile, start, size), tillStack[:1])
	}
}
