package symstore_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/files/symstore"
)

// tree writes files below a new folder, by their paths.
func tree(t testing.TB, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for path, content := range files {
		local := filepath.Join(root, filepath.FromSlash(path))
		if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(local, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func open(t testing.TB, files map[string]string) (*symstore.Store, string) {
	t.Helper()
	root := tree(t, files)
	s, err := symstore.Open(root, symstore.CodePage{})
	if err != nil {
		t.Fatal(err)
	}
	return s, root
}

// TestTransactions reads what different tools and versions write.
func TestTransactions(t *testing.T) {
	for _, tt := range []struct {
		name, line string
		want       symstore.Transaction
	}{
		{"symstore.exe", "0000000001,add,file,09/06/2016,10:34:19,\"app\",\"1.0, beta\",\"\",\r\n",
			symstore.Transaction{ID: "0000000001", Time: "2016-09-06 10:34:19", Product: "app", Version: "1.0, beta"}},
		{"old version", `0000000096,add,ptr,10/09/99,00:08:32,Windows Vista SP 1,x86 fre 1.156c-RTM-2,Added from \\mybuilds\symbols,`,
			symstore.Transaction{ID: "0000000096", Time: "1999-10-09 00:08:32", Product: "Windows Vista SP 1", Version: "x86 fre 1.156c-RTM-2", Comment: `Added from \\mybuilds\symbols`}},
		{"code page 1252", "0000000002,add,file,01/02/2020,00:00:00,\"Gr\xf6\xdfe\",\"\",\"last", // no end of the quote and the line
			symstore.Transaction{ID: "0000000002", Time: "2020-01-02 00:00:00", Product: "Größe", Comment: "last", Guessed: true}},
		{"other date", `0000000003,ADD,file,2020-13-44,00:00:00,"a","b","c",`,
			symstore.Transaction{ID: "0000000003", Time: "2020-13-44 00:00:00", Product: "a", Version: "b", Comment: "c"}},
	} {
		s, _ := open(t, map[string]string{"000admin/Server.txt": tt.line})
		got, err := s.Transactions(func(err error) { t.Errorf("%s: %v", tt.name, err) })
		if err != nil || !slices.Equal(got, []symstore.Transaction{tt.want}) {
			t.Errorf("%s: Transactions() = %+v, %v, want %+v", tt.name, got, err, tt.want)
		}
	}
}

// TestTransactionsOfHistory leaves out what was deleted, and names lines that are none.
func TestLongLine(t *testing.T) {
	s, _ := open(t, map[string]string{"000Admin/server.txt": strings.Repeat("x", 1<<19)})
	if _, err := s.Transactions(func(error) {}); err == nil || !strings.Contains(err.Error(), "server.txt: the file is corrupt (a line exceeds 262144 bytes)") {
		t.Errorf("Transactions = %v, want an error that names the file and the limit", err)
	}
}

func TestTransactionsOfHistory(t *testing.T) {
	s, _ := open(t, map[string]string{"000Admin/history.txt": "0000000001,add,file,08/10/2020,18:50:24,\"a\",\"\",\"\",\nwhat\n" +
		"0000000002,add,file,08/10/2020,18:52:31,\"b\",\"\",\"\",\n\n0000000003,del,0000000001"})
	var bad []string
	got, err := s.Transactions(func(err error) { bad = append(bad, err.Error()) })
	if err != nil || len(got) != 1 || got[0].Product != "b" {
		t.Errorf("Transactions() = %+v, %v, want that of product b", got, err)
	}
	if len(bad) != 1 || !strings.Contains(bad[0], `line 2: found "what"`) {
		t.Errorf("bad lines: %q, want line 2", bad)
	}
}

func TestFiles(t *testing.T) {
	const files = `"a,b.pdb\F6301B4562FE4B4DB691192733ECE6B71","C:\x, y\a,b.pdb"` + "\r\n" +
		`"c.pdb\0A","C:\c.pdb` + "\n" + // the Python tool
		`"d.pdb\0B,"C:\d.pdb"` + "\n" +
		`"n4\n45.exe\6553F12D4000","C:\w\n45.exe"` + "\r\n" + // two tiers
		`"a,\a,b.pdb\01","C:\a,b.pdb"` + "\n" + `ab\ab.pdb\01,\\builds\ab.pdb` + "\n" +
		`"ab\AB12","C:\ab"` + "\n" + `ab\AB12,\\builds\ab` + "\n" + // a name that looks like a tier
		`canon.dbg\35d9fd51b000,\\builds\canon.dbg` + "\n\nnonsense\n"
	s, _ := open(t, map[string]string{"000Admin/0000000001": files})
	var got []symstore.Entry
	var bad []error
	read := func(tr symstore.Transaction) string {
		got, bad = nil, nil
		hash, err := s.Files(tr, func(e symstore.Entry) error { got = append(got, e); return nil }, func(err error) { bad = append(bad, err) })
		if err != nil {
			t.Fatal(err)
		}
		return hash
	}
	hash := read(symstore.Transaction{ID: "0000000001"})
	want := []symstore.Entry{
		{"a,b.pdb", "F6301B4562FE4B4DB691192733ECE6B71", `C:\x, y\a,b.pdb`}, {"c.pdb", "0A", `C:\c.pdb`}, {"d.pdb", "0B", `C:\d.pdb`},
		{"n45.exe", "6553F12D4000", `C:\w\n45.exe`}, {"a,b.pdb", "01", `C:\a,b.pdb`}, {"ab.pdb", "01", `\\builds\ab.pdb`},
		{"ab", "AB12", `C:\ab`}, {"ab", "AB12", `\\builds\ab`},
		{"canon.dbg", "35d9fd51b000", `\\builds\canon.dbg`},
	}
	if !slices.Equal(got, want) || len(bad) != 1 {
		t.Errorf("Files() = %+v, bad %v, want %+v and one bad line", got, bad, want)
	}
	if again := read(symstore.Transaction{ID: "0000000001"}); again != hash {
		t.Errorf("hash = %s, then %s", hash, again)
	}
	if other := read(symstore.Transaction{ID: "0000000001", Time: "2020-01-01 00:00:00"}); other == hash {
		t.Errorf("two transactions have the hash %s", hash)
	}
}

// TestFind takes the file before its compressed form before a pointer, in one and in two tiers and in any letter case.
func TestFind(t *testing.T) {
	files := map[string]string{
		"a.pdb/01/a.pdb": "", "a.pdb/01/a.pd_": "", "a.pdb/01/file.ptr": "x",
		"B.pdb/0A/b.PD_": "", "B.pdb/0A/refs.ptr": "",
		"c.pdb/01/file.ptr":    "\\\\srv\\share\\c.pdb\r\n",
		"d.pdb/01/refs.ptr":    "",
		"e.pdb/01/msfz0/e.pdb": "",
	}
	tiers := map[string]string{"index2.txt": ""}
	for path, content := range files {
		tiers[path[:2]+"/"+path] = content
	}
	for _, files := range []map[string]string{files, tiers} {
		s, root := open(t, files)
		for _, tt := range []struct{ name, id, want, pointer string }{
			{"a.pdb", "01", "a.pdb/01/a.pdb", ""},
			{"b.pdb", "0a", "B.pdb/0A/b.PD_", ""},
			{"c.pdb", "01", "", `\\srv\share\c.pdb`},
			{"e.pdb", "01", "e.pdb/01/msfz0/e.pdb", ""},
		} {
			got, err := s.Find(tt.name, tt.id)
			if err != nil || !strings.HasSuffix(filepath.ToSlash(got.Path), tt.want) || got.Pointer != tt.pointer || got.Packed != strings.HasSuffix(tt.want, "_") {
				t.Errorf("Find(%s, %s) in %s = %+v, %v, want %s%s", tt.name, tt.id, root, got, err, tt.want, tt.pointer)
			}
		}
		for _, missing := range []string{"d.pdb", "x.pdb"} {
			if _, err := s.Find(missing, "01"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("Find(%s) = %v, want fs.ErrNotExist", missing, err)
			}
		}
		if _, err := s.Find("..", "01"); err == nil {
			t.Error("Find leaves the store")
		}
	}
}

// TestFindWhatWalkFinds finds each key wherever a tool or a copy has put it.
func TestFindWhatWalkFinds(t *testing.T) {
	for _, marker := range []string{"index2.txt", "pingme.txt"} {
		root := tree(t, map[string]string{
			marker: "", "000Admin/lastid.txt": "",
			"ap/app.pdb/1/app.pdb": "", "app.pdb/2/app.pdb": "", "App.pdb/3/App.pdb": "", "a/a.pdb/4/a.pdb": "",
			"ap/app.pdb/5/refs.ptr": "", "app.pdb/5/app.pdb": "", "ab/AB6/ab": "",
		})
		if err := os.Symlink(tree(t, map[string]string{"7/far.pdb": ""}), filepath.Join(root, "far.pdb")); err != nil {
			t.Skip(err)
		}
		s, err := symstore.Open(root, symstore.CodePage{})
		if err != nil {
			t.Fatal(err)
		}
		bad := func(err error) { t.Error(err) }
		if list, err := s.Transactions(bad); err != nil || len(list) > 0 {
			t.Errorf("Transactions() = %v, %v, want none", list, err)
		}
		keys := 0
		err = s.Walk(symstore.Visitor{Bad: bad, File: func(i symstore.Item) error {
			if !i.Keyed {
				return nil
			}
			keys++
			elems := strings.Split(strings.ToUpper(i.Path), "/")
			if got, err := s.Find(elems[0], elems[1]); err != nil || !strings.EqualFold(got.Path, i.Place.Path) {
				t.Errorf("Find(%s) = %+v, %v, want %s", i.Path, got, err, i.Place.Path)
			}
			return nil
		}})
		if err != nil || keys != 7 {
			t.Errorf("Walk() found %d keys, %v, want 7", keys, err)
		}
	}
}

func TestFollow(t *testing.T) {
	share := tree(t, map[string]string{"x/c.pdb": "", "x/d.pd_": ""})
	work := tree(t, map[string]string{"out/l.pdb": ""})
	s, root := open(t, map[string]string{
		"i.pdb/1/file.ptr": `FILES\I.PDB`, "files/i.pdb": "", "j.pdb/1/file.ptr": filepath.Base(share) + `\x\c.pdb`,
		"k.pdb/1/file.ptr": `msgs\k.pdb`, "l.pdb/1/file.ptr": `out\l.pdb`, "m.pdb/1/file.ptr": `C:\m.pdb`,
		"c.pdb/1/file.ptr": `PATH:\\Srv\Share\x\c.pdb`, "d.pdb/1/file.ptr": `\\srv\share\x\d.pdb`, "e.pdb/1/file.ptr": `.\..\..\files\e.pdb`, "files/e.pdb": "",
		"f.pdb/1/file.ptr": "MSG: ask the archive", "g.pdb/1/file.ptr": `\\builds\g.pdb`, "h.pdb/1/file.ptr": `\\srv\share\h.pdb`,
	})
	for name, want := range map[string]string{
		"c.pdb": filepath.Join(share, "x/c.pdb"), "d.pdb": filepath.Join(share, "x/d.pd_"), "e.pdb": filepath.Join(root, "files/e.pdb"),
		"i.pdb": filepath.Join(root, "files/i.pdb"), "j.pdb": filepath.Join(share, "x/c.pdb"), "k.pdb": "not found relative to file.ptr",
		"l.pdb": filepath.Join(work, "out/l.pdb"), "m.pdb": `points to C:\m.pdb`,
		"f.pdb": "ask the archive", "g.pdb": "not reachable", "h.pdb": `points to \\srv\share\h.pdb`,
	} {
		p, err := s.Find(name, "1")
		if err != nil {
			t.Fatal(err)
		}
		got, err := p.Follow([]symstore.Mount{{From: `\\srv\share`, To: share}, {From: ".", To: work}})
		if filepath.IsAbs(want) && (err != nil || got.Path != want || got.Packed != strings.HasSuffix(want, "_")) {
			t.Errorf("Follow(%q) = %+v, %v, want %s", p.Pointer, got, err, want)
		}
		if !filepath.IsAbs(want) && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("Follow(%q) = %+v, %v, want an error with %q", p.Pointer, got, err, want)
		}
	}
}

func TestWalk(t *testing.T) {
	s, root := open(t, map[string]string{
		"000Admin/server.txt": "", "pingme.txt": "", "index2.txt": "",
		"ap/app.pdb/1/app.pd_": "", "ap/app.pdb/1/refs.ptr": "", "ap/app.pdb/1/app.sym": "", ".build-id/ab/cdef.debug": "", "x.dll": "",
	})
	outside := tree(t, map[string]string{"y": ""})
	for link, target := range map[string]string{"inside": filepath.Join(root, "x.dll"), "outside": filepath.Join(outside, "y"), "folder": outside} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Skip(err)
		}
	}
	var got []string
	err := s.Walk(symstore.Visitor{Bad: func(err error) { t.Error(err) }, File: func(i symstore.Item) error {
		if i.Keyed {
			i.Path += " by key"
		}
		got = append(got, i.Path)
		return nil
	}})
	want := []string{".build-id/ab/cdef.debug", "app.pdb/1/app.pdb by key", "app.pdb/1/app.sym", "outside", "x.dll"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("Walk() = %q, %v, want %q", got, err, want)
	}
}

func FuzzTransactions(f *testing.F) {
	f.Add(`0000000001,add,file,09/06/2016,10:34:19,"app","1","",`, `"a.pdb\1","C:\a.pdb"`)
	f.Add("0000000001,del,", "\\")
	f.Fuzz(func(t *testing.T, server, files string) {
		s, _ := open(t, map[string]string{"000Admin/server.txt": server, "000Admin/1": files})
		bad := func(error) {}
		list, _ := s.Transactions(bad)
		for _, tr := range list {
			if strings.Trim(tr.ID, "0123456789") != "" {
				t.Errorf("transaction id %q", tr.ID)
			}
		}
		_, _ = s.Files(symstore.Transaction{ID: "1"}, func(e symstore.Entry) error {
			if e.Name == "" || e.ID == "" {
				t.Errorf("entry %+v", e)
			}
			_, _ = s.Find(e.Name, e.ID) // must not panic
			return nil
		}, bad)
	})
}

func FuzzPointer(f *testing.F) {
	f.Add(`PATH:\\srv\share\a.pdb`)
	f.Add(`..\2\A.PDB`)
	f.Fuzz(func(t *testing.T, pointer string) {
		s, root := open(t, map[string]string{"a.pdb/1/file.ptr": pointer, "a.pdb/2/a.pdb": ""})
		p, err := s.Find("a.pdb", "1")
		if err != nil {
			return
		}
		if got, err := p.Follow([]symstore.Mount{{From: `\\srv\share`, To: root}}); err == nil && got.Path == "" {
			t.Errorf("Follow(%q) = %+v, want a path or an error", pointer, got)
		}
	})
}
