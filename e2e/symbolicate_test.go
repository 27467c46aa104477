//go:build linux && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// shopScript builds two versions of a program that prints a backtrace and then crashes, with a secret on its stack. It leaves the
// core dump and the backtrace of version 1.
const shopScript = `set -e; cd "$1"; mkdir 1 2
printf '%s\r\n' '#include <execinfo.h>' '#include <stdio.h>' 'int *volatile nowhere;' \
  'static inline int load(void) { return *nowhere; }' \
  '__attribute__((noinline)) static int total(void) { void *calls[8];' \
  '  backtrace_symbols_fd(calls, backtrace(calls, 8), 2);' \
  '  return load(); }' \
  'int main(void) { char secret[64]; sprintf(secret, "secret-%d", 4711);' \
  '  return total() + secret[V]; }' >shop.c
for v in 1 2; do gcc -O2 -g -DV=$v -Wl,--build-id shop.c -o $v/shop; objcopy --only-keep-debug $v/shop $v/shop.debug; strip $v/shop; done
gdb -nx -batch -iex 'set debuginfod enabled off' -ex 'run 2>backtrace' -ex 'generate-core-file core' 1/shop`

// TestSymbolicateCommand reads a core dump and a backtrace while their files are pushed one by one, and then without a leader.
func TestSymbolicateCommand(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"gcc", "gdb", "objcopy", "curl"} {
		need(t, tool)
	}
	dir := diskDir(t)
	if r := command(t, "bash", "-c", shopScript, "bash", dir); r.code != 0 {
		t.Fatalf("build: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	c := newCluster(t, 3, nil, "--log-level", "debug")
	n, core, backtrace := c.nodes[0], filepath.Join(dir, "core"), filepath.Join(dir, "backtrace")
	push := func(version, path string) {
		mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", version, "--sources", filepath.Join(dir, path))
	}
	symbolicate := func(code int, want string, args ...string) {
		t.Helper()
		r := mustRun(t, code, "", append([]string{"symbolicate", "--server", n.url()}, args...)...)
		if !regexp.MustCompile(want).MatchString(r.stdout + r.stderr) {
			t.Errorf("symbolicate %s: want %s in:\n%s%s", args, want, r.stdout, r.stderr)
		}
	}
	const stack = `#0 +load at \S+shop.c:4 \[inlined\]\n +#0 +total at \S+shop.c:7 .*\n +#1 +main at \S+shop.c:9 \(shop\+0x\w+\)\n`

	symbolicate(1, `(?s)crash: SIGSEGV.*\nshop +no symbols +no symbols uploaded`, core)
	push("1", "1/shop.debug")
	symbolicate(0, `\nshop +callers may be wrong +the debug info was pushed, but not the binary`, core)
	push("1", "1/shop")
	push("2", "2")
	symbolicate(0, stack, core)
	symbolicate(1, `2 of its builds match "shop"`, backtrace, "--product", "shop")
	symbolicate(0, `#0 +total at \S+shop.c:6 .*\n +#1 +main at \S+shop.c:9 `, backtrace, "--product", "shop", "--version", "1")

	sent := command(t, "curl", "-sS", "--fail", "--noproxy", "*", "--data-binary", "@"+core, c.nodes[1].url()+"/api/v1/symbolicate/file?context=1")
	var s api.Stacks
	if err := json.Unmarshal([]byte(sent.stdout), &s); err != nil || s.Crashing == nil {
		t.Fatalf("%v in %s%s", err, sent.stdout, sent.stderr)
	}
	if e := s.Crashing.Frames[0].Source; e == nil || e.First != 6 || e.Lines[1] != "  return load(); }" {
		t.Errorf("source of the first frame = %+v, want lines 6 to 8", e)
	}

	c.nodes[1].kill()
	c.nodes[2].kill()
	eventually(t, "an answer without a leader", func() error {
		if r := symkeep(t, "symbolicate", "--server", n.url(), core); !strings.Contains(r.stderr, "this result may be out of date") {
			return fmt.Errorf("%s%s", r.stdout, r.stderr)
		}
		return nil
	})
	symbolicate(0, stack, core)
	symbolicate(4, "this result may be out of date", backtrace, "--product", "shop", "--version", "3")
	if r := command(t, "grep", "-rlD", "skip", "secret-4711", c.dir); r.stdout != "" {
		t.Errorf("these files of the nodes have memory of the process:\n%s", r.stdout)
	}
}
