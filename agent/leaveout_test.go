package agent_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/node/nodetest/realnode"
)

// TestLeaveOut pushes given files but for those that are missing or damaged, and allows only what they need.
func TestLeaveOut(t *testing.T) {
	t.Parallel()
	c, dir := newCluster(t, realnode.Start(t), 1), t.TempDir()
	file := func(path string, content []byte) agent.GivenFile {
		local := filepath.Join(dir, strings.ReplaceAll(path, "/", "-"))
		if content != nil {
			if err := os.WriteFile(local, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return agent.GivenFile{Path: path, Local: local, Explicit: true}
	}
	pdb := func(no byte) []byte { return symfiletest.PDB{GUID: symid.GUID{no}, Age: 1}.Bytes() }
	fast := symfiletest.PDB{GUID: symid.GUID{9}, Age: 1, Types: 1, Features: []uint32{0x494E494D}}.Bytes() // /DEBUG:FASTLINK
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.LeaveOut = "app", "1", true
	cfg.Labels = map[string]string{catalog.LabelFolder: "store"} // an import needs no line information
	cfg.Policy = catalog.Policy{Allow: []string{"PDB-FASTLINK", "PDB-TYPES"}}
	cfg.Files = []agent.GivenFile{file("a/app.pdb", pdb(1)), file("b/app.pdb", pdb(2)[:5000]), file("c/app.pdb", nil), file("d/app.pdb", fast), file("e/app.pdb", []byte{})}
	told := &events{}
	r, err := agent.Push(t.Context(), cfg, c.servers(), told)
	if err != nil || r.Verdict != catalog.Good {
		t.Fatalf("Push() = %+v, %v, want good", r, err)
	}
	var left []string
	for _, e := range told.of(agent.EventLeftOut) {
		left = append(left, e.Path)
	}
	slices.Sort(left)
	if want := []string{"b/app.pdb", "c/app.pdb", "e/app.pdb"}; !slices.Equal(left, want) {
		t.Errorf("left out are %q, want %q", left, want)
	}
	if p := c.packages()[0]; p.Files != 2 || p.Policy == nil || !slices.Equal(p.Policy.Allow, []string{"PDB-FASTLINK"}) {
		t.Errorf("package of %d files with the policy %v, want 2 files and PDB-FASTLINK", p.Files, p.Policy)
	}
	cfg.Files = cfg.Files[1:3]
	if _, err := agent.Push(t.Context(), cfg, c.servers(), told); !errors.Is(err, agent.ErrNothing) {
		t.Errorf("Push of damaged files = %v, want ErrNothing", err)
	}
}
