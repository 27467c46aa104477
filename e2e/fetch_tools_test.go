//go:build linux && slow

package e2e

import (
	"bufio"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/render/tools"
)

// otherMachineScript builds a program with its own libc, and leaves its core dump, minidump and profiles. The files to push are in
// pushed. The library has relative source paths, and the name of the program would run a command without quotes.
const otherMachineScript = `mkdir src prod pushed proc; app='prod/a $(touch hit)'\''p'
cat >src/lib.c <<'C'
#include <stdlib.h>
static void check_price(int price) { if (price < 0) abort(); /* of the library */ }
int shop_total(int price) { check_price(price); return price; }
C
cat >src/app.c <<'C'
#include <stdio.h>
#include <stdlib.h>
int shop_total(int);
static void spin_here(void) { for (volatile long i = 0; i < 100000000; i++); }
int main(int argc, char **argv) {
	if (argc > 1) system("cat /proc/$PPID/maps >proc/maps; cat /proc/$PPID/auxv >proc/auxv");
	if (argc > 2) return shop_total(-1); /* of the program */
	if (argc > 1) printf("heap profile: 1: 9 [1: 9] @ heapprofile\n1: 9 [1: 9] @ %p\nMAPPED_LIBRARIES:\n", (char *)spin_here + 8);
	else spin_here();
}
C
cp "$(gcc -print-file-name=libc.so.6)" prod
at=$(objdump -h prod/libc.so.6 | awk '$2 == ".note.gnu.build-id" {print $6}')
printf another | dd of=prod/libc.so.6 bs=1 seek=$((0x$at + 16)) conv=notrunc
gcc -gdwarf-4 -shared -fPIC -Wl,--build-id -ffile-prefix-map="$PWD"=. -o prod/libshop.so src/lib.c
gcc -gdwarf-4 -Wl,--build-id -o "$app" "$PWD/src/app.c" -Lprod -lshop -Wl,-rpath,"$PWD/prod"
for f in prod/lib*; do dump_syms "$f" >"pushed/${f#prod/}.sym"; done
for f in "$app" prod/libshop.so; do objcopy --only-keep-debug "$f" "pushed/${f#prod/}.debug"; strip "$f"; done
cp prod/* pushed
gdb -nx -batch -ex 'run crash now' -ex 'generate-core-file core' "$app"
core2md core proc crash.dmp
lz4 -q --rm core core.lz4
"$app" heap >heap.txt; grep -F "$app" proc/maps | sed "s|/.*|$PWD/prod/renamed|" >>heap.txt
pprof -proto -symbolize=none -buildid "$(readelf -n "$app" | awk '/Build ID/ {print $3}')" -output heap.pb.gz heap.txt
record() { perf record -q -N --no-bpf-event -e cpu-clock:u -F 500 "$@" "$app"; }
if record -o perf.data; then
	record --buildid-mmap -z -o packed.data; record --buildid-mmap -o - >piped.data; perf buildid-list -i perf.data >ids.txt
fi`

// thisMachineScript deletes the program and the sources, and puts other builds at the paths of the libraries.
const thisMachineScript = `rm -r prod/* pushed; echo 'another text' | tee src/app.c >src/lib.c
echo 'void never_ran(void) { __asm__(".fill 2000000, 1, 0x90"); }' | gcc -shared -fPIC -xc - -o prod/libc.so.6; cp prod/libc.so.6 prod/libshop.so`

// A workstation runs scripts in a folder, with the tools under the names that fetch prints, and without servers or settings.
type workstation struct{ dir string }

func newWorkstation(t *testing.T, programs map[string]string) workstation {
	w := workstation{diskDir(t)}
	os.Mkdir(filepath.Join(w.dir, "bin"), 0o777)
	for name, program := range programs {
		if err := os.Symlink(program, filepath.Join(w.dir, "bin", name)); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func (w workstation) args(script string) []string {
	return []string{"-C", w.dir, "PATH=" + w.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + w.dir, "XDG_CACHE_HOME=" + w.dir, "DEBUGINFOD_URLS=", "sh", "-ec", script}
}

func (w workstation) sh(t *testing.T, script string, want ...string) string {
	t.Helper()
	r := command(t, "env", w.args(script)...)
	if r.code != 0 || strings.Contains(r.stdout, "never_ran") || slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(r.stdout, s) }) {
		t.Fatalf("%s\nexit %d, want 0 and %q in:\n%s\n%s", script, r.code, want, r.stdout, tail([]byte(r.stderr), 2000))
	}
	return r.stdout
}

// TestFetchCommands runs the commands that fetch prints for the dumps and profiles of another machine.
func TestFetchCommands(t *testing.T) {
	t.Parallel()
	npm, _ := breakpad(t)
	w := newWorkstation(t, map[string]string{
		"symkeep": bin, "gdb": need(t, "gdb"), "lldb": need(t, "lldb-19", "lldb"), "perf": need(t, "perf"), "lz4": need(t, "lz4"),
		"llvm-symbolizer": need(t, "llvm-symbolizer-19", "llvm-symbolizer"), "pprof": needCached(t, "pprof", "pprof"),
		"core2md": needCached(t, "breakpad", "core2md"), "dump_syms": npm + "/dump_syms", "minidump_stackwalk": npm + "/minidump_stackwalk",
	})
	n := newCluster(t, 1, nil).nodes[0]
	w.sh(t, otherMachineScript)
	w.sh(t, `symkeep push --product shop --version 1 --sources --source-root .="$PWD" pushed --server `+n.url())
	w.sh(t, thisMachineScript)
	printed := func(t *testing.T, input, tool string) string {
		if _, err := os.Stat(filepath.Join(w.dir, "ids.txt")); err != nil && (tool == "perf" || tool == "samply") {
			t.Skip("the kernel does not let perf record")
		}
		title := "Command for " + tool // the status may be 1, because nobody has pushed the debug file of libc
		return settings(w.sh(t, `symkeep fetch `+input+` --sources -o "it's \$for `+input+`" --server `+n.url()+` || [ $? = 1 ]`, title), title, "")[1]
	}
	stack := []string{"abort", "check_price", "shop_total", "main"}
	withSources := append(slices.Clone(stack), "of the library", "of the program")
	for _, tt := range []struct {
		tool, input, more string
		want              []string
	}{
		{"gdb", "core.lz4", "-batch -ex bt -ex 'frame function check_price' -ex 'frame function main' -ex list", withSources},
		{"lldb", "core.lz4", "-b -o bt -o 'frame select 3' -o 'frame select 5'", withSources},
		{"lldb", "crash.dmp", "-b -o bt", stack},
		{"minidump_stackwalk", "crash.dmp", "", stack[:3]},
		{"pprof", "heap.pb.gz", "", []string{"spin_here"}},
		{"perf", "perf.data", "", []string{"spin_here"}},
		{"perf", "packed.data", "", []string{"spin_here"}},
		{"perf", "piped.data", "", []string{"spin_here"}},
		{"perf", "ids.txt", "", []string{"spin_here"}},
	} {
		t.Run(tt.tool+" "+tt.input, func(t *testing.T) { w.sh(t, printed(t, tt.input, tt.tool)+" "+tt.more, tt.want...) })
	}
	t.Run("samply", func(t *testing.T) {
		cache, _ := os.UserCacheDir()
		samply, err := exec.LookPath(filepath.Join(cache, "symkeep/samply/bin/samply"))
		if err != nil {
			t.Skip("no samply: scripts/need.sh samply installs it with micromamba")
		}
		os.Symlink(samply, filepath.Join(w.dir, "bin", "samply"))
		w.wantInSamply(t, printed(t, "perf.data", "samply"), "spin_here")
		for _, group := range (tools.Server{Addresses: []string{n.url()}}).Groups() { // as on the page Connect
			if i := slices.IndexFunc(group.Guides, func(g tools.Guide) bool { return g.ID == "samply" }); i >= 0 {
				w.wantInSamply(t, "samply import --save-only perf.data; "+group.Guides[i].Settings[0], "spin_here")
			}
		}
	})
	w.sh(t, "! test -e hit")
}

// wantInSamply runs a script that ends with samply load, and asks for the names of the samples as the Firefox Profiler does.
func (w workstation) wantInSamply(t *testing.T, script, function string) {
	t.Helper()
	cmd := exec.Command("env", w.args(script+" --no-open --port 24500+")...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop := func() { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	defer cmd.Wait()
	defer stop()
	defer time.AfterFunc(hangLimit, stop).Stop()
	var server string
	for lines := bufio.NewScanner(out); server == "" && lines.Scan(); {
		_, server, _ = strings.Cut(lines.Text(), "symbolServer=")
	}
	server, _ = url.QueryUnescape(server)
	var profile struct {
		Libs    []struct{ DebugName, BreakpadID string }
		Threads []struct{ FrameTable struct{ Address []int } }
	}
	curl := "curl -fsS --noproxy '*' --compressed " + server
	if err := json.Unmarshal([]byte(w.sh(t, curl+"/profile.json")), &profile); err != nil {
		t.Fatal(err)
	}
	var job struct {
		MemoryMap [][2]string `json:"memoryMap"`
		Stacks    [1][][2]int `json:"stacks"`
	}
	for i, lib := range profile.Libs {
		job.MemoryMap = append(job.MemoryMap, [2]string{lib.DebugName, lib.BreakpadID})
		for _, thread := range profile.Threads {
			for _, address := range thread.FrameTable.Address {
				job.Stacks[0] = append(job.Stacks[0], [2]int{i, max(0, address)})
			}
		}
	}
	request, _ := json.Marshal(job)
	w.sh(t, curl+"/symbolicate/v5 -d "+tools.Sh.Word(string(request)), function)
}
