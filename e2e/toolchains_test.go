//go:build linux && amd64 && slow && toolchains

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// `make test-toolchains` runs these tests with current toolchains from conda-forge first on the PATH.

// systemGDB supports debuginfod, unlike the gdb from conda-forge.
const systemGDB = "/usr/bin/gdb"

// TestToolchains pushes a whole build directory, deletes it together with the sources, and debugs a crash of the stripped binary.
func TestToolchains(t *testing.T) {
	const (
		gcc   = "export CC=gcc CXX=g++; "
		clang = "export CC=clang CXX=clang++; "
		cmake = `cmake -G Ninja -B build -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_INSTALL_RPATH='$ORIGIN'; ninja -C build package`
		meson = "meson setup build --buildtype debugoptimized; ninja -C build"
		cargo = "cargo build --offline --target-dir build"
		// The default backend of Zig 0.15 writes no build ID.
		zig = "mkdir build; zig build-exe -fllvm --build-id=sha1 -femit-bin=build/shop src/main.zig"

		packaged = "_CPack_Packages/*/*/*/bin/shop _CPack_Packages/*/*/*/lib*/libpricing.so"
	)
	for _, tt := range []struct{ project, variant, build, shipped string }{
		{"cmake", "gcc-ld", gcc + "LDFLAGS=-fuse-ld=bfd " + cmake, packaged},
		{"cmake", "clang-mold", clang + "LDFLAGS=-fuse-ld=mold " + cmake, packaged}, // mold 2.40 rejects the linker scripts of gcc 16
		{"cmake", "clang-lld", clang + "LDFLAGS=-fuse-ld=lld " + cmake, packaged},
		{"meson", "gcc-lld", gcc + "CC_LD=lld " + meson, "shop"},
		{"meson", "clang-ld", clang + "CC_LD=bfd " + meson, "shop"},
		{"meson", "clang-mold", clang + "CC_LD=mold " + meson, "shop"},
		{"cargo", "debug", cargo, "debug/shop"},
		{"cargo", "release", cargo + " --release", "release/shop"},
		{"zig", "llvm", zig, "shop"},
	} {
		t.Run(tt.project+"-"+tt.variant, func(t *testing.T) {
			t.Parallel()
			p := newShopProject(t, tt.project)
			p.sh(t, "cd project; "+tt.build)
			p.sh(t, "mkdir shipped; cd project/build; cp "+tt.shipped+" ../../shipped; strip ../../shipped/*")
			checkCleanReport(t, p.push(t, "--sources --require lines project/build"))
			p.sh(t, "symkeep release check shop 1 --server "+p.node.url()+" shipped")

			core := p.crash(t, "shipped/shop")
			p.checkGDB(t, fmt.Sprintf("DEBUGINFOD_URLS=%s %s -iex 'set debuginfod enabled on' shipped/shop '%s'", p.node.url(), systemGDB, core))
			p.sh(t, "rm -r shipped")
			p.checkStack(t, core)
			p.checkGDB(t, p.fetchForGDB(t, core))
		})
	}
}

func checkCleanReport(t *testing.T, report string) {
	t.Helper()
	missesSources := strings.Contains(report, "; omitted: ") || strings.Contains(report, "GEN-NOSOURCE")
	if missesSources || !strings.Contains(report, " 0 errors, 0 warnings") {
		t.Errorf("want no warnings and no missing sources in:\n%s", report)
	}
}

// The PDBs of Zig have no checksums of source files.
func TestToolchainsZigPDB(t *testing.T) {
	t.Parallel()
	p := newShopProject(t, "zig")
	p.sh(t, "cd project; mkdir build; zig build-exe -target x86_64-windows -femit-bin=build/shop.exe src/main.zig")
	report := p.push(t, "--source-index --require lines project/build")
	checkCleanReport(t, report)
	if !strings.Contains(report, "1 PDB indexed") {
		t.Errorf("want an indexed PDB in:\n%s", report)
	}
	p.sh(t, "mv project/build/shop.exe .; rm -r project; symkeep fetch --sources -o symbols shop.exe --server "+p.node.url())
	p.sh(t, "find symbols -name main.zig -exec cat {} +", p.want[0].text)
}

func TestToolchainsDWARF6(t *testing.T) {
	t.Parallel()
	p := newShopProject(t, "meson")
	p.sh(t, "clang -gdwarf-6 -Wl,--build-id -o shop project/src/*.c")
	mustPrint(t, 3, "symkeep does not support DWARF 6", "check", "--require", "lines", p.dir+"/shop")
}
