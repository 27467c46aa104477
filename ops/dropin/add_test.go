package dropin_test

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
)

const bins = "largeapp/appserver/bins/"

// addBins adds the folder with app.exe, App.PDB and read.me.
const addBins = `symstore add /f \\largeapp\appserver\bins\*.* /s x /t app `

// want runs a command line, and checks the exit status and that the output has some texts.
func (s share) want(line string, code int, texts ...string) string {
	s.t.Helper()
	got, out := s.symstore(line)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		s.t.Errorf("%s = exit %d, want %d and %q in:\n%s", line, got, code, texts, out)
	}
	return out
}

func TestNoMatch(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write("list.txt", []byte(s.root+`\nodir\a.pdb`+"\r\n"+s.root+`\a.pdb`+"\r\n"))
		for _, files := range []string{`\\largeapp\*.sys`, `\\largeapp\absent.pdb`, "@" + s.root + "/list.txt"} {
			out := s.want(`symstore add /r /s x /t app /f `+files, 0, output(0, 0, 0), "No file matches ")
			if id := printedID.FindStringSubmatch(out); len(id) == 0 || !strings.HasPrefix(out, id[0]) {
				t.Errorf("add /f %s does not begin with an id:\n%s", files, out)
			} else {
				s.want(`symstore del /s x /i `+id[1], 0)
			}
		}
		if n := len(s.c.Packages(t)); n != 0 {
			t.Errorf("%d packages, want none", n)
		}
	})
}

// TestOtherFiles ignores what symstore.exe ignores, and push would refuse or open.
func TestOtherFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		var archive bytes.Buffer
		z := zip.NewWriter(&archive)
		if w, err := z.Create("inside.exe"); err == nil {
			_, _ = w.Write(symfiletest.PE{Timestamp: 3}.Bytes()) // to memory
		}
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
		others := map[string][]byte{
			"stub.dll": []byte("placeholder\n"), "empty.dll": nil, "data.sys": {1, 2, 3}, "zip.dll": archive.Bytes(), "assets.7z": []byte("7z\xbc\xaf\x27\x1c"),
			"whole.zip": archive.Bytes(), "cut.zip": archive.Bytes()[:200], "crash.dmp": symfiletest.Minidump{}.Bytes(),
			"Web.config.debug": []byte(`<?xml version="1.0"?><configuration/>`), "symbol_index.json": []byte(`{"a": 1}`),
		}
		for name, content := range others {
			s.write(bins+name, content)
		}
		s.want(addBins, 0, output(2, 0, 1+len(others)), "whole.zip - archives are extracted only if")
		if ps := s.c.Packages(t); len(ps) != 1 || ps[0].Files != 2 || ps[0].Policy != nil {
			t.Errorf("packages = %+v, want one with two files and no policy", ps)
		}
		s.want(strings.Replace(addBins, "*.*", "who*.ZIP", 1), 0, output(1, 0, 0))
	})
}

func TestStalePDB(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write(bins+"app.exe", symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{7}, Age: 1, Path: "app.pdb"}}}.Bytes())
		s.want(addBins, 0, output(2, 0, 1), "SYMSTORE MESSAGE: app.exe: PE-PDB-MISMATCH")
		s.want(`symstore query /f \\largeapp\appserver\bins\app.exe /s x`, 0)
	})
}

// TestDamagedFile stores the other files, as symstore.exe does, and ends with a failed package of the same build.
func TestDamagedFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		pdb := symfiletest.PDB{GUID: symid.GUID{2}, Age: 1}.Bytes()
		for _, tt := range []struct {
			name, code string
			content    []byte
		}{
			{"cut.pdb", "PDB-TRUNC", pdb[:len(pdb)/2]},
			{"empty.pdb", "GEN-EMPTY", nil},
			{"headless.pdb", "GEN-UNKNOWN", append(make([]byte, 64), pdb[64:]...)},
			{"cut.dll", "PE-", symfiletest.PE{Timestamp: 4}.Bytes()[:300]},
			{"zeros.dll", "GEN-ZEROS", make([]byte, 100)},
			{"page.dll", "GEN-HTML", []byte("<!DOCTYPE html><html><title>404 Not Found</title></html>")},
		} {
			s := newShare(t)
			s.write(bins+tt.name, tt.content)
			s.want(addBins, 1, output(2, 1, 1), "SYMSTORE ERROR: Class: Store. Desc: "+tt.name+": "+tt.code)
			s.want(`symstore add /s x /t app /f \\largeapp\appserver\bins\`+tt.name, 1, output(0, 1, 0))
			ps := s.c.Packages(t)
			var states []catalog.State
			for _, p := range ps {
				states = append(states, p.State)
				if len(p.BuildLabels()) > 0 || p.Labels["branch"] != "main" {
					t.Errorf("%s: labels = %v, want the branch and none that changes the name of a status", tt.name, p.Labels)
				}
			}
			if want := []catalog.State{catalog.StateGood, catalog.StateFailed, catalog.StateFailed}; !slices.Equal(states, want) {
				t.Errorf("%s: packages are %v, want %v", tt.name, states, want)
			} else if ps[0].Labels[catalog.LabelLeftOut] != "1" {
				t.Errorf("%s: the good package has the labels %v, want one that says that a file is left out", tt.name, ps[0].Labels)
			}
		}
	})
}

// TestCallPerExtension checks that only the repetition of a call, or another version, ends the failure of a commit.
func TestCallPerExtension(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		pdb := symfiletest.PDB{GUID: symid.GUID{2}, Age: 1}.Bytes()
		for i, tt := range []struct {
			pdb           []byte
			args, leftOut string
			code          int
		}{
			{pdb[:5000], "*.pdb /v 1", "", 1},
			{pdb[:5000], "*.exe /v 1", "1", 0},
			{pdb, "*.exe /v 1", "1", 0},
			{pdb, "*.pdb /v 1", "", 0},
			{pdb, "*.exe /v 1", "", 0},
			{nil, "*.pdb", "", 1},
			{nil, "*.exe", "1", 0},
			{nil, "*.exe /v 2", "", 0},
			{nil, "*.pdb", "", 1},
			{pdb, "*.pdb", "", 0},
			{nil, "*.*", "", 1},
			{nil, "*.exe", "", 0}, // as if the damaged file was deleted
		} {
			s.write(bins+"App.PDB", tt.pdb)
			s.want(`symstore add /s x /t app /f \\largeapp\appserver\bins\`+tt.args, tt.code)
			if got := s.last().Labels[catalog.LabelLeftOut]; got != tt.leftOut {
				t.Errorf("call %d: label %s = %q, want %q", i+1, catalog.LabelLeftOut, got, tt.leftOut)
			}
		}
	})
}

func TestLinkedFolders(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write("lib/lib.dll", symfiletest.PE{Timestamp: 5}.Bytes())
		for link, target := range map[string]string{"out": bins, bins + "lib": "lib", bins + "lib2": "lib", bins + "x86/up": bins, "lib/back": bins, bins + "dead": "none"} {
			if err := os.Symlink(filepath.Join(s.root, target), filepath.Join(s.root, link)); err != nil {
				t.Skip(err)
			}
		}
		s.write("list.txt", []byte(s.root+`\out\*.exe`))
		s.want(`symstore add /f \\out /s x /t app`, 0, output(2, 0, 1))
		s.want(`symstore add /r /f \\out\*.* /s x /t app`, 0, output(4, 0, 1))
		s.want(`symstore add /r /s x /t app /f @`+s.root+"/list.txt", 0, output(2, 0, 0))
	})
}

// TestParallelCalls gives each call its own id and package, also if they have the same product and version.
func TestParallelCalls(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		outs := make([]string, 6)
		var calls sync.WaitGroup
		for i := range outs {
			calls.Go(func() { outs[i] = s.want(fmt.Sprint(addBins, "/v ", i%2), 0, output(2, 0, 1)) })
		}
		calls.Wait()
		for _, out := range outs {
			if id := printedID.FindStringSubmatch(out); len(id) > 0 {
				s.want(`symstore del /s x /i `+id[1], 0)
			}
		}
		if ps := s.c.Packages(t); len(ps) != len(outs) || slices.ContainsFunc(ps, func(p catalog.Package) bool { return p.State != catalog.StateTrashed }) {
			t.Errorf("packages = %+v, want %d deleted ones", ps, len(outs))
		}
	})
}

func TestPublicAndPrivate(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		pdb := symfiletest.PDB{GUID: symid.GUID{3}, Age: 1, Types: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 1, Lines: true}}}
		s.write("b/pri/a.pdb", pdb.Bytes())
		s.write("b/pub/a.pdb", symfiletest.PDB{GUID: pdb.GUID, Age: 1, Flags: 2}.Bytes())
		s.write("b/a.exe", symfiletest.PE{Timestamp: 6}.Bytes())
		const add = `symstore add /r /o /s x /t app `
		s.want(add+`/f \\b /z PUB`, 0, output(2, 0, 1), "Stored pub/a.pdb")
		s.want(add+`/f \\b\pri /h pub`, 0, output(0, 0, 1))
		s.want(add+`/f \\b /z pri`, 0, output(2, 0, 1), "Stored pri/a.pdb")
		s.want(add+`/f \\b /h pub`, 0, output(2, 0, 1), "Stored pub/a.pdb")
	})
}

// TestIndexOfSymStore reads lines that symstore.exe 10.0.25967 wrote with /x, the second with /q.
func TestIndexOfSymStore(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := newShare(t)
		s.write(bins+"a,b.exe", symfiletest.PE{Timestamp: 7}.Bytes())
		s.write("index.txt", []byte(`"bins\a,b.exe","a,b.exe\000000073000","bins\a,b.exe",bin,,,,`+"\r\n"+
			`bins\App.PDB,App.PDB\631A390EB6807AB74C4C44205044422E1,bins\App.PDB,pri,,,,`+"\r\n"))
		const add = `symstore add /yi \\index.txt /g \\largeapp\appserver /s x /t app`
		out := s.want(add, 0, output(2, 0, 0))
		if b, err := os.ReadFile(filepath.Join(s.root, "index.txt")); err != nil || !strings.HasSuffix(string(b), ";Transaction="+printedID.FindStringSubmatch(out)[1]+"\n") {
			t.Errorf("index = %q, %v, want the id at its end", b, err)
		}

		pdb := filepath.Join(s.root, bins, "App.PDB")
		content, err := os.ReadFile(pdb)
		if err == nil {
			err = os.Remove(pdb)
		}
		if err != nil {
			t.Fatal(err)
		}
		s.want(add, 1, output(1, 1, 0), "Desc: App.PDB: ")
		s.write(bins+"App.PD_", cabinet("App.PDB", content))
		s.want(add, 0, output(2, 0, 0))
	})
}

// cabinet returns a cabinet with one small file that is not compressed. Source: [MS-CAB], section 2.
func cabinet(name string, content []byte) []byte {
	le := binary.LittleEndian
	const filesAt = 36 + 8
	dataAt, size := uint32(filesAt+16+len(name)+1), uint32(len(content))
	b := le.AppendUint64(le.AppendUint64([]byte("MSCF\x00\x00\x00\x00"), uint64(dataAt+8+size)), filesAt)
	b = append(b, 3, 1, 1, 0, 1, 0, 0, 0, 0, 0, 0, 0)  // version 1.3, one folder, one file
	b = append(le.AppendUint32(b, dataAt), 1, 0, 0, 0) // one block
	b = append(append(le.AppendUint32(b, size), make([]byte, 12)...), name+"\x00"...)
	return append(le.AppendUint32(le.AppendUint32(b, 0), size<<16|size), content...)
}
