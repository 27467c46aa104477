package fetch

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/ops"
)

// tagFiles makes the server send entity tags as a node does.
func (w *world) tagFiles() {
	w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
		to.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(w.files[r.URL.Path[1:]])))
		return false
	}
}

func TestStrippedPDBIsReplaced(t *testing.T) {
	simulate(t, func(w *world) {
		m, online := newWindowsModule("app", 1), w.servers
		dump := w.dump("crash.dmp", m)
		w.tagFiles()
		w.serve(m)
		w.files[m.pdbKey] = symfiletest.PDB{GUID: symid.GUID{1, 1}, Age: 2, Flags: 2}.Bytes()
		w.run(dump, ops.ExitOK, "downloaded 2 files")
		w.run(dump, ops.ExitOK, "downloaded 0 files")
		w.servers = []string{"http://127.0.0.1:81"}
		w.run(dump, ops.ExitOK, "downloaded 0 files")

		w.servers = online
		w.serve(m)
		w.run(dump, ops.ExitOK, "downloaded 1 file")
		w.wantStored(map[string][]byte{m.imageKey: m.image, m.pdbKey: m.pdb, "by-name/*/app.dll": m.image, "by-name/*/app.pdb": m.pdb})
	})
}

func TestStrippedELFIsReplaced(t *testing.T) {
	simulate(t, func(w *world) {
		image, id := fixture(w.t, "elf/tiny.stripped")
		debug, _ := fixture(w.t, "elf/tiny.debug")
		w.tagFiles()
		for _, served := range [][]byte{image, debug} {
			w.files["buildid/"+id+"/debuginfo"] = served
			w.run(w.write("tiny.so", image), ops.ExitOK, "downloaded 1 file")
			w.wantStored(map[string][]byte{byID(id, ".debug"): served})
		}
	})
}
