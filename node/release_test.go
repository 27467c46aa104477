package node

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
)

// TestLastingGapOnAllNodes purges the only version with a program before the leader has recorded the gap.
func TestLastingGapOnAllNodes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startClusterWithoutLines(t, 3)
		push := func(version, name string) catalog.PackageID {
			records := []symfiletest.CodeView{{GUID: symid.GUID{version[0]}, Age: 1, Path: name + ".pdb"}}
			image := content{name + ".dll", symfiletest.PE{Timestamp: uint32(version[0]), Records: records}.Bytes()}
			return nodes[0].finish(nodes[0].openAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version}, image), image)
		}
		wantGap := func(want bool) {
			t.Helper()
			for _, n := range nodes {
				r, err := n.c.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: "3"})
				if err != nil || slices.ContainsFunc(r.Gaps, func(g api.ReleaseGap) bool { return g.After == "1" }) != want {
					t.Errorf("gaps = %+v, %v, want pay.dll: %t", r.Gaps, err, want)
				}
			}
		}
		first := push("1", "pay")
		push("2", "cart")
		if err := nodes[1].c.Purge(t.Context(), first, api.DeleteRequest{By: "test"}); err != nil {
			t.Fatal(err)
		}
		push("3", "cart")
		wantGap(true)
		if _, err := nodes[2].c.AcceptGaps(t.Context(), api.AcceptRequest{Product: "shop", Patterns: []string{"pay.dll"}}); err != nil {
			t.Fatal(err)
		}
		wantGap(false)
	})
}

// TestUploadsWithoutCommitStayPinned pushes one version over and over, as an uploader without Git does.
func TestUploadsWithoutCommitStayPinned(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		push := func(i int, labels map[string]string) {
			file := breakpad(uint64(i), 100)
			n.finish(n.openAs(api.OpenRequest{IdempotencyKey: fmt.Sprint(i), Product: "shop", Version: "1.0", Labels: labels}, file), file)
		}
		isWarned := func() bool {
			report, err := n.reporter.CheckCluster(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return slices.ContainsFunc(report.Checks, func(c api.CheckResult) bool { return c.Check == "releases" && c.Level == api.CheckWarning })
		}
		push(0, map[string]string{catalog.LabelTag: "v1.0", catalog.LabelCommit: "4f2a91c0"})
		if isWarned() {
			t.Error("the cluster check warns about a release with one package")
		}
		const uploads = catalog.LargeRelease + 1
		for i := range uploads {
			push(1+i, nil)
		}
		r, err := n.c.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: "1.0"})
		if err != nil || len(r.Pinned) != 1+uploads {
			t.Errorf("%d packages are pinned, %v, want %d", len(r.Pinned), err, 1+uploads)
		}
		if !isWarned() {
			t.Error("the cluster check does not warn about the release")
		}
	})
}

func TestMetricCountsRedBuilds(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		wantMetric := func(want string) {
			t.Helper()
			if _, metrics := n.get("/metrics"); !strings.Contains(string(metrics), "\nsymkeep_builds_need_action "+want+"\n") {
				t.Errorf("the metric is not %s", want)
			}
		}
		library := tinyLibrary(t)
		truncated := content{library.path, library.bytes[:len(library.bytes)-200]}
		failed := n.open("truncated", truncated)
		n.commit(failed, truncated)
		n.await(failed)
		wantMetric("1")
		n.pushBuild("2", nil, library)
		wantMetric("0")
	})
}

func tinyLibrary(t *testing.T) content {
	data, err := os.ReadFile("../internal/symfile/elf/testdata/tiny.so")
	if err != nil {
		t.Fatal(err)
	}
	return content{"tiny.so", data}
}
