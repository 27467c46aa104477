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
)

// buildImage installs a program in another release of Debian with Buildah. It leaves docker.tar, oci.tar and the directory root in dir.
const buildImage = `set -e; cd "$1"
b() { buildah --root "$PWD/store" --runroot "$PWD/run" --storage-driver vfs "$@"; }
mkdir -p deb/DEBIAN deb/usr/bin && strip -o deb/usr/bin/service service
printf 'Package: shop\nVersion: 1.0-1\nArchitecture: amd64\nMaintainer: Shop <build@shop.example>\nDescription: shop\n' >deb/DEBIAN/control
dpkg-deb -b deb shop.deb
c=$(b from scratch) && b copy "$c" "$2" / && b copy "$c" service /build/ && b commit --rm "$c" base
c=$(b from base) && b copy "$c" shop.deb /build/ && b run --isolation chroot "$c" sh -c 'dpkg -i /build/shop.deb && rm -r /build'
b commit "$c" shop && cp -a "$(b mount "$c")" root && b rm "$c"
b push shop docker-archive:docker.tar:shop:1 && b push shop oci-archive:oci.tar:shop`

func buildService(t *testing.T, dir string, flags ...string) string {
	t.Helper()
	service := filepath.Join(dir, "service")
	runTool(t, "gcc", append([]string{"-O2", "-g", "-w", "-Wl,--build-id", "testdata/service.c", "-o", service, "-lz", "-pthread"}, flags...)...)
	return service
}

// crashIn runs a command that leaves a core dump in dir, and returns the dump's path.
func crashIn(t *testing.T, dir string, args ...string) string {
	t.Helper()
	command(t, "sh", append([]string{"-c", `cd "$0" && ulimit -c unlimited && "$@"`, dir}, args...)...)
	found, _ := filepath.Glob(filepath.Join(dir, "core*"))
	if len(found) != 1 {
		t.Skip("this machine doesn't write core dumps to the working directory")
	}
	core := filepath.Join(t.TempDir(), "core")
	if err := os.Rename(found[0], core); err != nil {
		t.Fatal(err)
	}
	return core
}

var gdbFrame = regexp.MustCompile(`(?m)^#\d+ +(?:0x\S+ in )?(\w+) .* at \S*service\.c:`)

func serviceFrames(backtrace string) (names []string) {
	for _, m := range gdbFrame.FindAllStringSubmatch(backtrace, -1) {
		names = append(names, m[1])
	}
	return names
}

func TestCoresFromImage(t *testing.T) {
	t.Parallel()
	need(t, "buildah")
	dir, nothing := t.TempDir(), t.TempDir()
	service, root := buildService(t, dir), filepath.Join(dir, "root")
	runTool(t, "sh", "-c", buildImage, "sh", dir, needCached(t, "debian-trixie"))
	withImage, without := newCluster(t, 1, nil).nodes[0], newCluster(t, 1, nil).nodes[0]
	mustPush(t, withImage.url(), "shop", "--require", "lines", filepath.Join(dir, "docker.tar"), service)
	mustPrint(t, 0, "shop 1.0 is complete", "release", "check", "shop", "1.0", filepath.Join(dir, "oci.tar"), "--server", withImage.url())
	mustPush(t, without.url(), "stripped", "--allow", "GEN-NOLINES", filepath.Join(dir, "oci.tar"))
	mustPrint(t, 3, "Linux x64: service\n", "release", "check", "stripped", "1.0", "--server", without.url())

	for n := range 50 {
		core := crashIn(t, root, "chroot", ".", "/usr/bin/service", fmt.Sprint(n))
		backtrace := command(t, need(t, "gdb"), "-batch", "-nx", "-iex", "set sysroot "+root, "-ex", "bt", "-ex", "quit", service, core).stdout
		want := serviceFrames(backtrace[strings.LastIndex(backtrace, "#0 "):]) // gdb also prints the first frame when it opens the dump
		stacks := coreStacks(t, withImage, core, "--sysroot", nothing)
		var got []string
		for _, f := range stacks.Crashing.Frames {
			if f.Guess != "" {
				t.Errorf("core %d: the frame %+v is a guess", n, f)
			}
			if f.Module == "service" && f.File != "" {
				got = append(got, f.Function)
			}
		}
		if !slices.Equal(got, want) || len(want) == 0 || stacks.Signature.Frames[0] != want[0] {
			t.Errorf("core %d: frames %v with the signature %v, but gdb has %v", n, got, stacks.Signature.Frames, want)
		}
	}

	onlySymbols := newCluster(t, 1, nil).nodes[0]
	mustPush(t, onlySymbols.url(), "shop", service)
	core, image := crashIn(t, root, "chroot", ".", "/usr/bin/service", "0"), filepath.Join(dir, "oci.tar")
	if stacks := coreStacks(t, onlySymbols, core, "--sysroot", image); !stacks.Crashing.Certain {
		t.Errorf("with --sysroot %s, the stack is not certain: %+v", image, stacks.Crashing)
	}
	checkFetchedGDB(t, onlySymbols, core, "--sysroot", image)
}

// checkFetchedGDB expects that the gdb command from `fetch` shows the stack of the crash number 0.
func checkFetchedGDB(t *testing.T, n *node, core string, flags ...string) {
	t.Helper()
	printed := symkeep(t, append([]string{"fetch", core, "-o", t.TempDir(), "--server", n.url()}, flags...)...)
	line := regexp.MustCompile(`(?m)^ +gdb -ix .*`).FindString(printed.stdout)
	backtrace := command(t, "sh", "-c", line+" -batch -ex bt").stdout
	if got := serviceFrames(backtrace); !isSubsequence([]string{"by_id", "sort_orders", "handle", "nest", "main"}, got) {
		t.Errorf("%s printed:\n%s", line, backtrace)
	}
}

func TestFetchForProgramStartedByLoader(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	for _, kind := range []string{"-pie", "-no-pie"} {
		dir := t.TempDir()
		service := buildService(t, dir, kind)
		mustPush(t, n.url(), "shop", service)
		checkFetchedGDB(t, n, crashIn(t, dir, "/lib64/ld-linux-x86-64.so.2", service, "0"))
	}
}
