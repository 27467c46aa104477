package node

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/testenv/memnet"
)

// startSites starts separate clusters with one node each.
func startSites(t *testing.T, count int) []*testNode {
	var sites []*testNode
	for i := range count {
		site := newTestNode(t, fmt.Sprint("site", i))
		site.start()
		awaitHealthy(t, site)
		sites = append(sites, site)
	}
	return sites
}

func (n *testNode) deleteNow(id catalog.PackageID) {
	n.t.Helper()
	if err := n.c.Delete(n.t.Context(), id, api.DeleteRequest{}); err != nil {
		n.t.Fatal(err)
	}
}

// withoutLines returns a Breakpad file with the same ID and only public symbols.
func (f content) withoutLines() content {
	return content{f.path, bytes.Replace(f.bytes, []byte("FILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n"), nil, 1)}
}

// withoutSymbols returns a Breakpad file with the same ID and only unwind information.
func (f content) withoutSymbols() content {
	header, _, _ := strings.Cut(string(f.bytes), "\n")
	return content{f.path, []byte(header + "\nSTACK CFI INIT 1000 10 .cfa: $rsp 8 + .ra: .cfa -8 + ^\n")}
}

func asPusher(ctx context.Context, products ...string) context.Context {
	token := catalog.Token{Grant: catalog.Grant{Role: catalog.RolePusher, Products: products}}
	return access.WithCaller(ctx, access.Caller{Token: token})
}

func TestScopedPurgeKeepsUpstreamFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		n := nodes[0]
		v, remove := addVendor(t, nodes, catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv, Only: []string{"lib*"}})
		defer remove()
		sameBytes, sameID := breakpad(1, 200).withoutLines(), breakpad(2, 200)
		files := []content{sameBytes, sameID}
		for _, f := range files {
			v.offer(f.lookup(), f.bytes)
		}
		purge := func(ctx context.Context, key, wantWarning string) {
			id := n.push(key, sameBytes, breakpad(2, 100))
			plan, err := n.packageTable.PlanPackages(ctx, api.PlanRequest{Change: api.ChangePurge, Packages: []catalog.PackageID{id}})
			if got := strings.Join(render.Losses(api.ChangePurge, plan), "\n"); err != nil || !strings.Contains(got, wantWarning) {
				t.Errorf("warnings of the purge plan = %q, %v, want %q", got, err, wantWarning)
			}
			if err := n.packageTable.PurgePackage(ctx, id, api.DeleteRequest{}); err != nil {
				t.Fatal(err)
			}
		}
		checkReaders := func(othersGetFiles bool) {
			for _, f := range files {
				n.fetches(catalog.Scope{}, f, othersGetFiles)
				n.fetches(otherTeam, f, othersGetFiles)
				n.fetches(catalog.Scope{Products: catalog.Limit{"app", "racing"}}, f, othersGetFiles)
				n.fetches(catalog.Scope{Products: catalog.Limit{"app"}}, f, false)
				n.fetches(catalog.Scope{Products: catalog.Limit{"app", "tools"}}, f, false)
			}
		}
		check := func(othersGetFiles bool) {
			checkReaders(othersGetFiles)
			time.Sleep(20 * time.Second) // until the rows, blobs and cached copies are removed
			if blob, _ := n.fsm.Blob(sameBytes.digest()); blob.Refs != 0 {
				t.Fatalf("the purged file still has %d references, want 0", blob.Refs)
			}
			checkReaders(othersGetFiles)
		}
		purge(asPusher(t.Context(), "app", "tools"), "first", "can still download")
		check(true)
		purge(asPusher(t.Context(), "app"), "narrower token", "can still download")
		check(true)
		purge(t.Context(), "operator", "all readers")
		check(false)
		purge(asPusher(t.Context(), "app"), "after the operator", "")
		check(false)
	})
}

func TestDeletedFileLeavesAllSites(t *testing.T) {
	for name, links := range map[string][][]int{ // the upstreams of each site
		"pair": {{1}, {0}},
		"ring": {{1}, {2}, {0}},
		"mesh": {{1, 2}, {2, 0}, {1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				sites := startSites(t, len(links))
				for from, targets := range links {
					for _, to := range targets {
						sites[from].addSite(sites[to])
					}
				}
				origin := sites[0]
				checkRemovals(sites, removal{breakpad(1, 100), origin.deleteNow}, removal{breakpad(2, 100), origin.purgeNow})

				// While one of its upstreams is down, a site marks its 404 responses as uncertain.
				v, remove := addVendor(t, sites[:1], catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv, Only: []string{"lib*"}})
				defer remove()
				v.handle("", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
				checkRemovals(sites, removal{breakpad(3, 100), origin.deleteNow})
			})
		})
	}
}

// A removal is a file and the function that deletes or purges its package.
type removal struct {
	file   content
	remove func(catalog.PackageID)
}

// checkRemovals pushes files to the first site, and removes them there while debuggers keep requesting them at all sites.
func checkRemovals(sites []*testNode, removals ...removal) {
	var ids []catalog.PackageID
	for _, r := range removals {
		ids = append(ids, sites[0].push(r.file.path, r.file))
	}
	for _, site := range sites {
		time.Sleep(11 * time.Second) // so that the cached copies expire at different times
		for _, r := range removals {
			site.serves(r.file)
		}
	}
	for i, r := range removals {
		r.remove(ids[i])
	}
	for range 5 {
		for _, site := range sites {
			for _, r := range removals {
				site.get(r.file.lookup())
			}
		}
		time.Sleep(7 * time.Second)
	}
	for _, site := range sites {
		for _, r := range removals {
			site.misses(r.file.lookup())
		}
	}
}

func TestSitePassesOnCachedFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		sites := startSites(t, 2)
		main, branch := sites[0], sites[1]
		branch.addSite(main)
		former, remove := addVendor(t, sites[:1], formerServer)
		defer remove()
		failing := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
		for i, outage := range []http.HandlerFunc{nil, failing, hangs} {
			f := breakpad(uint64(i), 100)
			former.offer(f.lookup(), f.bytes)
			main.serves(f)
			if outage != nil {
				former.handle("", outage)
				former.handle(f.lookup(), outage)
			}
			for range 2 {
				time.Sleep(time.Minute)
				branch.serves(f)
			}
			former.handle("", http.NotFound)
			time.Sleep(time.Minute)
		}
	})
}

func TestUpstreamFilesAreRanked(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startClusterWithoutLines(t, 2) // each file's home node, and a node that forwards to it
		first, removeFirst := addVendor(t, nodes, formerServer)
		defer removeFirst()
		second, removeSecond := addVendor(t, nodes, catalog.Upstream{Name: "second", Protocol: catalog.ProtocolSymSrv, Own: true})
		defer removeSecond()
		var pushed, winners []content
		for i, tt := range []struct{ local, first, second, want string }{
			{local: "public", first: "full", want: "full"},
			{local: "bare", first: "public", want: "public"},
			{local: "public", first: "bare", want: "public"},
			{local: "public", first: "other public", want: "public"},
			{first: "public", second: "full", want: "full"},
			{first: "public", second: "bare", want: "public"},
			{local: "public", first: "bare", second: "full", want: "full"},
		} {
			full := breakpad(uint64(i), 200)
			forms := map[string]content{
				"full": full, "public": full.withoutLines(), "other public": breakpad(uint64(i), 400).withoutLines(), "bare": full.withoutSymbols(),
			}
			if tt.local != "" {
				pushed = append(pushed, forms[tt.local])
			}
			first.offer(full.lookup(), forms[tt.first].bytes)
			if tt.second != "" {
				second.offer(full.lookup(), forms[tt.second].bytes)
			}
			winners = append(winners, forms[tt.want])
		}
		nodes[0].push("local", pushed...)
		check := func() {
			for _, n := range nodes {
				for _, f := range winners {
					n.serves(f)
				}
			}
		}
		check()
		time.Sleep(time.Minute)
		check()
		second.wantRequests(winners[5].lookup(), 1) // the worse file is not downloaded again

		for _, n := range nodes { // ranks are kept only in memory
			n.halt()
			n.start()
			awaitHealthy(t, nodes...)
		}
		check()
	})
}
