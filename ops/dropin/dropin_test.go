package dropin_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
	"symkeep/ops/dropin"
)

func TestMain(m *testing.M) { os.Exit(realnode.Main(m)) }

// share is a folder that stands for the file servers of the documentation's examples.
type share struct {
	t    *testing.T
	root string
	c    *realnode.Node
	url  string // of a proxy for c
}

func newShare(t *testing.T) share {
	s := share{t: t, root: t.TempDir(), c: realnode.Simulate(t)}
	proxy := s.c.Proxy(t, func(http.ResponseWriter, *http.Request) bool {
		time.Sleep(time.Millisecond) // the IDs of packages from the same millisecond have no order
		return false
	})
	s.url = proxy.URL
	s.write("largeapp/appserver/bins/app.exe", symfiletest.PE{Timestamp: 1}.Bytes())
	s.write("largeapp/appserver/bins/App.PDB", symfiletest.PDB{BlockSize: 512, GUID: symid.GUID{1}, Age: 1}.Bytes())
	s.write("largeapp/appserver/bins/read.me", []byte("hello\n"))
	s.write("largeapp/appserver/bins/x86/app.exe", symfiletest.PE{Timestamp: 2}.Bytes())
	return s
}

func (s share) write(path string, content []byte) {
	s.t.Helper()
	local := filepath.Join(s.root, path)
	if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(local, content, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// word is an argument on a command line of Windows.
var word = regexp.MustCompile(`"[^"]*"|\S+`)

// symstore runs a command line as the documentation shows it, with the folder in place of the leading backslashes of
// \\server\share.
func (s share) symstore(line string, flags ...string) (code int, stdout string) {
	s.t.Helper()
	var out bytes.Buffer
	cmd := dropin.Command(ops.Env{Stdout: &out, Stderr: &out, Now: time.Now}, func(context.Context, pushinfo.Push) map[string]string {
		return map[string]string{"branch": "main", "commit": "c1"}
	})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	args := []string{}
	for _, a := range word.FindAllString(strings.TrimPrefix(line, "symstore "), -1) {
		if strings.HasPrefix(a, `\\`) && !strings.HasPrefix(a, `\\MyDir`) {
			a = s.root + a[1:]
		}
		args = append(args, strings.Trim(a, `"`))
	}
	ops.ServersOf(cmd.Flags()).UseDialer(s.c.Dial)
	cmd.SetOut(&out)
	cmd.SetArgs(slices.Concat([]string{"--server", s.url}, args, flags))
	err := cmd.ExecuteContext(s.t.Context())
	if err != nil {
		fmt.Fprintln(&out, err)
	}
	return ops.ExitCode(err), out.String()
}

// last returns the newest package.
func (s share) last() catalog.Package {
	ps := s.c.Packages(s.t)
	if len(ps) == 0 {
		s.t.Fatal("there is no package")
	}
	return ps[len(ps)-1]
}

// output is what scripts look for.
func output(stored, errors, ignored int) string {
	return fmt.Sprintf("SYMSTORE: Number of files stored = %d\nSYMSTORE: Number of errors = %d\nSYMSTORE: Number of files ignored = %d\n", stored, errors, ignored)
}

var printedID = regexp.MustCompile(`Finding ID\.\.\.\s+(\d{10})\D`)

// TestDocumentedExamples runs the examples of "SymStore Transactions".
func TestDocumentedExamples(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		code, out := s.symstore(`symstore add /r /f \\largeapp\appserver\bins\*.* /s \\MyDir\symsrv /t "Large Application" /v "Build 432" /c "Sample add"`)
		id := printedID.FindStringSubmatch(out)
		if code != 0 || len(id) == 0 || !strings.Contains(out, output(3, 0, 1)) {
			t.Fatalf("add = exit %d, want 0, an id and 3 files:\n%s", code, out)
		}
		p := s.last()
		if p.Product != "Large Application" || p.Version != "Build 432" || p.Comment != "Sample add" || p.Labels["symstore-id"] != id[1] || p.Labels["branch"] != "main" {
			t.Errorf("add made the package %+v", p)
		}
		if code, out := s.symstore(`symstore del /i ` + id[1] + ` /s \\MyDir\symsrv`); code != 0 || s.last().State != catalog.StateTrashed {
			t.Errorf("del = exit %d, and the package is %s:\n%s", code, s.last().State, out)
		}
		if code, out := s.symstore(`symstore del /i 0000000096 /s \\MyDir\symsrv`); code != 1 || !strings.Contains(out, "0000000096 is not in the store") {
			t.Errorf("del of an unknown transaction = exit %d:\n%s", code, out)
		}

		code, out = s.symstore(`symstore add /r /p /f \\largeapp\appserver\bins\*.* /s \\MyDir\symsrv /t "Windows 2000" /v "Build 2195 x86 free" /c "Sample add"`)
		if code != 0 || !strings.Contains(out, "Number of pointers stored = 3\n") {
			t.Errorf("add /p = exit %d:\n%s", code, out)
		}

		code, out = s.symstore(`symstore add /r /p /g \\largeapp\appserver /f \\largeapp\appserver\bins\*.* /x \\hubserver-myindex.txt`)
		if code != 0 {
			t.Fatalf("add /x = exit %d:\n%s", code, out)
		}
		if err := os.Rename(filepath.Join(s.root, "largeapp"), filepath.Join(s.root, "myarchive")); err != nil {
			t.Fatal(err)
		}
		before := len(s.c.Packages(t))
		code, out = s.symstore(`symstore add /y \\hubserver-myindex.txt /g \\myarchive\appserver /s \\MyDir\symsrv /p /t "Large Application" /v "Build 432" /c "Sample Add from Index"`)
		if code != 0 || len(s.c.Packages(t)) != before+1 || s.last().Files != 3 {
			t.Errorf("add /y = exit %d, want a package of 3 files:\n%s", code, out)
		}
	})
}

// TestOptions changes how options are written, and which files they name.
func TestOptions(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write("list.txt", []byte(s.root+`\largeapp\appserver\bins\app.exe`+"\r\n"+s.root+`\largeapp\appserver\bins\x86`+"\r\n"))
		for line, want := range map[string]string{
			`symstore ADD -F \\largeapp\appserver\bins -S \\MyDir\symsrv -T app -COMPRESS -:NOREFS`:  output(2, 0, 1),
			`symstore add /f \\largeapp\appserver\bins\*.pdb /s \\MyDir\symsrv /t app /compress CAB`: output(1, 0, 0),
			`symstore add /r /f \\largeapp\appserver\bins\app.* /compress /s x /t app /o`:            "Stored x86/app.exe\n",
			`symstore add /f @` + s.root + `/list.txt /s x /t app`:                                   output(2, 0, 0),

			`symstore add /f \\largeapp\appserver\bins /s x /t app /3 /k /q -:NOFORCECOPY /h PRI /m c:\ -:MSG "a b" /c "-- x --"`: output(2, 0, 1),

			`symstore add /r /f \\largeapp\appserver\bins\app.exe /s x /t app`: output(2, 0, 0),
			`symstore add /f \\largeapp\appserver\bins\app.pdb /s x /t app`:    output(1, 0, 0),
			`symstore add /f \\largeapp\appserver\bins\read.me.* /s x /t app`:  output(0, 0, 1),
		} {
			if code, out := s.symstore(line); code != 0 || !strings.Contains(out, want) {
				t.Errorf("%s = exit %d, want %q in:\n%s", line, code, want, out)
			}
		}
		log := filepath.Join(s.root, "log.txt")
		if code, out := s.symstore(`symstore add /f \\largeapp\appserver\bins /s x /t app /d ` + log); code != 0 || out != "" {
			t.Errorf("add /d = exit %d and prints %q", code, out)
		}
		if b, err := os.ReadFile(log); err != nil || !strings.Contains(string(b), output(2, 0, 1)) {
			t.Errorf("log = %q, %v", b, err)
		}
	})
}

func TestWrongOptions(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write("long.txt", []byte("\n"+strings.Repeat("x", 1<<17)))
		for line, want := range map[string]string{
			`symstore`:                                  "expected add, query or del",
			`symstore move`:                             `unknown command "move"`,
			`symstore add /f x /s y`:                    "add needs the option /t",
			`symstore add /f x /s y /t`:                 "option /t requires a value",
			`symstore add /f x /s y /t app /w`:          "unknown option /w",
			`symstore add /f x /s y /t big app`:         `unexpected argument "app"`,
			`symstore add /f x /s y /t app /z ALL`:      "expected pub or pri",
			`symstore add /f nodir\*.pdb /s y /t app`:   "directory nodir does not exist",
			`symstore add /f nodir\ /s y /t app`:        "directory nodir/ does not exist",
			`symstore add /f "" /s y /t app`:            "option /f is empty",
			`symstore add /f @no-list /s y /t app`:      "no such file",
			`symstore add /f x /s y /t app --no-such-x`: "unknown flag: --no-such-x",

			`symstore add /s y /t app /f @` + filepath.Join(s.root, "long.txt"): "long.txt line 2: longer than the limit of 65536 bytes",
		} {
			if code, out := s.symstore(line); code != ops.ExitUsage || !strings.Contains(out, want) {
				t.Errorf("%s = exit %d, want 2 and %q in:\n%s", line, code, want, out)
			}
		}
		if len(s.c.Packages(t)) != 0 {
			t.Error("wrong options made a package")
		}
		if code, out := s.symstore(`symstore /?`); code != 0 || !strings.Contains(out, "query [/r] /f FILE") {
			t.Errorf("/? = exit %d:\n%s", code, out)
		}
	})
}

// TestStores sends what was for a folder to the cluster that stands for it.
func TestStores(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		other := realnode.Simulate(t)
		add := `symstore add /f \\largeapp\appserver\bins /t app /s `
		for _, tt := range []struct {
			store string
			moved bool
		}{{`\\MyDir\symsrv`, false}, {`\\MyDir\SYMBOLS\`, true}, {other.URL, true}} {
			here, there := len(s.c.Packages(t)), len(other.Packages(t))
			code, out := s.symstore(add+tt.store, "--store", `\\MyDir\symbols=`+other.URL)
			if moved := len(other.Packages(t)) == there+1 && len(s.c.Packages(t)) == here; code != 0 || moved != tt.moved {
				t.Errorf("add /s %s = exit %d, in the other cluster: %v, want %v\n%s", tt.store, code, moved, tt.moved, out)
			}
		}
	})
}

func TestQuery(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		const query = `symstore query /f \\largeapp\appserver\bins\app.exe /s \\MyDir\symsrv`
		if code, out := s.symstore(query); code != 1 || !strings.Contains(out, "is not stored") {
			t.Errorf("query before add = exit %d:\n%s", code, out)
		}
		if code, out := s.symstore(`symstore add /f \\largeapp\appserver\bins /s \\MyDir\symsrv /t app`); code != 0 {
			t.Fatalf("add = exit %d:\n%s", code, out)
		}
		if code, out := s.symstore(query); code != 0 || !strings.Contains(out, "is stored as app.exe/000000013000") {
			t.Errorf("query = exit %d:\n%s", code, out)
		}
	})
}

// TestIDs gives every transaction its own id, and asks which package is meant if old stores had the same id.
func TestIDs(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		for range 2 {
			if code, out := s.symstore(`symstore add /f \\largeapp\appserver\bins /s x /t app`); code != 0 {
				t.Fatalf("add = exit %d:\n%s", code, out)
			}
		}
		if ps := s.c.Packages(t); ps[0].Labels["symstore-id"] >= ps[1].Labels["symstore-id"] {
			t.Errorf("ids = %q, then %q, want two that grow", ps[0].Labels["symstore-id"], ps[1].Labels["symstore-id"])
		}
		for _, product := range []string{"first", "second"} {
			r := api.OpenRequest{IdempotencyKey: product, Product: product, Version: "1", Labels: map[string]string{"symstore-id": "0000000007"}}
			if _, err := s.c.Client.Open(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		if code, out := s.symstore(`symstore del /i 0000000007 /s x`); code != 1 || !strings.Contains(out, "/i "+string(s.last().ID)+"  second 1") {
			t.Errorf("del of an id with two packages = exit %d, want a choice:\n%s", code, out)
		}
	})
}

// TestDelOfImportedTransaction deletes all packages that imports made of one transaction.
func TestDelOfImportedTransaction(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		cfg := agent.DefaultConfig()
		cfg.Product, cfg.Version, cfg.Paths = "app", "1", []string{filepath.Join(s.root, "largeapp")}
		cfg.Labels = map[string]string{"symstore-id": "0000000007", "symstore-hash": "ab"}
		for range 2 {
			if _, err := agent.Push(t.Context(), cfg, []agent.Server{s.c.Client}, agent.NewLines(io.Discard, time.Now)); err != nil {
				t.Fatal(err)
			}
		}
		code, out := s.symstore(`symstore del /i 0000000007 /s x`)
		for _, p := range s.c.Packages(t) {
			if code != 0 || p.State != catalog.StateTrashed {
				t.Errorf("del = exit %d, and package %s is %s, want it deleted:\n%s", code, p.ID, p.State, out)
			}
		}
	})
}
