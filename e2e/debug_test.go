//go:build linux && slow

package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// foreignCoreScript builds a program with its own libc, pushes it, and leaves its core dump. The library has relative source paths.
const foreignCoreScript = `mkdir src prod pushed
cat >src/lib.c <<'C'
#include <stdlib.h>
int shop_total(int price) { if (price < 0) abort(); return price; } /* SOURCE of the library */
C
cat >src/app.c <<'C'
#include <stdio.h>
#include <unistd.h>
int shop_total(int);
int main(int argc, char **argv) { if (argc > 1) { puts("waiting"); pause(); } return shop_total(-1); } /* SOURCE of the program */
C
cp "$(gcc -print-file-name=libc.so.6)" prod
at=$(objdump -h prod/libc.so.6 | awk '$2 == ".note.gnu.build-id" {print $6}')
printf another | dd of=prod/libc.so.6 bs=1 seek=$((0x$at + 16)) conv=notrunc
gcc -g -shared -fPIC -Wl,--build-id -ffile-prefix-map="$PWD"=. -o prod/libshop.so src/lib.c
gcc -g -Wl,--build-id -o prod/app "$PWD/src/app.c" -Lprod -lshop -Wl,-rpath,"$PWD/prod"
for f in app libshop.so; do objcopy --only-keep-debug prod/$f pushed/$f.debug; strip prod/$f; done
cp prod/* pushed
gdb -nx -batch -ex run -ex 'generate-core-file core' prod/app
symkeep push --product shop --version 1 --sources --source-root .="$PWD" pushed
`

// deadlockScript builds a Go program with a separate debug file, and leaves the core dump of its deadlock.
const deadlockScript = `mkdir svc svc-pushed; cd svc; echo 'module example.org/svc' >go.mod
cat >main.go <<'GO'
package main

import (
	"sync"
	"time"
)

func transfer(a, b *sync.Mutex) { a.Lock(); time.Sleep(50 * time.Millisecond); b.Lock() } // SOURCE of the service

func stuck() {}

func main() {
	var a, b sync.Mutex
	go transfer(&a, &b)
	go transfer(&b, &a)
	time.Sleep(time.Second)
	stuck()
}
GO
go build -trimpath -gcflags='example.org/svc=-N -l' -o svc .
gdb -nx -batch -ex 'break main.stuck' -ex 'handle SIGURG nostop noprint' -ex run -ex 'generate-core-file ../svc.core' svc
objcopy --only-keep-debug svc ../svc-pushed/svc.debug; objcopy --strip-debug svc ../svc-pushed/svc
symkeep push --product svc --version 1 --sources --source-root example.org/svc="$PWD" ../svc-pushed
cd ..; rm -r svc svc-pushed
`

func newDebugWorkstation(t *testing.T) workstation {
	return newWorkstation(t, map[string]string{"symkeep": bin, "gdb": need(t, "gdb"), "lldb": need(t, "lldb-19", "lldb")})
}

// TestDebugFromAnotherMachine opens dumps on a machine that has only a login, and captures its traffic.
func TestDebugFromAnotherMachine(t *testing.T) {
	t.Parallel()
	needRoot(t)
	const server, desk = 1, 2
	hosts, w := newNetwork(t, 2), newDebugWorkstation(t)
	os.Symlink(needCached(t, "delve", "dlv"), filepath.Join(w.dir, "bin", "dlv"))
	goCache := strings.TrimSpace(output(t, "go", "env", "GOCACHE"))
	on := func(host int, script string, want ...string) string {
		t.Helper()
		r := hosts.from(host, "env", w.args("unset SYMKEEP_CONFIG_DIR; export no_proxy='*' GOCACHE="+goCache+"; exec 2>&1\n"+script)...)
		for _, text := range want {
			if r.code != 0 || !strings.Contains(r.stdout, text) || strings.Contains(r.stdout, "another text") {
				t.Fatalf("%s\nexit %d, want 0 and %q in:\n%s", script, r.code, text, r.stdout)
			}
		}
		return r.stdout
	}
	n := exec.Command(hosts.ip, "netns", "exec", hosts.ns(server), bin, "node", "--data-dir", w.dir+"/data", "--new-cluster", "--secure",
		"--advertise", hosts.addr(server), "--http-addr", ":8480", "--peer-addr", ":8481", "--gossip-addr", "0.0.0.0:8482", "--log-level", "error")
	n.Stderr = t.Output()
	n.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	defer n.Wait()
	defer n.Process.Kill()
	url := "https://" + hosts.addr(server) + ":8480"
	on(server, `for i in $(seq 30); do SYMKEEP_TOKEN=$(symkeep token create --data-dir data --role operator admin) && break; sleep 1; done
export SYMKEEP_TOKEN SYMKEEP_SERVER=`+url+` SYMKEEP_CA=$PWD/data/security/ca.crt
symkeep token create --role reader ann >token
`+foreignCoreScript+deadlockScript+"rm -r prod pushed; echo another text | tee src/app.c >src/lib.c; echo built", "built")
	token, _ := os.ReadFile(filepath.Join(w.dir, "token"))

	captured := hosts.capture(desk)
	on(desk, "symkeep login "+url+" --ca data/security/ca.crt --token-file token; rm token; echo ok", "ok")
	sources := []string{"abort", "lib.c:2", "SOURCE of the library", "SOURCE of the program"}
	const gdb = " -- -batch -ex bt -ex 'frame function shop_total' -ex 'frame function main'"
	on(desk, "mkdir empty; cd empty; symkeep debug ../core"+gdb, sources...)
	on(desk, "symkeep debug core"+gdb, sources...) // here, src has other files with the same names
	on(desk, "symkeep debug core --with lldb -- -b -o bt -o 'frame select 3' -o 'frame select 4'", sources...)
	on(desk, `printf 'goroutines -t\nlist main.transfer\nexit\n' >commands
symkeep debug svc.core -- --allow-non-terminal-interactive --check-go-version=false --init commands`, "[sync.Mutex.Lock]", "main.go:15", "SOURCE of the service")
	packets := captured()
	for _, secret := range []string{strings.TrimSpace(string(token)), "SOURCE of", "buildid/"} {
		if bytes.Contains(packets, []byte(secret)) || len(packets) < 1<<20 {
			t.Errorf("%d bytes were captured, want more than 1 MiB without %q", len(packets), secret)
		}
	}

	hosts.cut(server)
	on(desk, "symkeep debug core"+gdb, append(sources, "using only cached files")...)
}

// capture records the packets of a host until the result is called.
func (w *network) capture(host int) (stop func() []byte) {
	socket := w.packetSocket(host)
	var packets bytes.Buffer
	var reading sync.WaitGroup
	reading.Go(func() {
		for packet := make([]byte, 1<<17); ; {
			n, err := socket.Read(packet)
			if packets.Write(packet[:n]); err != nil {
				return
			}
		}
	})
	return func() []byte {
		socket.Close()
		reading.Wait()
		return packets.Bytes()
	}
}

// packetSocket opens a socket that receives all packets on a host's network interface.
func (w *network) packetSocket(host int) *os.File {
	must := func(err error) {
		if err != nil {
			w.t.Fatal(err)
		}
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread() // if the thread ended, the nodes that it has started would be killed
	own, err := os.Open("/proc/thread-self/ns/net")
	must(err)
	defer own.Close()
	other, err := os.Open("/run/netns/" + w.ns(host))
	must(err)
	defer other.Close()
	must(unix.Setns(int(other.Fd()), unix.CLONE_NEWNET))
	defer unix.Setns(int(own.Fd()), unix.CLONE_NEWNET)
	eth0, err := net.InterfaceByName("eth0")
	must(err)
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	must(err)
	must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 64<<20))
	must(unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: unix.ETH_P_ALL << 8, Ifindex: eth0.Index}))
	return os.NewFile(uintptr(fd), "packets")
}

func TestDebug(t *testing.T) {
	t.Parallel()
	site, w := newClosedSite(t), newDebugWorkstation(t)
	admin := "export SYMKEEP_SERVER=" + site.url() + " SYMKEEP_TOKEN=" + site.admin + "\n"
	w.sh(t, admin+foreignCoreScript+"rm -r src")
	// as returns the start of a script for a new user with a reader token.
	as := func(t *testing.T, name string) string {
		token := strings.TrimSpace(site.as(site.admin, 0, "token", "create", "--role", "reader", name).stdout)
		return fmt.Sprintf(`exec 2>&1; export SYMKEEP_SERVER=%s SYMKEEP_TOKEN=%s XDG_CACHE_HOME="$PWD/%s's cache" SYMKEEP_CONFIG_DIR=$PWD/%[3]s`+"\n", site.url(), token, name)
	}
	const showMain = " -batch -ex 'frame function main'"

	t.Run("command", func(t *testing.T) {
		out := w.sh(t, as(t, "ann")+`export DEBUGINFOD_URLS="`+site.url()+`/t/`+site.debugger+` http://127.0.0.1:1"
symkeep debug -- gdb -nx -batch -ex 'list main' prod/app
symkeep debug -- sh -c 'env; cat "$SRCSRV_INI_FILE"; exit 7' || echo "status $?"
symkeep debug -- sh -c 'kill -TERM $PPID; exec sleep 600' || echo "status $?"`, "SOURCE of the program", "RETRY_LIMIT=0", " http://127.0.0.1:1\n", "status 7", "status 143")
		if strings.Contains(out, "SYMKEEP_TOKEN") || strings.Contains(out, site.debugger) || strings.Count(out, "SYMKEEP_SOURCES=") != 1 {
			t.Errorf("want no token, and SYMKEEP_SOURCES only in srcsrv.ini:\n%s", out)
		}
	})
	t.Run("missing files and cached misses", func(t *testing.T) {
		w.sh(t, as(t, "bob")+`echo 'int main(void) { return 0; }' >late.c; gcc -g -Wl,--build-id -o late.debug "$PWD/late.c"; strip -o late late.debug; rm late.c
symkeep debug -- gdb -nx -batch late
(`+admin+`symkeep push --product late --version 1 late.debug)
symkeep debug -- gdb -nx -batch -ex 'list main' late`, "late lacks files: no symbols uploaded", "late lacks the source code of "+w.dir+"/late.c")
	})
	t.Run("revoked login", func(t *testing.T) {
		w.sh(t, as(t, "cem")+"symkeep debug core -- -batch\n("+admin+"symkeep token revoke cem)\nsymkeep debug core --"+showMain, "app.c:4", "the token was revoked", "symkeep login")
	})
	t.Run("two debuggers and a full cache", func(t *testing.T) {
		// The first gdb waits until the second has exited, which tries to empty the cache.
		w.sh(t, as(t, "dana")+`export SYMKEEP_DEBUG_CACHE_BYTES=1; mkfifo started finished
symkeep debug core --with lldb -- -b >/dev/null; test -z "$(find "$XDG_CACHE_HOME" -name '*.debug')"
symkeep debug core -- -batch -ex 'shell echo >started; cat finished' -ex 'frame function shop_total' &
cat started; symkeep debug core --`+showMain+`; echo >finished; wait $!
test -z "$(find "$XDG_CACHE_HOME/symkeep" -name '*.debug')"`, "SOURCE of the program", "SOURCE of the library")
	})
	t.Run("full disk", func(t *testing.T) {
		needRoot(t)
		w.sh(t, as(t, "eli")+`mkdir "$XDG_CACHE_HOME"; unshare -m sh -ec 'mount -t tmpfs -o size=8m none "$XDG_CACHE_HOME"; old=$XDG_CACHE_HOME/symkeep/debug/old.pdb/1
mkdir -p "$old"; head -c 7M /dev/zero >"$old/old.pdb"; symkeep debug core -- -batch -ex bt
rm -r "$XDG_CACHE_HOME"/*; head -c 7M /dev/zero >"$XDG_CACHE_HOME/other"; symkeep debug core || echo "status $?"'`, "app.c:4", "don't fit into", "status 1")
	})
	t.Run("spaces and quotes", func(t *testing.T) {
		for i, name := range []string{`it's a core`, "a \"core\" `touch hit` $(touch hit)"} {
			if err := os.Link(filepath.Join(w.dir, "core"), filepath.Join(w.dir, name)); err != nil {
				t.Fatal(err)
			}
			user, quoted := as(t, fmt.Sprint("fay", i)), "'"+strings.ReplaceAll(name, "'", `'\''`)+"'"
			w.sh(t, user+"symkeep debug "+quoted+" --"+showMain, "SOURCE of the program")
			w.sh(t, user+"symkeep debug "+quoted+` --with lldb -- -b -o 'frame select 4'; test ! -e hit; test -z "$(find "$XDG_CACHE_HOME" -path '*/inputs/*')"`,
				"SOURCE of the program")
		}
	})
	t.Run("Ctrl-C in gdb", func(t *testing.T) {
		s := w.startSession(t, as(t, "gus")+`exec script -qec "exec symkeep debug -- gdb -q -nx -iex 'set style enabled off' -iex 'set height 0' prod/app" /dev/null`)
		s.await(`\(gdb\) `)
		s.send("\x03")
		s.await("Quit")
		s.send("run now\n")
		s.await("waiting")
		s.send("\x03")
		s.await("received signal SIGINT")
		s.send("shell sleep 1\nlist main\n") // other commands end within a second of Ctrl-C
		s.await("SOURCE of the program")
		s.send("kill\ny\nquit 3\n")
		s.wantExit(3)
	})
	t.Run("saved address", func(t *testing.T) {
		user := as(t, "hal")
		serve := func() (*debugSession, string) {
			s := w.startSession(t, user+"exec symkeep debug")
			return s, s.await(`set debuginfod urls (\S+)\n[^$]*Ctrl-C`)
		}
		stop := func(s *debugSession) {
			s.cmd.Process.Signal(os.Interrupt)
			s.wantExit(0)
		}
		s, first := serve()
		w.sh(t, user+"! symkeep debug; DEBUGINFOD_URLS="+first+" gdb -nx -batch -iex 'set debuginfod enabled on' -ex 'list main' prod/app", "already running", "SOURCE of")
		stop(s)
		s, second := serve()
		stop(s)
		stranger, err := net.Listen("tcp", strings.Split(first, "/")[2])
		if err != nil {
			t.Fatal(err)
		}
		w.sh(t, user+"! symkeep debug", "is taken")
		stranger.Close()
		s, third := serve()
		stop(s)
		if second != first || filepath.Base(third) == filepath.Base(first) {
			t.Errorf("the addresses were %s, %s and %s, want another secret only in the last", first, second, third)
		}
	})
}

// A debugSession is a running program whose output a test follows.
type debugSession struct {
	t     *testing.T
	cmd   *exec.Cmd
	keys  io.Writer
	shown *bufio.Reader
}

// startSession runs a script that ends with exec.
func (w workstation) startSession(t *testing.T, script string) *debugSession {
	s := &debugSession{t: t, cmd: exec.Command("env", w.args(script)...)}
	s.keys, _ = s.cmd.StdinPipe()
	out, _ := s.cmd.StdoutPipe()
	s.shown = bufio.NewReader(out)
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	hang := time.AfterFunc(hangLimit, func() { s.cmd.Process.Kill() })
	s.t.Cleanup(func() {
		hang.Stop()
		s.cmd.Process.Kill()
	})
	return s
}

func (s *debugSession) send(keys string) { io.WriteString(s.keys, keys) }

// await reads until the new output matches a pattern, and returns its last group.
func (s *debugSession) await(pattern string) string {
	s.t.Helper()
	wanted := regexp.MustCompile(pattern)
	var text []byte
	for {
		if m := wanted.FindSubmatch(text); m != nil {
			return string(m[len(m)-1])
		}
		b, err := s.shown.ReadByte()
		if err != nil {
			s.t.Fatalf("want %q in:\n%s", pattern, text)
		}
		text = append(text, b)
	}
}

func (s *debugSession) wantExit(status int) {
	s.t.Helper()
	rest, _ := io.ReadAll(s.shown)
	if s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != status {
		s.t.Errorf("%v, want status %d after:\n%s", s.cmd.ProcessState, status, rest)
	}
}
