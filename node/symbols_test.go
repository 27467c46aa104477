package node

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/childtest"
)

// symbolicates checks the answer of a node for the offset of main in the module of a Breakpad file.
func (n *testNode) symbolicates(f content, want string) {
	n.t.Helper()
	key := strings.Split(f.lookup(), "/")
	body := fmt.Sprintf(`{"memoryMap": [[%q, %q]], "stacks": [[[0, 4100]]]}`, key[1], key[2])
	resp, err := n.web.Post(n.c.Base()+"/symbolicate/v5", "", strings.NewReader(body))
	if err != nil {
		n.t.Error(err)
		return
	}
	defer resp.Body.Close()
	if got, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || !strings.Contains(string(got), want) {
		n.t.Errorf("symbolicate %s on %s = %d, %s, want %s", f.path, n.cfg.Name, resp.StatusCode, got, want)
	}
}

// Parts of the answers for symbolicates.
const (
	inMain    = `"function":"main","function_offset":"0x4","function_size":"0x10","file":"a.c","line":1`
	noSymbols = `0":false},"stacks"`
)

// indexCount returns how often the nodes have got an index with a result.
func indexCount(nodes []*testNode, result string) (sum int) {
	for _, n := range nodes {
		_, metrics := n.get("/metrics")
		_, value, _ := strings.Cut(string(metrics), fmt.Sprintf("symkeep_indexes_total{result=%q} ", result))
		var count int
		fmt.Sscan(value, &count)
		sum += count
	}
	return sum
}

func wantIndexes(t *testing.T, nodes []*testNode, built, copied, failed int) {
	t.Helper()
	got := [3]int{indexCount(nodes, "built"), indexCount(nodes, "copied"), indexCount(nodes, "failed")}
	if want := [3]int{built, copied, failed}; got != want {
		t.Errorf("indexes built, copied and failed = %v, want %v", got, want)
	}
}

func testSymbolicate(t *testing.T, nodes []*testNode) {
	f, crashes := breakpad(41, 100), breakpad(42, 100)
	nodes[0].symbolicates(f, noSymbols)
	id := nodes[0].push("symbolicate", f, crashes)
	var clients sync.WaitGroup
	for i := range 9 {
		clients.Go(func() { nodes[i%3].symbolicates(f, inMain) })
	}
	clients.Wait()
	wantIndexes(t, nodes, 1, 2, 0)

	time.Sleep(time.Second) // virtual time advances only after the shared child has exited
	for _, n := range nodes {
		n.setMood("exit")
	}
	for _, n := range nodes {
		n.symbolicates(crashes, "lib42.so.sym cannot be indexed: the indexing process died")
	}
	for _, n := range nodes {
		n.setMood("")
	}
	wantIndexes(t, nodes, 1, 2, 1)

	if err := nodes[0].c.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
		t.Fatal(err)
	}
	nodes[0].symbolicates(f, noSymbols)
}

// TestSmallFilesShareChild indexes many small files at once. One of them kills each child that reads it.
func TestSmallFilesShareChild(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		const count, fatal = 24, 7
		nodes := startCluster(t, 1)
		n := nodes[0]
		var files []content
		for i := range count {
			files = append(files, breakpad(uint64(1+i), 100))
		}
		n.push("small", files...)
		n.setMood("die on " + files[fatal].digest().String())
		var clients sync.WaitGroup
		for i, f := range files {
			want := inMain
			if i == fatal {
				want = f.path + " cannot be indexed: the indexing process died"
			}
			clients.Go(func() { n.symbolicates(f, want) })
		}
		clients.Wait()
		wantIndexes(t, nodes, count-1, 0, 1)
		if starts := childtest.Starts(n.mood); starts > count/2 { // usually 3, but on a busy machine a child may exit between two jobs
			t.Errorf("%d child processes indexed %d files", starts, count)
		}
	})
}

// testSymbolicateForeign also damages the index on the node that builds it, before the other nodes copy it.
func testSymbolicateForeign(t *testing.T, nodes []*testNode) {
	f, private := breakpad(141, 100), breakpad(142, 100)
	v, remove := addVendor(t, nodes, catalog.Upstream{Name: "vendor", Protocol: catalog.ProtocolBreakpad, Never: []string{"lib142.*"}})
	defer remove()
	v.offer(f.lookup(), f.bytes)
	nodes[0].serves(f)
	home, _ := homeOf(t, nodes, f)
	nodes[home].symbolicates(f, inMain)
	paths, _ := filepath.Glob(filepath.Join(nodes[home].cfg.DataDir, "indexes", "*", f.digest().String()+"*"))
	if len(paths) != 1 {
		t.Fatalf("the home node has the indexes %q, want one", paths)
	}
	b, _ := os.ReadFile(paths[0])
	b[20] ^= 1
	os.WriteFile(paths[0], b, 0o600)
	other := nodes[(home+1)%3]
	other.symbolicates(f, inMain)
	wantIndexes(t, nodes, 2, 1, 0)
	v.wantRequests("lib141.so", 1)

	other.symbolicates(private, noSymbols)
	v.wantRequests("lib142", 0)

	damaged := breakpad(143, 100)
	damaged.bytes = append(damaged.bytes, "FUNC 30?0 10 0 lost\n"...)
	v.offer(damaged.lookup(), damaged.bytes)
	for _, n := range nodes {
		n.symbolicates(damaged, inMain)
		n.symbolicates(damaged, "lib143.so.sym has 1 corrupt part")
	}
}
