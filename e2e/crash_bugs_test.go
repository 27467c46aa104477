//go:build linux && slow

package e2e

import (
	"path/filepath"
	"strings"
	"testing"
)

// bugsScript leaves dumps and a log of bugs in pay and ship, which end in the same functions.
const bugsScript = `set -e; cd "$1"; mkdir dumps
cat >shop.cc <<'END'
#include <execinfo.h>
#include <signal.h>
#include <unistd.h>
#include <functional>
#include <mutex>
#include <thread>
#define APART __attribute__((noinline))
volatile int sink; int *volatile nil; std::mutex lock;
APART void stop() { void *all[32]; backtrace_symbols_fd(all, backtrace(all, 32), 1); abort(); }
APART void flush() { stop(); }
APART void report() { flush(); }
void on_signal(int) { report(); }
APART void watchdog() { while (lock.native_handle()->__data.__lock != 2) usleep(1000); sleep(1); abort(); }
#define BUG(type) if (how == 's') *nil = 1; if (how == 'r') report(); if (how == 't') throw type(""); if (how == 'm') nil = new int[1L << 55]; lock.lock()
APART void pay(char how) { BUG(std::range_error); }
APART void ship(char how) { BUG(std::logic_error); }
int main(int, char **arg) {
  std::function<void()> routes[] = {[] { *nil = 1; }, [] { *nil = 2; }};
  if (*arg[1] == 'l') routes[*arg[2] == 's']();
  signal(SIGSEGV, on_signal);
  if (lock.lock(); *arg[1] == 'h') std::thread(watchdog).detach();
  try { (*arg[2] == 'p' ? pay : ship)(*arg[1]); } catch (...) { throw; }
}
END
g++ -std=c++17 -g -O1 -pthread -Wl,--build-id shop.cc -o shop
ulimit -c 0 -s 1024
for f in pay ship; do for how in signal report throw memory hang lambda; do
  [ $how = lambda ] && segv=stop || segv=nostop
  echo "handle SIGSEGV $segv"; echo "run $how $f"; echo "gcore dumps/$how-$f.core"
done; done >commands
gdb -nx -batch -iex 'set debuginfod enabled off' -iex 'set debug-file-directory .' -x commands shop
for f in pay ship ship; do ./shop signal $f || true; done >shop.log
printf 'function stop\nfunction flush\nfunction report\n' >symkeep-rules.txt; printf %s "$4" >shared.log; tar cf all.tar shared.log symkeep-rules.txt
SYMKEEP_CONFIG_DIR=$1 "$2" push --server "$3" --product shop --version 1 shop`

func TestGroupIsOneBug(t *testing.T) {
	t.Parallel()
	need(t, "g++")
	need(t, "gdb")
	dir, n := diskDir(t), newCluster(t, 1, nil).nodes[0]
	if r := command(t, "bash", "-c", bugsScript, "bash", dir, bin, n.url(), sharedLog); r.code != 0 {
		t.Fatalf("build: exit %d\n%s", r.code, r.stderr)
	}
	for _, tt := range []struct {
		args string
		code int
		want []string
	}{
		{"./dumps/signal*", 0, []string{"1 crash: pay < main", "1 crash: ship < main"}},
		{"./dumps/hang*", 0, []string{"1 crash: hang in pay < main", "1 crash: hang in ship < main"}},
		{"./dumps/throw*", 0, []string{"1 crash: std::range_error thrown again in main", "1 crash: std::logic_error thrown again in main"}},
		{"./dumps/memory*", 0, []string{"2 crashes: out of memory"}},
		{"./dumps/lambda*", 0, []string{"1 crash: main::lambda::", "1 crash: main::lambda#2::"}},
		{"./dumps/report*", 0, []string{"2 crashes: stop < flush < report\n", "may be several bugs, because its crashes differ by caller", "callers:  pay at shop.cc:15 (1)"}},
		{"./dumps/report* ./symkeep-rules.txt", 0, []string{"1 crash: pay < main", "2 crashes in 2 groups\n"}},
		{"./dumps/report* --rules ./symkeep-rules.txt", 0, []string{"1 crash: pay < main"}},
		{"./dumps/report* --rules ./shop.log", 2, []string{"shop.log: line 1: invalid rule"}},
		{"./all.tar", 1, []string{"3 crashes in 1 group", "rules files inside an archive are ignored"}},
		{"./shop.log --group --product shop --version 1", 0, []string{"group 1: 2 crashes: ship < main", "shop.log#3", "3 crashes in 2 groups"}},
	} {
		args := []string{"symbolicate", "--server", n.url()}
		for arg := range strings.FieldsSeq(tt.args) {
			if strings.HasPrefix(arg, "./") {
				arg = filepath.Join(dir, arg)
			}
			args = append(args, arg)
		}
		r := mustRun(t, tt.code, "", args...)
		for _, want := range tt.want {
			if !strings.Contains(r.stdout+r.stderr, want) {
				t.Errorf("symbolicate %s: no %q in:\n%s%s", tt.args, want, r.stdout, r.stderr)
			}
		}
	}
}
