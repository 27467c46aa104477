//go:build slow

package addrmaptest_test

import (
	"flag"
	"path/filepath"
	"testing"

	"symkeep/internal/crash/addrmap/build"
)

var files = flag.String("files", "", "a pattern of more files to compare with llvm-symbolizer")

const (
	dropUnused = "-Wl,--gc-sections"
	dwz        = "; cp app before; cp app other; dwz -m common app other "
)

func TestCompilers(t *testing.T) {
	for _, p := range []program{
		{"gcc DWARF 2", "gcc", twice("gcc -gdwarf-2 -O2", "sample.c", "sample.s")},
		{"gcc DWARF 3 with 64 bits", "gcc", twice("gcc -gdwarf-3 -gdwarf64 -O2", "sample.c", "")},
		{"g++ with zlib, and dwz", "g++ dwz", twice("g++ -g -O2", "sample.cc", "") + dwz + "; objcopy --compress-debug-sections=zlib app"},
		{"gcc DWARF 4 with the dwz of DWARF 5", "gcc dwz", twice("gcc -gdwarf-4 -O2", "sample.c", "") + dwz + "--dwarf-5"},
		{"g++ with LTO", "g++", twice("g++ -g -O2 -flto -ffunction-sections", "sample.cc", dropUnused)},
		{"gcc DWARF 4 with dwp", "gcc dwp", twice("gcc -gdwarf-4 -gsplit-dwarf -O2", "sample.c", "") + "; dwp -e app; rm *.dwo"},
		{"clang with zstd", "clang-19 ld.lld-19", twice("clang-19 -g -gz=zstd -O2 -ffunction-sections", "sample.c", "-fuse-ld=lld "+dropUnused)},
		{"clang++ with LTO", "clang++-19 ld.lld-19", twice("clang++-19 -g -gdwarf64 -O2 -flto", "sample.cc", "-fuse-ld=lld")},
		{"clang++ with dwp", "clang++-19 llvm-dwp-19", twice("clang++-19 -g -gsplit-dwarf -O2", "sample.cc", "") + "; llvm-dwp-19 -e app -o app.dwp; rm *.dwo"},
		{"clang with line tables only", "clang-19", twice("clang-19 -gline-tables-only -O2", "sample.c", "sample.s")},
		{"clang for big-endian MIPS", "clang-19 ld.lld-19", twice("clang-19 --target=mips-linux-gnu -g -O2", "sample.c", "-fuse-ld=lld -nostdlib -e main")},
		{"dSYM", "clang-19 ld64.lld-19 dsymutil-19", twice("clang-19 --target=arm64-apple-macos11 -fno-stack-protector -g -O2", "sample.c", "-fuse-ld=lld -nostdlib") +
			"; dsymutil-19 --flat app; mv app.dwarf app"},
		{"MinGW", "x86_64-w64-mingw32-gcc", twice("x86_64-w64-mingw32-gcc -g -O2", "sample.c", "") +
			"; x86_64-w64-mingw32-objcopy --strip-all --keep-section='.debug_*' app.exe bare; mv app.exe app"},
		{"Rust", "rustc", "rustc -g -O sample.rs -o app"},
		{"Go", "go", "go build -o app sample.go"},
	} {
		t.Run(p.name, func(t *testing.T) { p.check(t, 10000) })
	}
	paths, err := filepath.Glob(*files)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			checkFile(t, build.Input{File: open(t, path), Dwp: open(t, path+".dwp")}, path, 10000)
		})
	}
}
