package agent_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/node/nodetest/realnode"
)

// pushIndexed pushes a PDB with a source index, after it has appended a text to the PDB. It also returns the path of the PDB. The
// name of the source file has three bytes.
func pushIndexed(t *testing.T, source, appended string) (api.Result, string) {
	t.Helper()
	pdb := symfiletest.PDB{GUID: symid.GUID{1}, Age: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 64, Lines: true}}}.Bytes()
	pdb = bytes.ReplaceAll(pdb, []byte("a.c"), []byte(source))
	dir := tree(t, map[string]string{"app.pdb": string(pdb) + appended})
	cfg := config(dir)
	cfg.Sources = &agent.Sources{Index: "http://symbols", Roots: []agent.SourceRoot{{From: ".", To: tree(t, map[string]string{"src/" + source: "int x;\n"})}}}
	r, err := agent.Push(t.Context(), cfg, newCluster(t, realnode.Start(t), 1).servers(), &events{})
	if err != nil || len(r.Files) != 2 {
		t.Fatalf("Push = %+v, %v, want a PDB and its source file", r, err)
	}
	return r, filepath.Join(dir, "app.pdb")
}

// Build tools need a file that exists, so a result does not name the temporary copy.
func TestIndexedResultNamesLocalFile(t *testing.T) {
	r, local := pushIndexed(t, "a.c", "")
	if f := r.Files[0]; !strings.Contains(r.Sources.Note, "1 PDB indexed") || f.Local != local {
		t.Errorf("the PDB is in %q, and the note is %q; want an indexed PDB in %q", f.Local, r.Sources.Note, local)
	}
}

func TestIndexDoesNotHideDamage(t *testing.T) {
	r, _ := pushIndexed(t, "a.c", "part of a block")
	if got := codes(r.Files[0].Findings); r.Verdict != catalog.Failed || !slices.Contains(got, "error PDB-TRUNC") {
		t.Errorf("Push = %s with %q, want failed by PDB-TRUNC", r.Verdict, got)
	}
}

func TestIndexBeyondASCIIHasNote(t *testing.T) {
	if r, _ := pushIndexed(t, "äc", ""); !strings.Contains(r.Sources.Note, "tools that require UTF-8") {
		t.Errorf("note = %q, want the limit of an index in code pages", r.Sources.Note)
	}
}
