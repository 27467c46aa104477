package node

import (
	"strings"
	"testing"

	"symkeep/internal/testenv/memnet"
)

// TestHistoryCharts expects that the charts add up the requests to all nodes, leave out probes, and survive a restart.
func TestHistoryCharts(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		f := breakpad(1, 100)
		nodes[0].push("app", f)
		const missing = "/app.pdb/3249D99D0C4049318610F4E4FB0B69361/"
		for _, n := range nodes {
			n.get("/app.c/sha1-" + strings.Repeat("a", 40) + "/app.c")
			for _, path := range []string{f.lookup(), f.lookup(), "/index2.txt", missing + "msfz0/app.pdb", missing + "app.pdb", missing + "app.pd_", missing + "file.ptr"} {
				n.get(path)
			}
		}
		v := newVisitor(t, nodes[0])
		v.want("/ui/", nil, "6 downloads, 3 misses", "Disk usage", "n1 on ", "n2 on ", "n3 on ")
		nodes[2].halt()
		v.want("/ui/", nil, "4 downloads, 2 misses", "Not included: n3 (not responding)")
		nodes[2].start()
		if page := v.want("/ui/", nil, "6 downloads, 3 misses"); strings.Contains(page, "Not included") {
			t.Errorf("after the restart: %s", page)
		}
	})
}
