//go:build linux && slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// standIns replace the programs that need a whole machine. A host is a network namespace and a folder. scripts/dist-check.sh runs the
// same page with the real programs.
var standIns = map[string]string{
	"ssh": `host=${1#root@}; shift; cd "$HOSTS/$host"
exec ip netns exec "$SPACE-${host##*.}" sh -c "$(echo "$*" | sed 's| /var/lib/symkeep| ./data|g; s|/etc/symkeep/||g')"`,
	"scp":     `cp $(echo "$*" | sed "s|root@\([^:]*\):|$HOSTS/\1/|; s|//var/lib/symkeep|/data|")`,
	"apt-get": `test -f "$3"`,
	"systemctl": `set -a; . ./symkeep.env
symkeep node --data-dir data >log 2>&1 </dev/null &
echo $! >pid
until grep -qs 'node runs' log; do kill -0 $! && sleep 0.1 || exit; done # on real hosts, the next installation takes longer`,
}

// TestStartPage runs the commands of docs/start.md.
func TestStartPage(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"gcc", "gdb", "curl", "openssl"} {
		need(t, program)
	}
	page, err := os.ReadFile("../docs/start.md")
	if err != nil {
		t.Fatal(err)
	}
	w, dir := newNetwork(t, 4), diskDir(t)
	for name, script := range standIns {
		writeProgram(t, filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"))
	}
	var names []string
	for i, name := range []string{"sym-a", "sym-b", "sym-c"} {
		host := filepath.Join(dir, w.addr(i+1))
		names = append(names, name, w.addr(i+1))
		if err := os.Mkdir(host, 0o755); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			text, _ := os.ReadFile(filepath.Join(host, "pid"))
			if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
				syscall.Kill(pid, syscall.SIGKILL)
			}
			if log, _ := os.ReadFile(filepath.Join(host, "log")); t.Failed() {
				t.Logf("log of %s:\n%s", name, tail(log, 3000))
			}
		})
	}
	script := fmt.Sprintf(`set -e; unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
export HOSTS=%q SPACE=%s; export PATH=$HOSTS:$PATH SYMKEEP_CONFIG_DIR=$HOSTS/login DEBUGINFOD_CACHE_PATH=$HOSTS/cache
ln -s %q "$HOSTS/symkeep"; mkdir -p "$HOSTS/desk/build"; cd "$HOSTS/desk"; touch symkeep_1_amd64.deb
echo 'int main(void) { return 4711; }' >hello.c; gcc -g -o build/hello hello.c; strip -o hello build/hello
`, dir, w.prefix, bin)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(strings.NewReplacer(names...).Replace(string(page)), -1) {
		commands := block[1]
		if strings.Contains(commands, " push --ca ") { // in CI, without the login
			commands = "(export SYMKEEP_TOKEN=$(cat ci.token) SYMKEEP_CONFIG_DIR=$HOSTS/none\n" + commands + "); rm hello.c\n"
		}
		script += commands
	}
	r := w.from(deskHost, "sh", "-c", script+"./symkeep cluster wait --healthy --nodes 3 --timeout 2m")
	if r.code != 0 || !strings.Contains(r.stdout, "return 4711;") || !strings.Contains(r.stdout+r.stderr, "tolerates 1 failure") {
		t.Fatalf("exit status %d, want 0, the source line and a healthy cluster\n%s\n%s", r.code, r.stdout, r.stderr)
	}
	t.Run("printed settings", func(t *testing.T) { testPrintedSettings(t, w, filepath.Join(dir, "desk")) })
}
