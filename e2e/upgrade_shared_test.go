//go:build linux && upgrade

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// TestUpgradeSharedIDs pushes private and public PDBs with limited tokens, to old nodes and to a mixed cluster. All nodes must compute
// the same catalog. After the raise, each reader must get its best file without another push.
func TestUpgradeSharedIDs(t *testing.T) {
	c := &cluster{t: t, dir: diskDir(t)}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := c.add(name)
		if n.bin = os.Getenv("SYMKEEP_OLD_BIN"); name != "n1" {
			n.flags = []string{"--join", c.nodes[0].gossip}
		}
		n.start()
	}
	c.waitHealthy(3)
	base, url := c.feature(), c.nodes[0].url()
	if base < raftfsm.FeatureOwners {
		t.Skip("the old version has no owners of ids")
	}
	run := func(args ...string) string {
		return strings.TrimSpace(mustRun(t, 0, "", append(args, "--server", url)...).stdout)
	}
	write := func(name string, b []byte) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	tokens := map[string]string{"both": write("token", []byte(run("token", "create", "--role", "pusher", "both")))}
	for _, product := range []string{"app", "public"} {
		tokens[product] = write("token", []byte(run("token", "create", "--role", "pusher", "--product", product, product)))
	}
	pdb := func(id byte, product string) []byte {
		if product == "public" {
			return symfiletest.PDB{GUID: symid.GUID{id}, Age: 1, Flags: 2}.Bytes()
		}
		return symfiletest.PDB{GUID: symid.GUID{id}, Age: 1, Types: 3, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 100, Lines: true}}}.Bytes()
	}
	var forAll []string // the product whose file readers without a limit get, for each id
	pushAll := func() {
		for _, tt := range [][3]string{{"app", "public", "both"}, {"app", "public", "public"}, {"public", "app", "app"}} {
			forAll = append(forAll, tt[0])
			id := byte(len(forAll))
			run("push", "--product", tt[0], "--version", "1", "--token-file", tokens[tt[0]], write("a.pdb", pdb(id, tt[0])))
			run("push", "--product", tt[1], "--version", "1", "--token-file", tokens[tt[2]], write("a.pdb", pdb(id, tt[1])))
		}
	}
	pushAll()
	for i, n := range c.nodes {
		if i == 1 {
			pushAll()
		}
		n.stop() // after its start, the node compares its rows with those of the others
		n.bin = bin
		n.start()
		eventually(t, n.name+" is ready", n.ready)
		c.waitHealthy(3)
	}
	for range raftfsm.MaxFeature - base {
		run("cluster", "feature", "raise")
	}
	get := func(prefix string, id byte, product string) error {
		resp, err := http.Get(url + prefix + "/" + symid.PDBKey("a.pdb", symid.DebugID{GUID: symid.GUID{id}, Age: 1}).Paths()[0])
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); !bytes.Equal(body, pdb(id, product)) {
			return fmt.Errorf("PDB %d: %s, %v, want the file of %s", id, resp.Status, err, product)
		}
		return nil
	}
	app, public := run("token", "create", "--debugger", "--product", "app", "team"), run("token", "create", "--debugger", "--product", "public", "customers")
	for i, product := range forAll {
		id := byte(i + 1)
		eventually(t, "each reader gets its best file", func() error {
			return errors.Join(get("/t/"+app, id, "app"), get("/t/"+public, id, "public"), get("", id, product))
		})
	}
	t.Log(run("cluster", "check"))
}
