package node

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/upstream"
)

var (
	formerServer = catalog.Upstream{Name: "former", Protocol: catalog.ProtocolSymSrv, Own: true}
	otherTeam    = catalog.Scope{Products: catalog.Limit{"racing"}}
)

// otherBuild returns a Breakpad file with the same name and another id.
func (f content) otherBuild() content {
	return content{f.path, []byte(strings.Replace(string(f.bytes), "0 lib", "1 lib", 1))}
}

// fetches checks whether a scope gets a file from the upstreams.
func (n *testNode) fetches(scope catalog.Scope, f content, want bool) {
	n.t.Helper()
	l, _ := symid.ParseLookup(f.lookup())
	var got upstream.Result
	if find := n.upstreams.FinderWithin(scope, l.Keys[0]); find != nil {
		got = find("", upstream.Wait{Until: time.Now().Add(time.Minute), Patience: time.Minute})
	}
	if (got.File != nil) != want {
		n.t.Fatalf("%s for %+v on %s = %+v, want a file: %t", f.path, scope, n.cfg.Name, got, want)
	}
	if want {
		_, release, err := n.upstreams.Materialize(n.t.Context(), f.digest())
		if err != nil {
			n.t.Fatal(err)
		}
		release()
	}
}

func (n *testNode) addSite(other *testNode) {
	n.t.Helper()
	if _, err := n.c.AddUpstream(n.t.Context(), api.AddUpstreamRequest{Upstream: catalog.Upstream{Name: other.cfg.Name, URL: other.c.Base(), Own: true}}); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) purgeNow(id catalog.PackageID) {
	n.t.Helper()
	if err := n.c.Purge(n.t.Context(), id, api.DeleteRequest{}); err != nil {
		n.t.Fatal(err)
	}
}

func TestOwnUpstream(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		inSteps(t, startClusterWithoutLines(t, 3), []step{
			{"former server", testFormerServer},
			{"stripped PDB", testOwnHasBetterPDB},
			{"purge", testPurgeBeatsOwn},
			{"cached private name", testCachedPrivateName},
			{"wildcard", testWildcardGivesNoRights},
		})
	})
}

func testFormerServer(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, formerServer)
	defer remove()
	f := breakpad(1, 100)
	old := f.otherBuild()
	nodes[0].push("new", f)
	nodes[1].misses(old.lookup())
	v.offer(old.lookup(), old.bytes)
	time.Sleep(6 * time.Second)
	for _, n := range nodes {
		n.serves(old)
		n.fetches(otherTeam, old, false)
	}
	v.wantRequests(old.lookup(), 2)

	v.handle(old.lookup(), hangs)
	time.Sleep(time.Minute)
	for _, n := range nodes {
		n.serves(old)
	}
}

func testWildcardGivesNoRights(t *testing.T, nodes []*testNode) {
	_, remove := addVendor(t, nodes, catalog.Upstream{Name: "inner", Protocol: catalog.ProtocolSymSrv, Only: []string{"*"}})
	defer remove()
	debugFile := symid.BuildIDKey("01234567890123456789", symid.Debuginfo, "")
	if nodes[0].upstreams.FinderWithin(catalog.Scope{}, debugFile) == nil || nodes[0].upstreams.FinderWithin(otherTeam, debugFile) != nil {
		t.Error("want the upstream to be asked for ELF debug files, but not for a limited token")
	}
}

func testOwnHasBetterPDB(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, formerServer)
	defer remove()
	full := symfiletest.PDB{GUID: symid.GUID{7}, Age: 1, Types: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 40, Lines: true}}}
	path := "/" + symid.PDBKey("a.pdb", symid.DebugID{GUID: full.GUID, Age: 1}).Paths()[0]
	v.offer(path, full.Bytes())
	nodes[0].push("installer", content{"a.pdb", symfiletest.PDB{GUID: full.GUID, Age: 1, Flags: 2}.Bytes()})
	if status, body := nodes[0].get(path); string(body) != string(full.Bytes()) {
		t.Errorf("GET %s = %d with %d bytes, want the private PDB of the upstream", path, status, len(body))
	}
}

func testPurgeBeatsOwn(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, formerServer)
	defer remove()
	n, cached, longer := nodes[0], breakpad(2, 100), breakpad(3, 200)
	bare := breakpad(4, 200)
	bare.bytes = []byte(strings.Replace(string(bare.bytes), "FILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", "", 1))
	all := []content{cached, longer, bare}
	for _, f := range all {
		v.offer(f.lookup(), f.bytes)
	}
	n.serves(cached)
	n.purgeNow(n.push("secret", cached, breakpad(3, 100), bare))
	for range 2 { // before and after the rows of the package are removed
		for _, f := range all {
			n.misses(f.lookup())
			n.explains(f.lookup(), upstream.Skipped, "purged")
		}
		time.Sleep(6 * time.Minute)
	}
	full := breakpad(4, 200)
	v.offer(full.lookup(), full.bytes)
	n.serves(full) // only its stripped copy was purged
}

func testCachedPrivateName(t *testing.T, nodes []*testNode) {
	v, remove := addVendor(t, nodes, symbolStore)
	defer remove()
	f := breakpad(5, 100)
	old := f.otherBuild()
	v.offer(f.lookup(), f.bytes)
	v.offer(old.lookup(), old.bytes)
	nodes[0].fetches(otherTeam, f, true)
	advice := func(scope catalog.Scope) string {
		answers, err := nodes[0].explainer.FindKeys(access.WithScope(t.Context(), scope), []api.FindQuery{{Q: old.lookup()}})
		if err != nil {
			t.Fatal(err)
		}
		return answers[0].Text + answers[0].Next
	}
	before := advice(otherTeam)
	nodes[0].push("whole folder", f)
	time.Sleep(time.Second)
	for _, n := range nodes {
		n.fetches(otherTeam, f, true)
		n.misses(old.lookup())
	}
	if after := advice(otherTeam); after != before {
		t.Errorf("the push of another product changed %q to %q", before, after)
	}
	if got := advice(catalog.Scope{}); !strings.Contains(got, "vendor "+v.URL+" --own --replace") || !strings.Contains(got, "symkeep upstream public lib5.so") {
		t.Errorf("find = %q, want the commands that release the name", got)
	}
	if got, err := nodes[0].c.Find(t.Context(), api.FindQuery{Q: old.lookup()}); err != nil || !strings.Contains(got.Remedy, "--own") {
		t.Errorf("find = %+v, %v, want the remedy for the summary of a dump too", got, err)
	}
	_, removeOwn := addVendor(t, nodes, formerServer)
	defer removeOwn()
	for _, n := range nodes {
		n.fetches(otherTeam, f, true)
	}
	v.wantRequests("lib5", 1)
}

func TestSitesNameEachOther(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		a, b := startCluster(t, 1)[0], newTestNode(t, "second")
		b.start()
		awaitHealthy(t, b)
		a.addSite(b)
		b.addSite(a)
		v, remove := addVendor(t, []*testNode{a}, symbolStore)
		defer remove()
		atA, atB, foreign := breakpad(1, 100), breakpad(2, 100), breakpad(3, 100)
		var clients sync.WaitGroup
		for _, n := range []*testNode{a, b} {
			clients.Go(func() {
				if took := n.misses(atA.lookup()); took > time.Second {
					t.Errorf("a miss at %s took %v", n.cfg.Name, took)
				}
			})
		}
		clients.Wait()
		id := a.push("a", atA)
		b.push("b", atB)
		v.offer(foreign.lookup(), foreign.bytes)
		time.Sleep(6 * time.Second)
		a.serves(atB)
		b.serves(atA)
		b.serves(foreign)
		b.misses(atB.otherBuild().lookup())
		v.wantRequests("lib2", 0)

		a.purgeNow(id)
		a.misses(atA.lookup())
		cleaned := breakpad(1, 300)
		id = a.push("cleaned", cleaned)
		time.Sleep(time.Minute)
		b.serves(cleaned)
		a.purgeNow(id)
		time.Sleep(time.Minute)
		b.misses(atA.lookup())

		v.handle("", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
		if tests, err := b.c.TestUpstreams(t.Context(), api.TestUpstreamsRequest{}); err != nil || !tests.Passed {
			t.Errorf("test of a site whose vendor is down = %+v, %v", tests, err)
		}
	})
}
