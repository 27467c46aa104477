//go:build linux

package e2e

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/e2e/internal/shareaudit"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/fulltest"
)

var shareSeed = flag.Uint64("share-seed", 1, "of the history in TestShareEqualsHTTP")

// A shareHistory changes a cluster at random. The last of its three nodes has both kinds of share, and stores only some of the blobs.
type shareHistory struct {
	*cluster
	t      *testing.T
	random *rand.Rand
	bucket *buckettest.Server
	guest  string // a token that is limited to the product tools

	modules  []shareaudit.Module
	requests []shareaudit.Request
	packages map[catalog.PackageID]*historyPackage
	builds   int
	cabinets map[[sha256.Size]byte][]byte // what cabextract has made of them
}

type historyPackage struct {
	state  catalog.State
	pushed []shareaudit.Request // with the names as they were pushed
}

// A historyFile is a file of a module, under a name that may differ in case.
type historyFile struct {
	shareaudit.Module
	form shareaudit.Form
	stem string
}

// TestShareEqualsHTTP compares both kinds of share with HTTP after each step of a random history. The slow run has more steps, and adds those
// that have to wait.
func TestShareEqualsHTTP(t *testing.T) {
	t.Parallel()
	need(t, "cabextract")
	h := &shareHistory{
		cluster: &cluster{t: t, dir: diskDir(t)}, t: t, random: rand.New(rand.NewPCG(*shareSeed, 0)), bucket: buckettest.Double(t),
		packages: map[catalog.PackageID]*historyPackage{}, cabinets: map[[sha256.Size]byte][]byte{},
	}
	for i := range 3 {
		n := h.add(fmt.Sprintf("n%d", i+1), "--replicas", "2", "--bucket-credentials-file", h.bucket.CredentialsFile)
		if i > 0 {
			n.flags = append(n.flags, "--join", h.nodes[0].gossip)
		}
	}
	h.keeper().flags = append(h.keeper().flags, "--share-dir", h.share("compressed"), "--share-unpacked-dir", h.share("uncompressed"))
	h.startAll()
	h.guest = strings.TrimSpace(h.do("token", "create", "--role", "push-only", "--product", "tools", "ci").stdout)

	steps := map[string]func(){
		"push": h.pushAny, "delete": h.deleteAny, "undelete": h.undeleteAny, "purge": h.purgeAny, "other spelling": h.respell, "owner changes": h.changeOwner,
		"import": h.importStore, "runtime": h.pushRuntime, "kill": h.killDuringStep, "repair": h.repair, "empty": h.emptyShares,
	}
	names := slices.Sorted(maps.Keys(steps))
	if fulltest.Enabled {
		steps["cold files"], steps["restore"] = h.makeCold, h.restore
		names = slices.Concat(slices.Repeat(names, 4), slices.Repeat([]string{"push", "push", "push", "delete", "undelete", "purge"}, 8), []string{"cold files", "restore"})
	}
	h.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for i, name := range append([]string{"push", "push"}, names...) {
		steps[name]()
		t.Logf("step %d, %s: %d files are served", i, name, h.compare(name))
	}
	eventually(t, "the status says that the shares are up to date", func() error {
		if out := symkeep(t, "cluster", "status", "--server", h.nodes[0].url()).stdout; strings.Count(strings.Join(strings.Fields(out), " "), "on n3: up to date") != 2 {
			return errors.New(out)
		}
		return nil
	})
}

func (h *shareHistory) keeper() *node            { return h.nodes[2] }
func (h *shareHistory) share(kind string) string { return filepath.Join(h.dir, kind) }

func (h *shareHistory) startAll() {
	for _, n := range h.nodes {
		n.start()
	}
	h.awaitHealthy()
}

// awaitHealthy clears the alarm that repeated corruption raises, as an operator would.
func (h *shareHistory) awaitHealthy() {
	h.t.Helper()
	eventually(h.t, "a healthy cluster", func() error {
		st, err := h.nodes[0].status()
		if slices.ContainsFunc(st.Alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmSuspectDisk }) {
			symkeep(h.t, "cluster", "alarms", "clear", "--code", string(catalog.AlarmSuspectDisk), "--server", h.nodes[0].url())
		}
		if err == nil && (!st.Healthy || len(st.Nodes) != len(h.nodes)) {
			err = fmt.Errorf("%d nodes: %q", len(st.Nodes), st.Reasons)
		}
		return err
	})
}

// do runs a command that must succeed.
func (h *shareHistory) do(args ...string) run {
	h.t.Helper()
	return mustRun(h.t, 0, "", append(args, "--server", h.nodes[0].url())...)
}

// compare waits until both shares equal HTTP, and returns the number of requests that are served.
func (h *shareHistory) compare(after string) (served int) {
	h.t.Helper()
	ctx := h.t.Context()
	c := shareaudit.Comparison{Client: http.DefaultClient, URL: h.nodes[0].url(), Extract: h.extract}
	eventually(h.t, fmt.Sprintf("with seed %d, the shares equal HTTP after %q", *shareSeed, after), func() (err error) {
		for _, kind := range []string{"compressed", "uncompressed"} {
			if served, err = c.Compare(ctx, h.share(kind), h.requests); err != nil {
				return err
			}
		}
		for _, p := range h.packages {
			for _, r := range p.pushed {
				if p.state == catalog.StateGood && err == nil {
					err = c.CompareExact(ctx, h.share("uncompressed"), r)
				}
			}
		}
		return err
	})
	return served
}

func (h *shareHistory) extract(cabinet []byte) ([]byte, error) {
	sum := sha256.Sum256(cabinet)
	if h.cabinets[sum] == nil {
		path := filepath.Join(h.dir, "cabinet")
		write(h.t, path, string(cabinet))
		r := command(h.t, "cabextract", "-q", "-p", path)
		if r.code != 0 {
			return nil, fmt.Errorf("cabextract: %s", r.stderr)
		}
		h.cabinets[sum] = []byte(r.stdout)
	}
	return h.cabinets[sum], nil
}

func (h *shareHistory) newModule(name string) shareaudit.Module {
	m := shareaudit.Module{Name: name, No: len(h.modules) + 1}
	h.modules = append(h.modules, m)
	h.requests = append(h.requests, m.Request(shareaudit.DLL), m.Request(shareaudit.FullPDB))
	return m
}

func (h *shareHistory) anyName() string {
	names := []string{"app", "App", "APP", "Engine.Core", "my lib", "Über", "über", "модуль", "a+b%20c"}
	return names[h.random.IntN(len(names))]
}

func (h *shareHistory) newDir() string {
	h.builds++
	return filepath.Join(h.dir, fmt.Sprint("build", h.builds))
}

// push pushes each file from its own directory. The package may fail.
func (h *shareHistory) push(product string, flags []string, files ...historyFile) catalog.PackageID {
	h.t.Helper()
	dir, p := h.newDir(), &historyPackage{state: catalog.StateGood}
	for _, f := range files {
		if err := f.Write(f.form, filepath.Join(dir, fmt.Sprint(f.No)), f.stem); err != nil {
			h.t.Fatal(err)
		}
		if f.form != shareaudit.Breakpad {
			p.pushed = append(p.pushed, shareaudit.Module{Name: f.stem, No: f.No}.Request(f.form))
		}
	}
	return h.pushDir(product, flags, dir, p)
}

func (h *shareHistory) pushDir(product string, flags []string, dir string, p *historyPackage) catalog.PackageID {
	h.t.Helper()
	server := h.nodes[0].url()
	if product == "tools" {
		server = "http://_:" + h.guest + "@" + h.nodes[0].http
	}
	r := symkeep(h.t, slices.Concat([]string{"push", "--json", "--allow", "GEN-NOLINES", "--server", server, "--product", product, "--version", filepath.Base(dir), dir}, flags)...)
	result := lastResult(h.t, r)
	if result.Verdict == "" {
		h.t.Fatalf("push = exit %d without a verdict: %s", r.code, r.stderr)
	}
	if result.Verdict == catalog.Good {
		h.packages[result.Package] = p
	}
	return result.Package
}

func (h *shareHistory) pushAny() {
	var files []historyFile
	for range 1 + h.random.IntN(3) {
		f := historyFile{form: shareaudit.Form(h.random.IntN(int(shareaudit.Forms)))}
		if len(h.modules) > 0 && h.random.IntN(2) == 0 {
			f.Module = h.modules[h.random.IntN(len(h.modules))]
		} else {
			f.Module = h.newModule(h.anyName())
		}
		if f.stem = f.Name; h.random.IntN(8) == 0 {
			f.stem = strings.ToUpper(f.Name)
		}
		if !slices.ContainsFunc(files, func(other historyFile) bool { return other.No == f.No }) {
			files = append(files, f)
		}
	}
	flags := [][]string{nil, {"--branch", "main"}, {"--branch", "fix", "--label", "pr=7"}, {"--deny", "PDB-STRIPPED"}}
	h.push([]string{"app", "app", "tools"}[h.random.IntN(3)], flags[h.random.IntN(len(flags))], files...)
}

// change runs a command on a package. An undeletion may be refused because of a conflict.
func (h *shareHistory) change(verb string, id catalog.PackageID, to catalog.State) {
	h.t.Helper()
	r := symkeep(h.t, "package", verb, string(id), "--server", h.nodes[0].url())
	if r.code == 0 {
		h.packages[id].state = to
	} else if verb != "undelete" {
		h.t.Fatalf("package %s = exit %d: %s", verb, r.code, r.stderr)
	}
}

func (h *shareHistory) changeAny(verb string, to catalog.State, from ...catalog.State) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(h.packages)), func(id catalog.PackageID) bool { return !slices.Contains(from, h.packages[id].state) })
	if len(ids) > 0 {
		h.change(verb, ids[h.random.IntN(len(ids))], to)
	}
}

func (h *shareHistory) deleteAny() { h.changeAny("delete", catalog.StateTrashed, catalog.StateGood) }
func (h *shareHistory) undeleteAny() {
	h.changeAny("undelete", catalog.StateGood, catalog.StateTrashed)
}
func (h *shareHistory) purgeAny() {
	h.changeAny("purge", catalog.StatePurged, catalog.StateGood, catalog.StateTrashed)
}

// respell pushes a stripped PDB, and then the full one under a name in another case.
func (h *shareHistory) respell() {
	m := h.newModule([]string{"Tool", "Ärger"}[h.random.IntN(2)])
	h.push("app", nil, historyFile{m, shareaudit.StrippedPDB, m.Name})
	h.push("app", nil, historyFile{m, shareaudit.FullPDB, strings.ToLower(m.Name)})
}

// changeOwner removes the file through which a product owns an ID. HTTP then serves the PDB that another product's token has pushed.
func (h *shareHistory) changeOwner() {
	m := h.newModule(h.anyName())
	owner := h.push("app", nil, historyFile{m, []shareaudit.Form{shareaudit.DLL, shareaudit.DLL, shareaudit.Breakpad}[h.random.IntN(3)], m.Name})
	h.push("tools", nil, historyFile{m, shareaudit.FullPDB, m.Name})
	hidden := h.compare("a push for another product's ID")
	h.change("delete", owner, catalog.StateTrashed)
	if h.compare("the deletion of the owner") < hidden {
		h.t.Error("the other product's PDB was not hidden before, so the step tests nothing")
	}
	h.change("undelete", owner, catalog.StateGood)
	h.compare("the undeletion of the owner")
	h.change("purge", owner, catalog.StatePurged)
}

// importStore imports a store in which a file is not under its own ID.
func (h *shareHistory) importStore() {
	m, dir := h.newModule("Legacy"), h.newDir()
	wrong, pdb := shareaudit.Request{Name: "Legacy.dll", ID: fmt.Sprintf("%08X12000", 0x6B000000+m.No)}, m.Request(shareaudit.FullPDB)
	h.requests = append(h.requests, wrong)
	err := errors.Join(m.Write(shareaudit.DLL, filepath.Join(dir, wrong.Name, wrong.ID), m.Name), m.Write(shareaudit.FullPDB, filepath.Join(dir, pdb.Name, pdb.ID), m.Name))
	if err != nil {
		h.t.Fatal(err)
	}
	h.do("import", "--product", "old", "--version", filepath.Base(dir), dir)
}

// pushRuntime pushes a .NET runtime, whose debugging library is also served under the runtime's ID.
func (h *shareHistory) pushRuntime() {
	runtime, library, dir := h.newModule("coreclr"), h.newModule("mscordaccore"), h.newDir()
	if err := errors.Join(runtime.Write(shareaudit.DLL, dir, runtime.Name), library.Write(shareaudit.DLL, dir, library.Name)); err != nil {
		h.t.Fatal(err)
	}
	assigned := shareaudit.Request{Name: "mscordaccore.dll", ID: runtime.Request(shareaudit.DLL).ID}
	h.requests = append(h.requests, assigned)
	h.pushDir("app", nil, dir, &historyPackage{catalog.StateGood, []shareaudit.Request{assigned}})
}

// killDuringStep kills the node with the shares while it handles a change. The cluster changes further before the node is back.
func (h *shareHistory) killDuringStep() {
	process, killed := h.keeper().cmd.Process, h.keeper().done
	time.AfterFunc(time.Duration(h.random.IntN(150))*time.Millisecond, func() { process.Kill() })
	h.pushAny()
	<-killed
	h.keeper().kill()
	h.purgeAny()
	h.keeper().start()
	h.awaitHealthy()
}

// repair corrupts the replicas that the share has hard links to, and lets the scrub find them.
func (h *shareHistory) repair() {
	var files []historyFile
	for range 8 { // the node stores two thirds of them
		m := h.newModule("rot")
		files = append(files, historyFile{m, shareaudit.FullPDB, m.Name})
	}
	h.push("app", nil, files...)
	h.compare("a push")
	h.awaitHealthy()
	links, _ := filepath.Glob(filepath.Join(h.share("compressed"), "rot.pdb", "*", "rot.pd_"))
	for _, f := range files {
		sum := fmt.Sprintf("%x", sha256.Sum256(f.Bytes(f.form)))
		path := filepath.Join(h.keeper().dir, "blobs", sum[:2], sum[2:4], sum)
		replica, err := os.Stat(path)
		isLink := func(link string) bool {
			st, err := os.Stat(link)
			return err == nil && os.SameFile(st, replica)
		}
		if err == nil && slices.ContainsFunc(links, isLink) && h.replicas(sum) == 2 {
			content, _ := os.ReadFile(path)
			content[len(content)-10] ^= 1
			os.WriteFile(path, content, 0o644)
			h.t.Log("corrupted a replica")
			break
		}
	}
	symkeep(h.t, "cluster", "repl", "scrub", h.keeper().name, "--wait", "--server", h.nodes[0].url())
}

// replicas counts the nodes that store a blob. If there are more than two, one of them may be about to remove its replica.
func (h *shareHistory) replicas(sum string) (count int) {
	for _, n := range h.nodes {
		if _, err := os.Stat(filepath.Join(n.dir, "blobs", sum[:2], sum[2:4], sum)); err == nil {
			count++
		}
	}
	return count
}

// emptyShares moves one share aside, and removes the visible entries of the other.
func (h *shareHistory) emptyShares() {
	kinds := []string{"compressed", "uncompressed"}
	moved := h.random.IntN(2)
	err := os.Rename(h.share(kinds[moved]), h.newDir())
	entries, _ := filepath.Glob(filepath.Join(h.share(kinds[1-moved]), "[^.]*"))
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(entry))
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// makeCold moves all blobs to the bucket, and lets the shares download them again. Later pushes become cold too.
func (h *shareHistory) makeCold() {
	h.do("bucket", "set", h.bucket.URL, "--keep-local", "1s", "--allow-unversioned")
	eventually(h.t, "cold files", func() error {
		st, err := h.nodes[0].status()
		if err == nil && (st.Bucket == nil || st.Bucket.ColdBytes == 0) {
			err = fmt.Errorf("bucket: %+v", st.Bucket)
		}
		return err
	})
	h.emptyShares()
}

// restore replaces the cluster with a backup of it, as the manual describes.
func (h *shareHistory) restore() {
	file, blobs := h.newDir(), h.newDir()
	h.do("backup", "save", file, "--blobs", blobs)
	for _, n := range h.nodes {
		n.kill()
		os.RemoveAll(n.dir)
	}
	os.RemoveAll(h.share("compressed"))
	os.RemoveAll(h.share("uncompressed"))
	mustRun(h.t, 0, "", "backup", "restore", file, "--blobs", blobs, "--data-dir", h.nodes[0].dir)
	h.startAll()
}
