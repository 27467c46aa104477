package node

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
)

// TestReleaseWithSameID pushes builds with one timestamp and size, so that debuggers get the first for all.
func TestReleaseWithSameID(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		push := func(version string, build byte, certificate []byte) catalog.PackageID {
			records := []symfiletest.CodeView{{GUID: symid.GUID{build}, Age: 1, Path: "pay.pdb"}}
			image := content{"pay.dll", symfiletest.PE{Timestamp: 1, Records: records, Certificate: certificate}.Bytes()}
			return n.finish(n.openAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version}, image), image)
		}
		wantHidden := func(version string, want bool) {
			t.Helper()
			r, err := n.c.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: version})
			if err != nil || slices.ContainsFunc(r.Gaps, func(g api.ReleaseGap) bool { return g.Kind == api.GapSameID }) != want {
				t.Errorf("gaps of %s = %+v, %v, want %s: %t", version, r.Gaps, err, api.GapSameID, want)
			}
		}
		earlier := []catalog.PackageID{push("1", 1, nil), push("1-signed", 1, make([]byte, 64))}
		push("2", 2, nil)
		wantHidden("1", false)
		wantHidden("1-signed", false)
		wantHidden("2", true)
		for _, id := range earlier {
			if err := n.c.Delete(t.Context(), id, api.DeleteRequest{By: "test", Reason: "test"}); err != nil {
				t.Fatal(err)
			}
		}
		wantHidden("2", false)
	})
}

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

// TestAcceptLongPaths accepts more paths than fit into one request.
func TestAcceptLongPaths(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		records := []symfiletest.CodeView{{GUID: symid.GUID{1}, Age: 1, Path: "pay.pdb"}}
		image := content{"pay.dll", symfiletest.PE{Timestamp: 1, Records: records}.Bytes()}
		n.finish(n.openAs(api.OpenRequest{IdempotencyKey: "1", Product: "shop", Version: "1"}, image), image)
		gap := api.ReleaseGap{Kind: api.GapUnchecked, Files: []string{"setup.exe"}}
		for i := range 1200 {
			gap.Paths = append(gap.Paths, fmt.Sprintf("%0900d/setup.exe", i))
		}
		stored, err := n.c.AcceptGaps(t.Context(), api.AcceptRequest{Product: "shop", Version: "1", Gaps: []api.ReleaseGap{gap}})
		if err != nil || len(stored.Acceptances) != len(gap.Paths) {
			t.Errorf("AcceptGaps = %d acceptances, %v, want %d", len(stored.Acceptances), err, len(gap.Paths))
		}
	})
}

// TestBinaryWithoutCode pushes a DLL that only forwards exports, after a failed push of a DLL with code. Neither has its PDB.
func TestBinaryWithoutCode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		push := func(key string, files ...content) catalog.Package {
			request := api.OpenRequest{IdempotencyKey: key, Product: "shop", Version: "1", Policy: &catalog.Policy{Deny: []string{"GEN-NOLINES"}}}
			id := n.openAs(request, files...)
			n.commit(id, files...)
			return n.await(id).Package
		}
		withCode := symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{1}, Age: 1, Path: "shop3.pdb"}}}.Bytes()
		forwarder := slices.Clone(withCode)
		const readOnlyData = 0x40000040
		binary.LittleEndian.PutUint32(forwarder[symfiletest.PESectionsOff+36:], readOnlyData)

		failed := push("first", content{"shop3.dll", withCode}, tinyELF(t, "tiny.so", false))
		good := push("second", content{"shop3.dll", forwarder}, tinyELF(t, "tiny.so", false))
		if failed.State != catalog.StateFailed || good.State != catalog.StateGood || good.Warnings > 0 {
			t.Fatalf("the packages are %s and %s with %d warnings, want failed, and good without any", failed.State, good.State, good.Warnings)
		}
		r, err := n.c.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: "1"})
		if err != nil || !r.Complete {
			t.Errorf("gaps = %+v, %v, want none", r.Gaps, err)
		}
		if st, err := n.c.PackageDetails(t.Context(), failed.ID); err != nil || st.Failure.FixedBy != good.ID {
			t.Errorf("the failure is fixed by %q, %v, want %s", st.Failure.FixedBy, err, good.ID)
		}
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
