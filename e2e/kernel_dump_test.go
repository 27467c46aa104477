//go:build linux && amd64 && slow

package e2e

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/symfiletest"
)

// driverScript builds a driver, and a stand-in for the kernel, in the folder $1 for the processor $2. Each has one call.
const driverScript = `set -e; cd "$1"
printf '%s\n' 'volatile int sink;' '__attribute__((noinline)) int copy(int *p) { return *p; }' 'void dispatch(int *p) { sink = copy(p); }' >till.c
echo 'int KiStartSystemThread(int (*run)(void)) { return run() + 1; }' >nt.c
"$3" --target="$2-pc-windows-msvc" -g -gcodeview -O1 -c till.c nt.c
"$4" /debug /nodefaultlib /driver /subsystem:native /Brepro /entry:dispatch till.o /out:till.sys
"$4" /debug /nodefaultlib /driver /subsystem:native /Brepro /entry:KiStartSystemThread nt.o /out:ntoskrnl.exe /pdb:ntkrnlmp.pdb`

// loadDriver returns an image for a dump, and the return address of its call.
func loadDriver(t *testing.T, file string, base uint64) (_ symfiletest.Driver, afterCall uint64) {
	t.Helper()
	b, _ := os.ReadFile(file)
	f, err := pe.Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	f.Calls().Find(slices.Values([]uint64{}), func(s calls.Site) {
		if !s.Jump && s.Kind != calls.Entry && afterCall == 0 {
			afterCall = base + s.End
		}
	})
	return symfiletest.Driver{Name: `\SystemRoot\System32\` + filepath.Base(file), Base: base, Code: f.CodeID()}, afterCall
}

// TestKernelDump reads made-up blue screens of a real driver. The dumps have no ids of PDBs, and only an upstream has the kernel.
func TestKernelDump(t *testing.T) {
	t.Parallel()
	for _, cpu := range []string{"x86_64", "aarch64"} {
		t.Run(cpu, func(t *testing.T) {
			dir, server := diskDir(t), newCluster(t, 1, nil).nodes[0].url()
			runTool(t, "bash", "-c", driverScript, "bash", dir, cpu, need(t, "clang-19", "clang"), need(t, "lld-link-19", "lld-link"))
			origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				http.ServeFile(w, r, filepath.Join(dir, path.Base(r.URL.Path)))
			}))
			defer origin.Close()
			mustRun(t, 0, "", "upstream", "add", "windows", origin.URL, "--protocol", "symsrv", "--only", "nt*", "--server", server)

			kernel, inKernel := loadDriver(t, dir+"/ntoskrnl.exe", 0xfffff804_7ba00000)
			driver, inDriver := loadDriver(t, dir+"/till.sys", 0xfffff804_12340000)
			d := symfiletest.KernelDump{Code: 0xd1, Params: [4]uint64{0, 2, 0, driver.Base + 0x1000}, PC: driver.Base + 0x1000, SP: 0xffff8504_00001008,
				Drivers: []symfiletest.Driver{kernel, driver}, Stack: []uint64{0: inDriver, 6: inKernel, 15: 0}}
			if d.ARM64 = cpu == "aarch64"; d.ARM64 {
				const signature = 0x5a35 << 48
				d.SP, d.LR, d.Stack = d.SP+8, inDriver, []uint64{0: inKernel ^ signature, 1: inKernel ^ signature, 15: 0}
			}
			dump := dir + "/blue.dmp"
			os.WriteFile(dump, d.Bytes(), 0o644)
			mustRun(t, 1, "", "find", "--server", server, dump)
			mustPush(t, server, "till", dir+"/till.sys", dir+"/till.pdb")

			var s api.Stacks
			r := runJSON(t, 0, &s, "symbolicate", "--server", server, dump)
			reason, frames := crashingFrames(t, r.stdout, r.stderr)
			want := []string{"copy till.c:2 context", "dispatch till.c:3 cfi", "KiStartSystemThread nt.c:1 cfi", endOfStack}
			if !strings.HasPrefix(reason, "bug check 0xd1") || !slices.Equal(frames, want) || !s.Certain || s.Info.Cause.Kind != api.CauseNullPointer {
				t.Errorf("want a null pointer with the certain frames %q:\n%s", want, r.stdout)
			}
			mustRun(t, 0, "", "fetch", "--server", server, dump, "-o", dir+"/symbols")
			if pdbs, _ := filepath.Glob(dir + "/symbols/*.pdb/*/*.pdb"); len(pdbs) != 2 {
				t.Errorf("fetch has stored %q, want both PDBs", pdbs)
			}
			mustRun(t, 0, "", "find", "--server", server, dump)

			d.Drivers, d.Unloaded = d.Drivers[:1], []symfiletest.Driver{{Name: "old.sys", Base: driver.Base, Code: driver.Code}}
			os.WriteFile(dump, d.Bytes(), 0o644)
			if out := symkeep(t, "symbolicate", "--server", server, dump).stdout; !strings.Contains(out, "old.sys+0x1000 [guess: the module was already unloaded]") {
				t.Errorf("want a marked frame in the unloaded driver:\n%s", out)
			}
		})
	}
}
