package node

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// copies returns the files of a node that contain blobs or were made from them.
func (n *testNode) copies() (paths []string) {
	for _, dir := range []string{"blobs", "cache", "indexes", "known", "quarantine", "upstream"} {
		filepath.WalkDir(filepath.Join(n.cfg.DataDir, dir), func(_ string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && e.Name() != "epoch" {
				paths = append(paths, dir+"/"+e.Name())
			}
			return nil
		})
	}
	return paths
}

// fillCaches makes a node store every form of a file.
func (n *testNode) fillCaches(f content) {
	n.t.Helper()
	for _, encoding := range []string{"identity", "gzip", "gzip"} {
		n.download(f, encoding)
	}
	n.symbolicates(f, inMain)
	eventually(n.t, time.Minute, func() bool { return n.cache.InUse() == 0 }, func() string { return "the cache is not filled" })
	damaged := filepath.Join(n.cfg.DataDir, "quarantine", fmt.Sprintf("%s.%d", f.digest(), time.Now().UnixNano()))
	if err := os.WriteFile(damaged, f.bytes, 0o600); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) download(f content, encoding string) {
	n.t.Helper()
	req, _ := http.NewRequest("GET", n.c.Base()+f.lookup(), nil)
	req.Header.Set("Accept-Encoding", encoding)
	resp, err := n.web.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
}

func TestPurgeErasesAllCopies(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		leader, others := leaderOf(t, nodes...)
		secret, other, down := breakpad(1, 200<<10), breakpad(2, 200<<10), others[0]
		v, remove := addVendor(t, nodes, catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv, Only: []string{"lib*"}}) // even if private
		defer remove()
		v.offer(secret.lookup(), secret.bytes)
		for _, n := range nodes {
			n.serves(secret)
		}
		v.handle(secret.lookup(), http.NotFound)
		id := down.push("secret", secret)
		for _, n := range nodes {
			eventually(t, time.Minute, func() bool { return n.blobs.Has(secret.digest()) }, func() string { return "a copy is missing" })
			n.fillCaches(secret)
		}
		purged := map[*testNode][]string{}
		for _, n := range nodes {
			purged[n] = n.copies()
		}
		all := strings.Join(slices.Concat(purged[leader], purged[down], purged[others[1]]), " ")
		for _, part := range []string{"blobs/", ".raw", ".gz", "indexes/", "known/", "quarantine/"} {
			if !strings.Contains(all, part) {
				t.Fatalf("the nodes have %s, want a file with %s", all, part)
			}
		}
		down.stay()
		down.halt()
		leader.push("other", other)
		leader.fillCaches(other)
		kept := slices.DeleteFunc(leader.copies(), func(p string) bool { return slices.Contains(purged[leader], p) })

		erased := func(n *testNode) {
			t.Helper()
			eventually(t, time.Minute, func() bool {
				return !slices.ContainsFunc(n.copies(), func(p string) bool { return slices.Contains(purged[n], p) || strings.Contains(p, "tmp-") })
			}, func() string { return fmt.Sprintf("%s has %q, want none of %q", n.cfg.Name, n.copies(), purged[n]) })
		}
		if err := leader.c.Purge(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		erased(leader)
		erased(others[1])
		down.start()
		erased(down)
		for _, n := range nodes {
			n.misses(secret.lookup())
		}
		if got := leader.copies(); !slices.Equal(got, kept) {
			t.Errorf("the leader has %q, want the files of the other package: %q", got, kept)
		}
	})
}

// TestUpstreamCopiesErased removes an upstream while a node is down, and purges a package whose file another upstream had with other bytes.
func TestUpstreamCopiesErased(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		leader, others := leaderOf(t, nodes...)
		removed, replaced, kept, down := breakpad(1, 200<<10), breakpad(2, 100), breakpad(3, 100), others[0]
		old, remove := addVendor(t, nodes, symbolStore)
		defer remove()
		other, removeOther := addVendor(t, nodes, catalog.Upstream{Name: "other", Protocol: catalog.ProtocolSymSrv, Only: []string{"lib*"}})
		defer removeOther()
		old.offer(removed.lookup(), removed.bytes)
		other.offer(replaced.lookup(), replaced.bytes)
		other.offer(kept.lookup(), kept.bytes)
		for _, n := range nodes {
			for _, f := range []content{removed, replaced, kept} {
				n.download(f, "identity")
				n.symbolicates(f, inMain)
			}
		}
		if all := fmt.Sprint(leader.copies()); !strings.Contains(all, "cache/") {
			t.Fatalf("the leader has %s, want an unpacked file", all)
		}
		gone := []content{removed, replaced}
		erased := func(n *testNode) {
			t.Helper()
			eventually(t, time.Minute, func() bool {
				all := fmt.Sprint(n.copies())
				return !strings.Contains(all, "cache/") && !slices.ContainsFunc(gone, func(f content) bool { return strings.Contains(all, f.digest().String()) })
			}, func() string { return fmt.Sprintf("%s has %q", n.cfg.Name, n.copies()) })
			for _, f := range gone {
				n.misses(f.lookup())
			}
		}
		id := leader.push("own", breakpad(2, 200))
		time.Sleep(time.Second)
		other.handle(replaced.lookup(), http.NotFound)
		if err := leader.c.Purge(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		down.stay()
		down.halt()
		old.nodes = []*testNode{leader}
		remove()
		erased(leader)
		erased(others[1])
		down.start()
		erased(down)
		if !strings.Contains(fmt.Sprint(leader.copies()), "indexes/"+kept.digest().String()) {
			t.Errorf("the leader has %q, want the index of the file from the other upstream", leader.copies())
		}
	})
}

// TestPurgeErasesRefetchedCopy expects that a purge also removes a file that the node has fetched while the package was in the trash.
func TestPurgeErasesRefetchedCopy(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 1)
		n, secret := nodes[0], breakpad(1, 100)
		v, remove := addVendor(t, nodes, catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolSymSrv, Only: []string{"lib*"}})
		defer remove()
		v.offer(secret.lookup(), secret.bytes)
		id := n.push("secret", secret)
		if err := n.c.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		n.serves(secret)
		v.handle(secret.lookup(), http.NotFound)
		if err := n.c.Purge(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		eventually(t, time.Minute, func() bool { return len(n.copies()) == 0 }, func() string { return fmt.Sprint("the node has ", n.copies()) })
		n.misses(secret.lookup())
	})
}
