package fetch

import (
	"archive/zip"
	"bytes"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/ops"
)

func archive(files map[string][]byte) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, content := range files {
		member, _ := z.Create(name)
		member.Write(content)
	}
	z.Close()
	return b.Bytes()
}

func TestKindsOfInputs(t *testing.T) {
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "elf/tiny.stripped")
		debug, _ := fixture(w.t, "elf/tiny.debug")
		m := newWindowsModule("app", 1)
		w.serve(m)
		w.files["buildid/"+id+"/executable"], w.files["buildid/"+id+"/debuginfo"] = image, debug
		core := symfiletest.Core(symfiletest.Mapping{Addr: 0x10000, Data: image, Path: "/gone/tiny.so"})
		var packed bytes.Buffer
		z := lz4.NewWriter(&packed)
		z.Write(core)
		z.Close()
		for want, args := range map[string][]string{
			byID(id, ".debug"): {
				id, "buildid/" + id + "/debuginfo", "Build ID: " + id, w.write("ids", []byte(id+" /gone/tiny.so\r\n"+strings.Repeat("1", 40)+" [vdso]\n")),
				w.write("core.lz4", packed.Bytes()), w.write("cores.zip", archive(map[string][]byte{"a/core.gz": zipped(core)})),
				w.write("asan.txt", []byte("    #0 0x7f00001100  (/gone/tiny.so+0x1100) (BuildId: "+id+")\n")),
			},
			m.pdbKey: {
				m.pdbKey, m.imageKey, "http://127.0.0.1/symbols/" + m.pdbKey, w.write("app.pdb", m.pdb), w.write("app.dll.gz", zipped(m.image)),
				filepath.Dir(w.write("logs/windbg.log", []byte("SYMSRV:  HTTPGET: /"+m.pdbKey+"\n"))),
			},
		} {
			for _, arg := range args {
				os.RemoveAll(w.dir)
				if w.run(arg, ops.ExitOK, "1 of 1 module complete"); w.stored()[want] == nil {
					w.t.Errorf("fetch %s requested %q, want it to store %s", arg, w.asked, want)
				}
			}
		}
		w.run(w.write("trace.txt", []byte("app.dll+0x10\n")), ops.ExitFailure, "--product and --version")
		w.write("logs/core", core)
		cut := w.write("logs/core.2.lz4", packed.Bytes()[:packed.Len()/2])
		w.run(filepath.Dir(cut), ops.ExitFailure, "not read: "+cut, "skipped the logs", "1 of 1 module complete")
	})
}

func TestOddNamesAreNotPrinted(t *testing.T) {
	simulate(t, func(w *world) {
		m := newWindowsModule("app", 1)
		w.serve(m)
		plain := w.dump("`a`.dmp", m)
		dump, _ := os.ReadFile(plain)
		for _, arg := range []string{plain, w.write("a.zip", archive(map[string][]byte{"d/\"a;.dmp": dump}))} {
			os.RemoveAll(w.dir)
			if w.run(arg, ops.ExitOK, "Command for lldb", "_a_.dmp"); !bytes.Equal(w.stored()["inputs/*/_a_.dmp"], dump) {
				w.t.Errorf("fetch %s stored no copy of the dump", arg)
			}
		}
	})
}

func TestSources(t *testing.T) {
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "elf/tiny.stripped")
		w.files["buildid/"+id+"/debuginfo"], _ = fixture(w.t, "elf/tiny.debug")
		program := w.write("tiny.so", image)
		w.sources = true
		for _, tt := range []struct {
			status, code int
			kind, says   string
		}{
			{http.StatusNotFound, ops.ExitFailure, "", "no source files were downloaded"},
			{http.StatusUnauthorized, ops.ExitFailure, "", "a token with access to source files is required"},
			{http.StatusOK, ops.ExitUnavailable, "text/html", "a proxy"},
			{http.StatusOK, ops.ExitOK, "application/octet-stream", "sources: 1 of"},
		} {
			w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
				if !strings.HasSuffix(r.URL.Path, "/source/src/tiny.c") {
					return false
				}
				to.Header().Set("Content-Type", tt.kind)
				to.WriteHeader(tt.status)
				io.WriteString(to, "text")
				return true
			}
			w.run(program, tt.code, tt.says)
		}
		if got := w.stored()["by-name/*/.source/src/tiny.c"]; string(got) != "text" {
			w.t.Errorf("the source file = %q, want its text", got)
		}

		other, otherID := fixture(w.t, "elf/split5.so") // from the same path, and without sources on the server
		w.write("other.so", other)
		answer := w.before
		w.before = func(to http.ResponseWriter, r *http.Request, n int) bool {
			return !strings.Contains(r.URL.Path, otherID) && answer(to, r, n)
		}
		w.run(w.home, ops.ExitFailure, "different versions of /src/tiny.c", "none for other.so")
	})
}

// FuzzKeys checks that no text leads to a path outside the folder.
func FuzzKeys(f *testing.F) {
	for _, text := range []string{"0123456789abcdef /a\n", "a.dwp/..x/a.dwp", "buildid/abcdef/source/../../C:/a", "../../a", `/C:/..\a`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		keys := []symid.Key{symid.SourceKey("abc", text), symid.StoreKey("a.dwp", text)}
		for _, q := range append(listedIDs(strings.NewReader(text)), pastedQueries(text)...) {
			keys = append(keys, queryModule(q).keys()...)
		}
		for _, k := range keys {
			if at, ok := place(k); ok && (!filepath.IsLocal(at) || path.Clean(at) != at) {
				t.Errorf("place(%v) = %q, want a path inside the folder", k, at)
			}
		}
	})
}
