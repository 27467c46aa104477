package importer_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
	"symkeep/ops/importer"
)

// A store is a SymStore that a test writes by the rules of symstore.exe.
type store struct {
	t    testing.TB
	root string
	last int
}

func newStore(t testing.TB) *store { return &store{t: t, root: t.TempDir()} }

func (s *store) write(path string, content []byte) {
	s.t.Helper()
	local := filepath.Join(s.root, filepath.FromSlash(path))
	if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(local, content, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// put writes the file of the key name/id.
func (s *store) put(key string, content []byte) {
	s.t.Helper()
	s.write(pathOf(key), content)
}

func pathOf(key string) string {
	name, _, _ := strings.Cut(key, "/")
	return key + "/" + name
}

// putPDB writes a good file, and returns its key.
func (s *store) putPDB(name string, no byte) string {
	s.t.Helper()
	key, content := pdb(name, no)
	s.put(key, content)
	return key
}

// add writes a transaction of files that are in the store as name/id or tier/name/id.
func (s *store) add(product, version string, keys ...string) {
	s.t.Helper()
	s.last++
	id := fmt.Sprintf("%010d", s.last)
	var files strings.Builder
	for _, key := range keys {
		name := path.Base(path.Dir(key))
		fmt.Fprintf(&files, "\"%s\",\"C:\\build\\%s\"\r\n", strings.ReplaceAll(key, "/", `\`), name)
	}
	s.write("000Admin/"+id, []byte(files.String()))
	log, _ := os.ReadFile(filepath.Join(s.root, "000Admin/server.txt"))
	s.write("000Admin/server.txt", fmt.Appendf(log, "%s,add,file,09/06/2016,10:34:%02d,\"%s\",\"%s\",\"a comment\",\r\n", id, s.last, product, version))
}

// pdb returns a file and its key.
func pdb(name string, no byte) (key string, content []byte) {
	p := symfiletest.PDB{GUID: symid.GUID{1, 15: no}, Age: 10}
	return fmt.Sprintf("%s/%sa", name, p.GUID), p.Bytes()
}

// packed returns a cabinet with one file.
func packed(t testing.TB, name string, content []byte) []byte {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "cab"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(content)), Name: name})
	if err == nil {
		_, err = w.Write(content)
	}
	if err == nil {
		_, err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

type outcome struct {
	code                                                 int
	Packages, Files, Present, Deleted, LeftOut, Problems int
	Absent, Ungrouped                                    int
	Private                                              privateNames
	why                                                  map[string]string // of the files that were left out
	text                                                 string
}

type privateNames struct {
	Names     []string
	WithLines []string `json:"with_lines"`
	Command   string
}

// patience is how long an importer waits for the open package of another one. A longer time only costs more polls.
const patience = 4 * time.Second

// run imports while no other importer runs, so it hardly waits for open packages.
func run(t *testing.T, c *cluster, args ...string) outcome {
	t.Helper()
	return runAt(t.Context(), t, c.url, time.Second, args...)
}

func runAt(ctx context.Context, t testing.TB, url string, abandoned time.Duration, args ...string) outcome {
	t.Helper()
	var out bytes.Buffer
	cmd := importer.CommandWith(ops.Env{Stdout: &out, Stderr: io.Discard}, 100*time.Millisecond, abandoned)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	ops.ServersOf(cmd.Flags()).UseDialer(realnode.Network.DialContext)
	cmd.SetArgs(slices.Concat(args, []string{"--json", "--server", url}))
	err := cmd.ExecuteContext(ctx)
	o := outcome{code: ops.ExitCode(err), why: map[string]string{}, text: out.String() + errmsg.RemedyOf(err).After(fmt.Sprint(err))}
	for line := range strings.Lines(out.String()) {
		var e struct {
			Event, Path, Message                        string
			Packages, Files, Present, Deleted, Problems int
			LeftOut                                     int `json:"left_out"`
			Absent, Ungrouped                           int
			Private                                     privateNames
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		switch e.Event {
		case "left-out":
			o.why[e.Path] = e.Message
		case "done":
			o.Packages, o.Files, o.Present, o.LeftOut, o.Problems = e.Packages, e.Files, e.Present, e.LeftOut, e.Problems
			o.Deleted, o.Absent, o.Ungrouped, o.Private = e.Deleted, e.Absent, e.Ungrouped, e.Private
		}
	}
	return o
}

// files returns the digests of the files of all packages, by path.
func files(t *testing.T, c *cluster) map[string]catalog.Digest {
	t.Helper()
	all := map[string]catalog.Digest{}
	for _, p := range c.Packages(t) {
		page, err := c.Client.Files(t.Context(), p.ID, -1)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range page.Files {
			all[f.Path] = f.SHA256
		}
	}
	return all
}

// TestImport imports files of every form, leaves out the damaged ones, and imports nothing twice.
func TestImport(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		want := map[string]catalog.Digest{}
		keep := func(key string, content []byte) {
			name, _, _ := strings.Cut(key, "/")
			want[key+"/"+name] = sha256.Sum256(content)
		}
		plain, plainBytes := pdb("plain.pdb", 1)
		s.write(plain+"/plain.pdb", plainBytes)
		keep(plain, plainBytes)
		small, smallBytes := pdb("small.pdb", 2)
		s.write(small+"/small.pd_", packed(t, "other.pdb", smallBytes))
		keep(small, smallBytes)
		far, farBytes := pdb("far.pdb", 3)
		share := t.TempDir()
		if err := os.WriteFile(filepath.Join(share, "far.pdb"), farBytes, 0o600); err != nil {
			t.Fatal(err)
		}
		s.write(far+"/file.ptr", []byte(`\\builds\drop\far.pdb`))
		keep(far, farBytes)
		cut, cutBytes := pdb("cut.pdb", 4)
		s.write(cut+"/cut.pdb", cutBytes[:len(cutBytes)/2])
		bad, _ := pdb("bad.pdb", 5)
		s.write(bad+"/bad.pd_", packed(t, "bad.pdb", plainBytes)[:200])
		gone, _ := pdb("gone.pdb", 6)
		s.add("app", "1.0", plain, small, far, cut, bad, gone)
		s.add("app", "", plain) // published twice
		_, otherBytes := pdb("other.pdb", 7)
		const foreign = "other.pdb/5A5A5A5A12000" // debuggers ask for it by the id of another file
		s.write(foreign+"/other.pdb", otherBytes)
		keep(foreign, otherBytes)
		s.add("tools", "2", foreign)
		loose, looseBytes := pdb("loose.pdb", 8)
		s.write(loose+"/loose.pdb", looseBytes)
		keep(loose, looseBytes)

		mount := []string{s.root, "--mount", `\\builds\drop=` + share}
		got := run(t, c, mount...)
		if got.code != ops.ExitVerdict || got.Packages != 4 || got.LeftOut != 2 || got.Absent != 1 || got.Problems != 0 {
			t.Errorf("import = exit %d with %+v, want 3, 4 packages, 2 files left out and 1 absent", got.code, got)
		}
		for path, why := range map[string]string{cut + "/cut.pdb": "PDB-TRUNC", bad + "/bad.pdb": "corrupt"} {
			if !strings.Contains(got.why[path], why) {
				t.Errorf("%s was left out because of %q, want %s", path, got.why[path], why)
			}
		}
		have := files(t, c)
		for path, digest := range want {
			if have[path] != digest {
				t.Errorf("%s has the content %s, want %s", path, have[path], digest)
			}
		}
		var labels []string
		for _, p := range c.Packages(t) {
			labels = append(labels, strings.Join([]string{p.Labels["symstore-id"], p.Labels["symstore-date"], p.Product, p.Version, p.Comment}, "|"))
		}
		for _, want := range []string{"0000000001|2016-09-06 10:34:01|app|1.0|a comment", "0000000002|2016-09-06 10:34:02|app|2016-09-06 10:34:02|a comment"} {
			if !slices.Contains(labels, want) {
				t.Errorf("packages are %q, want %q among them", labels, want)
			}
		}

		before := len(c.Packages(t))
		if again := run(t, c, mount...); again.code != ops.ExitVerdict || again.LeftOut != 2 || again.Present != 3 || len(c.Packages(t)) != before {
			t.Errorf("second import = exit %d with %s, want the same files left out, and no package", again.code, again.text)
		}
		for no, key := range []string{cut, bad, gone} {
			_, content := pdb("", byte(4+no))
			s.put(key, content)
		}
		if got := run(t, c, mount...); got.code != 0 || got.Packages != 1 || got.Files != 3 || got.Present != 2 {
			t.Errorf("import after a repair = exit %d with %s, want 1 package of 3 files", got.code, got.text)
		}
		p := c.Packages(t)[before]
		if got := []string{p.Labels["symstore-id"], p.Labels["symstore-date"], p.Product, p.Version}; !slices.Equal(got, []string{"0000000001", "2016-09-06 10:34:01", "app", "1.0"}) {
			t.Errorf("the package of the repaired files has %q, want the data of their transaction", got)
		}
		s.add("app", "1.1", small)
		if more := run(t, c, mount...); more.code != 0 || more.Packages != 1 || more.Present != 3 {
			t.Errorf("import after another transaction = exit %d with %s, want 1 package", more.code, more.text)
		}
	})
}

// TestImportGoesOn interrupts an import after its first package.
func TestImportGoesOn(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for no := range byte(5) {
			key, content := pdb(fmt.Sprintf("a%d.pdb", no), no)
			s.write(key+fmt.Sprintf("/a%d.pdb", no), content)
			s.add("app", fmt.Sprint(no), key)
		}
		opened := 0
		c.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost || r.URL.Path != "/api/v1/packages" {
				return false
			}
			if opened++; opened != 3 {
				return false
			}
			w.WriteHeader(http.StatusForbidden)
			return true
		}
		if first := run(t, c, s.root, "--parallel", "1"); first.code != ops.ExitRefused || first.Packages != 2 {
			t.Errorf("interrupted import = exit %d with %s, want 2 packages", first.code, first.text)
		}
		if second := run(t, c, s.root); second.code != 0 || second.Packages != 3 || second.Present != 2 {
			t.Errorf("second import = exit %d with %s, want 3 packages", second.code, second.text)
		}
	})
}

// TestImportTree imports trees without transactions, and later only what was added.
func TestImportTree(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for no := range byte(3) {
			_, content := pdb("", no)
			s.write(fmt.Sprintf("build-%d/a.pdb", no), content)
		}
		s.write("README.md", []byte("# Symbols\n"))
		if got := run(t, c, s.root, "--product", "old"); got.code != 0 || got.Packages != 1 || got.Files != 3 {
			t.Errorf("import = exit %d with %s, want 1 package of 3 files", got.code, got.text)
		}
		_, content := pdb("", 9)
		s.write("build-9/a.pdb", content)
		if got := run(t, c, s.root, "--product", "old"); got.code != 0 || got.Packages != 1 || got.Files != 1 {
			t.Errorf("second import = exit %d with %s, want 1 package of 1 file", got.code, got.text)
		}
	})
}

// TestImportOfFailedPackage tells why a package failed, deletes it, and imports the others.
func TestImportOfFailedPackage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, s := newCluster(t), newStore(t)
		for no := range byte(2) {
			key, content := pdb("a.pdb", no)
			s.write(key+"/a.pdb", content)
			s.add("app", fmt.Sprint(no), key)
		}
		c.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if !r.URL.Query().Has("wait") {
				return false
			}
			realnode.Rewrite(c.Node, w, r, func(status *api.PackageStatus) {
				if status.Version == "0" && status.State == catalog.StateGood {
					status.State = catalog.StateFailed // without a finding that blames a file
				}
			})
			return true
		}
		got := run(t, c, s.root, "--parallel", "1")
		if got.code != ops.ExitVerdict || got.Packages != 1 || got.LeftOut != 1 || got.why[""] != "the package failed" {
			t.Errorf("import = exit %d with %s, want one package and the reason for the other", got.code, got.text)
		}
		if p := c.Packages(t)[0]; p.State != catalog.StateTrashed {
			t.Errorf("the failed package is %s, want it deleted", p.State)
		}
	})
}
