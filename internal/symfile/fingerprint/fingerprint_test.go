//go:build linux && amd64

package fingerprint_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/tooltest"
)

// The tests patch these texts. The first is an immediate operand in the code, and the second is data.
const program = `
const char *text = "DATAdata";
__attribute__((noinline)) int run(int x) { return x ^ 0x45444f43; }
int main(int argc, char **argv) { return run(argc) + text[argc]; }
`

// A workshop is a directory in which real tools make copies of a binary, which is named "original".
type workshop struct {
	*testing.T
	dir string
}

func newWorkshop(t *testing.T, tools ...string) workshop {
	t.Parallel()
	for _, tool := range tools {
		tooltest.Need(t, tool)
	}
	w := workshop{t, t.TempDir()}
	w.write("a.c", []byte(program))
	return w
}

func (w workshop) run(script string) {
	w.Helper()
	cmd := exec.CommandContext(w.Context(), "sh", "-ec", script)
	cmd.Dir = w.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		w.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (w workshop) read(name string) []byte {
	w.Helper()
	data, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.Fatal(err)
	}
	return data
}

func (w workshop) write(name string, data []byte) {
	w.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), data, 0o600); err != nil {
		w.Fatal(err)
	}
}

func of(data []byte) fingerprint.Fingerprint {
	f, _ := fingerprint.Read(bytes.NewReader(data), int64(len(data)))
	return f
}

func (w workshop) wantResult(what string, data []byte, want fingerprint.Result) {
	w.Helper()
	original := w.read("original")
	if bytes.Equal(original, data) {
		w.Errorf("%s: the file has not changed", what)
	}
	names := []string{"same", "unknown", "different"}
	if got := fingerprint.Compare(of(original), of(data)); got != want {
		w.Errorf("%s: the code is %s, want %s", what, names[got], names[want])
	}
}

// wantSame checks the file "copy" that each script makes, and that patching it is noticed.
func (w workshop) wantSame(scripts ...string) {
	w.Helper()
	for _, script := range scripts {
		w.run("rm -f copy; " + script)
		w.wantResult(script, w.read("copy"), fingerprint.Same)
		for _, text := range []string{"CODE", "DATAdata"} {
			w.wantResult(script+", with patched "+text, patch(w.read("copy"), text), fingerprint.Different)
		}
		w.wantResult(script+", with appended data", append(w.read("copy"), "payload"...), fingerprint.Unknown)
		w.wantResult(script+", truncated", w.read("copy")[:600], fingerprint.Unknown)
	}
}

func patch(data []byte, text string) []byte {
	return bytes.Replace(data, []byte(text), bytes.Repeat([]byte{0x90}, len(text)), 1)
}

// moduleSignature has the trailer that Linux's sign-file appends.
var moduleSignature = []byte("PKCS7" + "\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00\x05" + "~Module signature appended~\n")

func TestELF(t *testing.T) {
	for _, flags := range []string{"", "-shared -fPIC", "-fuse-ld=gold -no-pie", "-fuse-ld=lld-19"} {
		t.Run(flags, func(t *testing.T) {
			w := newWorkshop(t, "clang-19", "strip", "objcopy", "llvm-strip-19", "eu-strip")
			w.run("clang-19 -g -O1 -Wl,--build-id a.c -o original " + flags)
			w.wantSame("strip original -o copy", "strip -g original -o copy", "llvm-strip-19 original -o copy", "eu-strip original -o copy",
				"objcopy --compress-debug-sections --add-gnu-debuglink=a.c --add-section .signature=a.c original copy")
			w.wantResult("signed", append(w.read("original"), moduleSignature...), fingerprint.Same)

			w.run("llvm-strip-19 --strip-sections original -o bare; objcopy --only-keep-debug original debug")
			w.wantResult("without a section table", w.read("bare"), fingerprint.Same)
			w.wantResult("patched, without a section table", patch(w.read("bare"), "CODE"), fingerprint.Unknown)
			w.wantResult("debug file", w.read("debug"), fingerprint.Unknown)

			moved := w.read("original")
			moved[24]++
			w.wantResult("another entry point", moved, fingerprint.Different)
		})
	}
}

// TestRedirectedSegment leaves all sections intact, but makes the loader map a patched copy of the file.
func TestRedirectedSegment(t *testing.T) {
	w := newWorkshop(t, "gcc")
	w.run("gcc -O1 a.c -o original")
	data := w.read("original")
	data = append(data, make([]byte, -len(data)&0xfff)...)
	shift := uint64(len(data))
	data = append(data, patch(w.read("original"), "CODE")...)
	for i := range int(binary.LittleEndian.Uint16(data[56:])) {
		offset := data[64+56*i+8:]
		binary.LittleEndian.PutUint64(offset, binary.LittleEndian.Uint64(offset)+shift)
	}
	w.wantResult("redirected", data, fingerprint.Different)
}

func TestKernelModule(t *testing.T) {
	w := newWorkshop(t, "gcc", "strip")
	w.run("gcc -g -O1 -c a.c -o original; strip -g original -o stripped")
	w.wantResult("signed", append(w.read("original"), moduleSignature...), fingerprint.Same)
	w.wantResult("stripped", w.read("stripped"), fingerprint.Unknown)
	w.wantResult("patched", patch(w.read("stripped"), "CODE"), fingerprint.Different)
}

func TestPE(t *testing.T) {
	if !fulltest.Enabled {
		t.Skip("needs the slow tag, because `make needs` installs neither MinGW nor osslsigncode")
	}
	const sign = "osslsigncode sign -certs cert -key key -out copy -in "
	for name, build := range map[string]string{
		"MinGW":    "x86_64-w64-mingw32-gcc -g -O1 -Wl,--build-id a.c -o a.exe",
		"lld-link": "clang-19 --target=i686-pc-windows-msvc -O1 -c a.c -o a.obj; lld-link-19 /debug /debug:symtab /entry:main /subsystem:console /nodefaultlib a.obj",
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkshop(t, "x86_64-w64-mingw32-gcc", "clang-19", "lld-link-19", "llvm-strip-19", "osslsigncode", "openssl")
			w.run(build + "; mv a.exe original; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout key -out cert")
			w.wantSame(sign+"original", "x86_64-w64-mingw32-strip original -o copy", "llvm-strip-19 original -o stripped; "+sign+"stripped")
		})
	}
}

func TestMachO(t *testing.T) {
	const link = "ld64.lld-19 -platform_version macos 13.0 13.0 "
	for _, flags := range []string{"-fixup_chains", "-no_fixup_chains -dylib -install_name a.dylib"} {
		t.Run(flags, func(t *testing.T) {
			w := newWorkshop(t, "clang-19", "ld64.lld-19", "llvm-strip-19", "llvm-lipo-19", "dsymutil-19")
			w.run(`for arch in x86_64 arm64; do
				clang-19 --target=$arch-apple-macos13 -g -O1 -c a.c -o $arch.o
				` + link + flags + ` -arch $arch $arch.o -o $arch
			done; cp x86_64 original`)
			const universal = "llvm-lipo-19 -create x86_64 arm64 -output "
			w.wantSame("llvm-strip-19 original -o copy", "llvm-strip-19 -x original -o copy")
			w.run("dsymutil-19 --flat x86_64 -o debug")
			w.wantResult("dSYM", w.read("debug"), fingerprint.Unknown)
			w.wantResult("another architecture", w.read("arm64"), fingerprint.Unknown)

			w.run("cp arm64 original; llvm-strip-19 arm64 -o signed") // both tools sign arm64 files, with different results
			w.wantResult("signed again", w.read("signed"), fingerprint.Same)

			w.run(universal + "original; llvm-strip-19 original -o stripped")
			w.wantResult("one part of a universal file", w.read("x86_64"), fingerprint.Same)
			w.wantResult("stripped universal file", w.read("stripped"), fingerprint.Same)
			w.wantResult("one patched part", patch(w.read("stripped"), "CODE"), fingerprint.Different)
		})
	}
}

func TestOtherVersionIsUnknown(t *testing.T) {
	for _, f := range []fingerprint.Fingerprint{"", "1", "1/a.b", "2/.code.extra.strict", "1/..."} {
		if got := fingerprint.Compare(f, f); got != fingerprint.Unknown {
			t.Errorf("Compare(%q) with itself = %d, want Unknown", f, got)
		}
	}
}
