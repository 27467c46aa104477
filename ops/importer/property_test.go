package importer_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
)

// TestRandomHistories checks the promises of import for random stores, with damage, repairs, deletions in the cluster,
// interruptions and two importers at once:
//   - after exit status 0, every readable file is served, unless somebody deleted it in the cluster
//   - the exit status is 0 if nothing is damaged
//   - no file is imported twice for one transaction, or twice as a loose file, so no deleted file comes back
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(6, 150)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				h := newHistory(t, seed)
				h.addTransaction()
				steps := []func(){
					h.addTransaction, h.addTransaction, func() { h.addFile() }, h.damage, h.damage, h.repair, h.delete, h.delete,
					h.importOnce, h.importOnce, h.interrupt, h.interrupt, h.importTwice,
				}
				for range 14 {
					steps[h.rand.IntN(len(steps))]()
				}
				for len(h.damaged) > 0 {
					h.repair()
				}
				h.check(run(t, h.c, h.mounted()...), true)
			})
		})
	}
}

// A history is a store and a cluster, and what the test knows about them.
type history struct {
	t            *testing.T
	rand         *rand.Rand
	c            *cluster
	store, share *store
	tiered       float64 // share of the files that are in a tier
	files        []storedFile
	damaged      map[string][]byte // the right content, by the path on this machine
	paths        map[catalog.PackageID][]string
}

type storedFile struct {
	key    string // name/id
	folder string // in the store: the key, perhaps with a tier
	local  string // has the bytes
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), c: newCluster(t), store: newStore(t), share: newStore(t),
		damaged: map[string][]byte{}, paths: map[catalog.PackageID][]string{},
	}
	if h.tiered = []float64{0, 0.5, 1}[h.rand.IntN(3)]; h.tiered > 0 && h.rand.IntN(4) > 0 {
		h.store.write("index2.txt", nil)
	}
	return h
}

// addFile stores a new file in a random form.
func (h *history) addFile() storedFile {
	no := len(h.files)
	name := fmt.Sprintf("%s%d.pdb", []string{"App", "lib", "a.b"}[h.rand.IntN(3)], h.rand.IntN(2))
	key, content := pdb(name, byte(no))
	f := storedFile{key: key, folder: key}
	if h.rand.Float64() < h.tiered {
		f.folder = strings.TrimSuffix(name[:2], ".") + "/" + key
	}
	var at string
	onDisk, in := f.folder, h.store
	if h.rand.IntN(4) == 0 {
		onDisk = strings.ToLower(onDisk)
	}
	switch h.rand.IntN(6) {
	case 0:
		at, content = onDisk+"/"+symid.PackedName(name), packed(h.t, name, content)
	case 1:
		in, at = h.share, fmt.Sprintf("%d/%s", no, name)
		h.store.write(onDisk+"/file.ptr", fmt.Appendf(nil, `PATH:\\builds\drop\%d\%s`, no, name))
	case 2:
		in, at = h.share, fmt.Sprintf("%d/%s", no, name)
		h.store.write(onDisk+"/file.ptr", fmt.Appendf(nil, `%s\%d\%s`, filepath.Base(h.share.root), no, name))
	default:
		at = onDisk + "/" + name
	}
	in.write(at, content)
	f.local = filepath.Join(in.root, at)
	h.files = append(h.files, f)
	h.t.Logf("add %s at %s", key, f.local)
	return f
}

// addTransaction publishes new files, and perhaps an old one again.
func (h *history) addTransaction() {
	var keys []string
	if len(h.files) > 0 && h.rand.IntN(2) == 0 {
		keys = append(keys, h.files[h.rand.IntN(len(h.files))].folder)
	}
	for range 1 + h.rand.IntN(2) {
		keys = append(keys, h.addFile().folder)
	}
	h.store.add("app", fmt.Sprint(h.rand.IntN(3)), keys...)
	h.t.Logf("transaction %d has %q", h.store.last, keys)
}

// damage cuts, empties or removes a file, or removes the list of a transaction.
func (h *history) damage() {
	local, how := h.files[h.rand.IntN(len(h.files))].local, h.rand.IntN(4)
	if how == 3 {
		local = filepath.Join(h.store.root, "000Admin", fmt.Sprintf("%010d", 1+h.rand.IntN(h.store.last)))
	}
	if h.damaged[local] != nil {
		return
	}
	content, err := os.ReadFile(local)
	if err == nil && how < 2 {
		err = os.Truncate(local, int64(how*len(content)/2))
	} else if err == nil {
		err = os.Remove(local)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.damaged[local] = content
	h.t.Logf("damage %d to %s", how, local)
}

func (h *history) repair() {
	locals := slices.Sorted(maps.Keys(h.damaged))
	if len(locals) == 0 {
		return
	}
	local := locals[h.rand.IntN(len(locals))]
	if err := os.WriteFile(local, h.damaged[local], 0o600); err != nil {
		h.t.Fatal(err)
	}
	delete(h.damaged, local)
	h.t.Logf("repair %s", local)
}

// delete purges a good package. The choice does not depend on the order of concurrent pushes.
func (h *history) delete() {
	good := slices.DeleteFunc(h.c.Packages(h.t), func(p catalog.Package) bool { return p.State != catalog.StateGood })
	slices.SortStableFunc(good, func(a, b catalog.Package) int {
		return strings.Compare(a.Labels["symstore-id"], b.Labels["symstore-id"])
	})
	if n := h.rand.Int(); len(good) > 0 {
		h.c.purge(good[n%len(good)].ID)
		h.t.Logf("purge %s", good[n%len(good)].ID)
	}
}

func (h *history) mounted() []string {
	return []string{h.store.root, "--mount", `\\builds\drop=` + h.share.root}
}

// arguments returns those of a run, which sometimes lack --mount.
func (h *history) arguments() (args []string, mounted bool) {
	if h.rand.IntN(3) == 0 {
		return []string{h.store.root}, false
	}
	return h.mounted(), true
}

func (h *history) importOnce() {
	args, mounted := h.arguments()
	h.check(run(h.t, h.c, args...), mounted)
}

// interrupt stops a run at a random request, which the cluster may or may not get.
func (h *history) interrupt() {
	ctx, stop := context.WithCancel(h.t.Context())
	defer stop()
	var left atomic.Int64
	left.Store(3 + h.rand.Int64N(20))
	lost := h.rand.IntN(2) == 0
	door := h.c.Proxy(h.t, func(w http.ResponseWriter, r *http.Request) bool {
		n := left.Add(-1)
		if n > 0 || n == 0 && !lost {
			h.c.Forward(w, r)
		}
		if n <= 0 {
			stop()
			realnode.DropConnection()
		}
		return true
	})
	args, mounted := h.arguments()
	got := runAt(ctx, h.t, door.URL, time.Second, args...)
	door.Close() // waits for the requests of the run
	h.check(got, mounted && ctx.Err() == nil)
}

func (h *history) importTwice() {
	var got [2]outcome
	var mounted [2]bool
	var both sync.WaitGroup
	for i := range got {
		var args []string
		args, mounted[i] = h.arguments()
		both.Go(func() { got[i] = runAt(h.t.Context(), h.t, h.c.url, patience, args...) })
	}
	both.Wait()
	for i := range got {
		h.check(got[i], mounted[i])
	}
}

// check checks the promises after a run. complete says that the run had --mount and was not interrupted.
func (h *history) check(got outcome, complete bool) {
	h.t.Logf("import = exit %d:\n%s", got.code, got.text)
	if complete && len(h.damaged) == 0 && got.code != 0 {
		h.t.Fatal("nothing is damaged, want exit status 0")
	}
	imported := map[string]bool{}
	inSeries := map[[2]string]bool{}
	for _, p := range h.c.Packages(h.t) {
		if p.State == catalog.StateFailed || p.State == catalog.StateTrashed {
			h.t.Fatalf("package %s has failed, but damaged files must not reach the cluster", p.ID)
		}
		if p.State != catalog.StateGood && p.State != catalog.StatePurged {
			continue
		}
		if h.paths[p.ID] == nil {
			h.paths[p.ID] = pathsOf(h.t, h.c, p.ID)
		}
		for _, file := range h.paths[p.ID] {
			key := symid.Lower(path.Dir(file))
			place := [2]string{p.Labels["symstore-id"], key}
			if inSeries[place] {
				h.t.Fatalf("package %s has %s, which was imported before", p.ID, file)
			}
			inSeries[place], imported[key] = true, true
		}
	}
	for _, f := range h.files {
		if got.code == 0 && h.damaged[f.local] == nil && !imported[symid.Lower(f.key)] {
			h.t.Fatalf("%s is neither served nor deleted", f.key)
		}
	}
}
