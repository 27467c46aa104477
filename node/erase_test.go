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
	eventually(n.t, time.Minute, func() bool { return n.cache.Pouring() == 0 }, func() string { return "the cache is not filled" })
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
		v, remove := addVendor(t, nodes, symbolStore)
		defer remove()
		v.offer(secret.lookup(), secret.bytes)
		down.serves(secret)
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
		for _, part := range []string{"blobs/", ".raw", ".gz", "indexes/", "known/", "quarantine/", "upstream/"} {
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
