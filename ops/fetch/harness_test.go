package fetch

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
)

// A world has a server with files, a folder for inputs, and the options of the command. It runs in virtual time.
type world struct {
	options
	t       *testing.T
	home    string
	net     *memnet.Network
	servers []string

	// For findDSYM:
	policy    missPolicy
	token     string
	lockError error

	mu     sync.Mutex
	files  map[string][]byte // by lookup path
	asked  []string
	before func(w http.ResponseWriter, r *http.Request, earlier int) (answered bool) // earlier counts the requests for this path
}

func simulate(t *testing.T, test func(*world)) {
	memnet.Simulate(t, func(t *testing.T) {
		w := &world{t: t, home: t.TempDir(), net: new(memnet.Network), servers: []string{"http://127.0.0.1:80"}, files: map[string][]byte{}}
		w.dir, w.timeout = filepath.Join(t.TempDir(), "deep", "down", "symbols"), time.Hour
		w.listen("127.0.0.1:80", w)
		test(w)
	})
}

// listen runs a server until the test ends, and returns its URL.
func (w *world) listen(addr string, h http.Handler) string {
	ln, err := w.net.Listen("tcp", addr)
	if err != nil {
		w.t.Fatal(err)
	}
	s := &http.Server{Handler: h}
	var serving sync.WaitGroup
	serving.Go(func() { s.Serve(ln) })
	w.t.Cleanup(func() {
		s.Close()
		serving.Wait()
	})
	return "http://" + addr
}

func (w *world) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(r.URL.Path, "/")
	w.mu.Lock()
	content, before, earlier := w.files[path], w.before, 0
	for _, p := range w.asked {
		if p == path {
			earlier++
		}
	}
	w.asked = append(w.asked, path)
	w.mu.Unlock()
	switch {
	case path == "pingme.txt":
		io.WriteString(to, "symkeep test\n")
	case before != nil && before(to, r, earlier):
	case content == nil:
		to.WriteHeader(http.StatusNotFound)
	default:
		to.Header().Set("Content-Encoding", "gzip")
		to.Write(zipped(content))
	}
}

func zipped(content []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.HuffmanOnly)
	z.Write(content)
	z.Close()
	return b.Bytes()
}

// write makes an input, and returns its path.
func (w *world) write(name string, content []byte) string {
	w.t.Helper()
	path := filepath.Join(w.home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o666); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// run runs the command, checks its exit status and that it prints some texts, and returns all output.
func (w *world) run(arg string, code int, texts ...string) string {
	w.t.Helper()
	var out bytes.Buffer
	w.env = ops.Env{Stdout: &out, Stderr: &out}
	w.mu.Lock()
	w.asked = nil
	w.mu.Unlock()
	var clients []*api.Client
	for _, url := range w.servers {
		c, err := api.NewClient(url)
		if err != nil {
			w.t.Fatal(err)
		}
		defer c.Close()
		c.UseDialer(w.net.DialContext)
		clients = append(clients, c)
	}
	in, err := w.readInput(w.t.Context(), []string{arg})
	if err == nil {
		err = w.fetch(w.t.Context(), in, clients)
	}
	if err != nil {
		out.WriteString(errmsg.Line(err))
	}
	if got := ops.ExitCode(err); got != code || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(out.String(), s) }) {
		w.t.Errorf("fetch %s = exit %d, want %d and %q in:\n%s", arg, got, code, texts, &out)
	}
	return out.String()
}

// stored returns the files in and near the folder, by their paths relative to it. The hash of a dump is replaced by a star.
// It omits the scripts of commands.
func (w *world) stored() map[string][]byte {
	files := map[string][]byte{}
	filepath.WalkDir(filepath.Join(w.dir, "../../.."), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			rel, _ := filepath.Rel(w.dir, path)
			parts := strings.Split(filepath.ToSlash(rel), "/")
			if parts[0] == scriptDir {
				return nil
			}
			if parts[0] == byNameDir || parts[0] == inputDir {
				parts[1] = "*"
			}
			files[strings.Join(parts, "/")], _ = os.ReadFile(path)
		}
		return err
	})
	return files
}

func (w *world) wantStored(want map[string][]byte) {
	w.t.Helper()
	if got := w.stored(); !maps.EqualFunc(got, want, bytes.Equal) {
		w.t.Errorf("the folder has %q, want %q with their content", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

// A windowsModule is an image with its PDB.
type windowsModule struct {
	symfiletest.MinidumpModule
	imageKey, pdbKey string
	image, pdb       []byte
}

func newWindowsModule(stem string, n int) windowsModule {
	id, code := symid.DebugID{GUID: symid.GUID{1, byte(n), byte(n >> 8)}, Age: 2}, symid.CodeID{Timestamp: uint32(n + 1), ImageSize: 0x3000}
	return windowsModule{
		symfiletest.MinidumpModule{Name: `C:\app\` + stem + ".dll", Code: code, Record: symfiletest.RSDS(id, stem+".pdb")},
		symid.PEKey(stem+".dll", code).Paths()[0], symid.PDBKey(stem+".pdb", id).Paths()[0],
		symfiletest.PE{Timestamp: code.Timestamp, Records: []symfiletest.CodeView{{GUID: id.GUID, Age: id.Age, Path: `D:\` + stem + ".pdb"}}}.Bytes(),
		symfiletest.PDB{GUID: id.GUID, Age: id.Age}.Bytes(),
	}
}

func (w *world) serve(modules ...windowsModule) {
	for _, m := range modules {
		w.files[m.imageKey], w.files[m.pdbKey] = m.image, m.pdb
	}
}

func (w *world) dump(name string, modules ...windowsModule) string {
	d := symfiletest.Minidump{Platform: symfiletest.PlatformWindows}
	for _, m := range modules {
		d.Modules = append(d.Modules, m.MinidumpModule)
	}
	return w.write(name, d.Bytes())
}

// fixture reads a file of the tests of a parser, and returns it with its build id or UUID.
func fixture(t *testing.T, name string) (content []byte, id string) {
	t.Helper()
	f, err := inspect("../../internal/symfile/" + strings.Replace(name, "/", "/testdata/", 1))
	if err != nil {
		t.Fatal(err)
	}
	if content, err = os.ReadFile(f.path); err != nil {
		t.Fatal(err)
	}
	if len(f.IDs) > 0 {
		id = f.IDs[0].CodeID
	}
	return content, id
}

func byID(id, ext string) string { return ".build-id/" + id[:2] + "/" + id[2:] + ext }
