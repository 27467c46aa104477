package lookup_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// elfBuilds returns a stripped library, the whole library and its debug file.
func elfBuilds(t *testing.T, module int) []*build {
	old, _ := hex.DecodeString("73a9d786065a824045e602818939a32deb15d8a7")
	id := append([]byte{byte(module)}, old[1:]...)
	read := func(name, as string) partstest.File {
		b, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/" + name))
		if err != nil {
			t.Fatal(err)
		}
		return partstest.File{Path: as, Bytes: bytes.ReplaceAll(b, old, id)}
	}
	image, debug := fmt.Sprintf("/buildid/%x/executable", id), fmt.Sprintf("/buildid/%x/debuginfo", id)
	return []*build{
		{read("tiny.stripped", "lib.so"), module, map[string]int{image: 1}},
		{read("tiny.so", "lib.so"), module, map[string]int{image: 2, debug: 2}},
		{read("tiny.debug", "lib.debug"), module, map[string]int{debug: 2}},
	}
}

// pdbBuilds returns a public PDB and two private ones.
func pdbBuilds(module int) []*build {
	public := symfiletest.PDB{GUID: symid.GUID{1, byte(module)}, Age: 1, Flags: 2}
	private := symfiletest.PDB{GUID: public.GUID, Age: 1, Types: 3, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 100, Lines: true}}}
	other := private
	other.Types++
	path := "/" + symid.PDBKey("lib.pdb", symid.DebugID{GUID: public.GUID, Age: 1}).Paths()[0]
	return []*build{
		{partstest.File{Path: "lib.pdb", Bytes: public.Bytes()}, module, map[string]int{path: 1}},
		{partstest.File{Path: "lib.pdb", Bytes: private.Bytes()}, module, map[string]int{path: 2}},
		{partstest.File{Path: "lib.pdb", Bytes: other.Bytes()}, module, map[string]int{path: 2}},
	}
}

// bestReaders includes the scopes of all tokens in pushOne, because a pusher also reads its products.
var bestReaders = []catalog.Limit{nil, {"a"}, {"b"}, {"c"}, {"a", "b"}, {"a", "c"}, {"b", "c"}}

// A bestRun makes the same changes to a node and to the model.
type bestRun struct {
	*partstest.Server
	bestModel
	rnd      *rand.Rand
	builds   []*build
	secrets  []string          // of bestReaders
	upstream map[string]*build // by path
	own      map[string]*build // the same at an own upstream
}

// A bestRequest is the number of a reader, and a path.
type bestRequest struct {
	reader int
	path   string
}

// TestBestFile pushes files with shared ids with all kinds of tokens, deletes, undeletes and applies retention. After each step, each
// reader has to get what the model says.
func TestBestFile(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(1, 8)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				r := &bestRun{Server: partstest.StartWithoutLines(t), rnd: rand.New(rand.NewPCG(seed, 14)), builds: slices.Concat(elfBuilds(t, 0), elfBuilds(t, 1), pdbBuilds(2))}
				r.order, r.upstream, r.own = map[int][]string{}, map[string]*build{}, map[string]*build{}
				for _, limit := range bestReaders {
					secret, _ := r.AddToken(access.Debugger, catalog.Grant{Role: catalog.RoleReader, Products: limit})
					r.secrets = append(r.secrets, secret)
				}
				defer r.addUpstream(catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolDebuginfod}, r.builds[2], r.upstream)()
				defer r.addUpstream(catalog.Upstream{Name: "former", Protocol: catalog.ProtocolDebuginfod, Own: true}, r.builds[5], r.own)()
				r.PushWith(catalog.Limit{"first"}, "first", "1", partstest.Breakpad(1, 100)) // the catalog records owners from the first limited push on
				answers := r.compare()
				for step := range 45 {
					answers = r.step(step, answers)
				}
			})
		})
	}
}

func (r *bestRun) addUpstream(u catalog.Upstream, b *build, offers map[string]*build) (remove func()) {
	v, remove := r.AddVendor(u)
	for path := range b.quality {
		v.Offer(path, b.Bytes)
		offers[path] = b
	}
	return remove
}

func (r *bestRun) step(step int, before map[bestRequest]*build) map[bestRequest]*build {
	op := r.rnd.IntN(10)
	switch {
	case op < 5 || len(r.packages) == 0:
		return r.pushOne(step, before)
	case op == 5:
		r.applyRules()
		return r.compare()
	}
	p := r.packages[len(r.packages)-1-r.rnd.IntN(min(8, len(r.packages)))]
	r.T.Logf("deleting or undeleting %s, good: %t", p.id, p.good)
	var cmd raftfsm.Command = raftfsm.UndeletePackage{Package: p.id, LimitedTo: p.token}
	if p.good {
		cmd = raftfsm.DeletePackage{Package: p.id}
		defer r.checkPlan(p, before)()
	}
	switch _, err := r.Cluster.Propose(r.T.Context(), cmd); {
	case err != nil && (p.good || p.Path != "lib.pdb" || !errors.Is(err, catalog.ErrConflict)): // the two private PDBs conflict
		r.T.Fatal(err)
	case p.good:
		p.good = false
	case err == nil:
		r.admit(p, true, func(path string) bool { return before[bestRequest{0, path}] == p.build })
	}
	return r.compare()
}

// checkPlan plans the deletion of a package. Its result expects that the plan has named each package whose readers lost something.
func (r *bestRun) checkPlan(doomed *modelPackage, before map[bestRequest]*build) (check func()) {
	needs, err := r.FSM.Trace(r.T.Context(), []catalog.PackageID{doomed.id}, view.TraceDeletion)
	if err != nil {
		r.T.Fatal(err)
	}
	losses, owners := needs.Losses(), r.owners(before)
	return func() {
		losers := r.losers(before, owners)
		for _, l := range losses {
			if losers[l.Package] == "" && r.owner(doomed.module) == owners[doomed.module] {
				r.T.Errorf("the plan has the loss %+v, but no reader gets less", l)
			}
			delete(losers, l.Package)
		}
		if len(losers) > 0 {
			r.T.Errorf("the plan lacks the losses %v", losers)
		}
	}
}

func (r *bestRun) owners(answers map[bestRequest]*build) map[int]string {
	owners := map[int]string{}
	for _, b := range answers {
		owners[b.module] = r.owner(b.module)
	}
	return owners
}

// losers returns the good packages of which a reader has lost debug information or the program, each with an example.
func (r *bestRun) losers(before map[bestRequest]*build, owners map[int]string) map[catalog.PackageID]string {
	losers := map[catalog.PackageID]string{}
	for q, b := range before {
		reader, want := bestReaders[q.reader], b.quality[q.path]
		if strings.HasSuffix(q.path, "/executable") {
			want = 1
		}
		_, got := r.best(reader, q.path)
		for _, p := range r.packages {
			if got < want && p.good && p.module == b.module && !reader.Excludes(p.product) &&
				(len(reader) == 1 || r.owner(b.module) == owners[b.module]) { // the readers of a new owner are protected, too
				losers[p.id] = fmt.Sprintf("%s for %q", q.path, reader)
			}
		}
	}
	return losers
}

// pushOne expects that no reader gets less after a push.
func (r *bestRun) pushOne(step int, before map[bestRequest]*build) map[bestRequest]*build {
	products := []string{"a", "b", "c"}
	r.rnd.Shuffle(3, func(i, j int) { products[i], products[j] = products[j], products[i] })
	p := &modelPackage{build: r.builds[r.rnd.IntN(len(r.builds))], product: products[0], token: []catalog.Limit{nil, products[:1], products[:1], products[:2]}[r.rnd.IntN(4)]}
	pushed, findings := r.PushWith(p.token, p.product, fmt.Sprint(step), p.File)
	r.T.Logf("%s: build %d for %s with a token for %q is %s", pushed.ID, slices.Index(r.builds, p.build), p.product, p.token, pushed.State)
	if p.id = pushed.ID; pushed.State == catalog.StateGood {
		r.packages = append(r.packages, p)
		r.admit(p, false, func(path string) bool { return before[bestRequest{0, path}] == p.build })
	} else if p.Path != "lib.pdb" || !strings.Contains(findings, "GEN-CONFLICT") {
		r.T.Fatalf("the push has failed: %s", findings)
	}
	if slices.Contains(slices.Collect(maps.Values(p.guest)), true) != strings.Contains(findings, "belongs to product") {
		r.T.Fatalf("guest: %v, but the findings are %s", p.guest, findings)
	}
	after := r.compare()
	for q, b := range before {
		if after[q] == nil || after[q].quality[q.path] < b.quality[q.path] {
			r.T.Fatalf("reader %q gets less for %s after the push", bestReaders[q.reader], q.path)
		}
	}
	return after
}

// applyRules expects that no reader of a package that stays loses debug information or the program.
func (r *bestRun) applyRules() {
	before := r.compare()
	owners := r.owners(before)
	_, setErr := r.Retention.SetRetention(r.T.Context(), api.RetentionRequest{Rules: &[]string{"last=1"}})
	deleted, applyErr := r.Retention.ApplyRetention(r.T.Context())
	_, clearErr := r.Retention.SetRetention(r.T.Context(), api.RetentionRequest{Rules: &[]string{}})
	if err := errors.Join(setErr, applyErr, clearErr); err != nil {
		r.T.Fatal(err)
	}
	r.T.Logf("the rules have deleted %d packages", deleted)
	for _, p := range r.packages {
		row, _ := r.FSM.Package(p.id)
		p.good = row.State == catalog.StateGood
	}
	if losers := r.losers(before, owners); len(losers) > 0 {
		r.T.Fatalf("the rules have caused the losses %v", losers)
	}
}

// compare requests all paths as each reader, and returns the answers that came from packages.
func (r *bestRun) compare() map[bestRequest]*build {
	answers, paths := map[bestRequest]*build{}, map[string]int{}
	for _, b := range r.builds {
		maps.Copy(paths, b.quality)
	}
	for path := range paths {
		for i, reader := range bestReaders {
			want, quality := r.best(reader, path)
			if b := r.upstream[path]; quality == 0 && b != nil {
				want = append(want, b)
			}
			if b := r.own[path]; quality == 0 && b != nil && reader == nil {
				want = append(want, b)
			}
			status, body := r.Get("/t/" + r.secrets[i] + path)
			got := slices.IndexFunc(r.builds, func(b *build) bool { return bytes.Equal(b.Bytes, body) })
			if len(want) == 0 && status != http.StatusNotFound || len(want) > 0 && (got < 0 || !slices.Contains(want, r.builds[got])) {
				r.T.Fatalf("reader %q gets %d with build %d for %s, want quality %d; the order is %v", reader, status, got, path, quality, r.order)
			}
			if quality > 0 {
				answers[bestRequest{i, path}] = r.builds[got]
			}
			l, _ := symid.ParseLookup(path[1:]) // the share and the metadata of debuginfod use Lookup
			listed, err := r.FSM.Within(catalog.Scope{Products: reader}).Lookup(l.Keys[0].Index())
			if err != nil || (len(listed) > 0) != (quality > 0) || quality > 0 && listed[0].Digest != r.builds[got].Entry().SHA256 {
				r.T.Fatalf("Lookup of %s for %q = %+v, %v, want build %d first", path, reader, listed, err, got)
			}
		}
	}
	return answers
}

// TestUnreadableLines expects that find, the release check and the push say who gets no lines.
func TestUnreadableLines(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, lib := partstest.StartWithoutLines(t), elfBuilds(t, 0)
		wantGap := func(want bool) {
			t.Helper()
			for _, reader := range []catalog.Limit{nil, {"app"}} {
				r, err := n.Releases.CheckRelease(access.WithScope(t.Context(), catalog.Scope{Products: reader}), api.ReleaseRequest{Product: "app", Version: "1"})
				if err != nil || r.Complete == want || strings.Contains(fmt.Sprint(r.Gaps), "access to all products") != want {
					t.Errorf("gaps for %q = %+v, %v, want a gap: %t", reader, r.Gaps, err, want)
				}
			}
		}
		first, _ := n.PushWith(nil, "installer", "1", lib[0].File)
		n.PushWith(catalog.Limit{"app"}, "app", "1", lib[1].File)
		wantGap(true)
		for path := range lib[1].quality {
			if got, err := n.Explainer.FindKeys(t.Context(), []api.FindQuery{{Q: path[1:]}}); err != nil || !strings.Contains(got[0].Text, "scoped to app") || !strings.Contains(got[0].Next, "both products") {
				t.Errorf("find %s = %+v, %v, want the reason and the remedy", path, got, err)
			}
		}
		if _, err := n.Cluster.Propose(t.Context(), raftfsm.DeletePackage{Package: first.ID}); err != nil {
			t.Fatal(err)
		}
		wantGap(false)

		for i, reader := range []catalog.Limit{{"other"}, {"game", "app"}, {"game"}} {
			n.AddToken(access.Debugger, catalog.Grant{Role: catalog.RoleReader, Products: reader})
			if p, findings := n.PushWith(nil, "game", fmt.Sprint(i), lib[0].File); p.State != catalog.StateGood || strings.Contains(findings, "GEN-READERS") != (i == 2) {
				t.Errorf("with a reader of %q, the push is %s with %s", reader, p.State, findings)
			}
		}
	})
}
