package packages_test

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
	"symkeep/node/nodetest/partstest"
)

// TestReleaseWithSameID pushes builds with one timestamp and size, so that debuggers get the first for all.
func TestReleaseWithSameID(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		push := func(version string, build byte, certificate []byte) catalog.PackageID {
			records := []symfiletest.CodeView{{GUID: symid.GUID{build}, Age: 1, Path: "pay.pdb"}}
			image := partstest.File{Path: "pay.dll", Bytes: symfiletest.PE{Timestamp: 1, Records: records, Certificate: certificate}.Bytes()}
			return n.Finish(n.OpenAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version}, image), image)
		}
		wantHidden := func(version string, want bool) {
			t.Helper()
			r, err := n.API.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: version})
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
			if err := n.API.Delete(t.Context(), id, api.DeleteRequest{By: "test", Reason: "test"}); err != nil {
				t.Fatal(err)
			}
		}
		wantHidden("2", false)
	})
}

// TestAcceptLongPaths accepts more paths than fit into one request.
func TestAcceptLongPaths(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		records := []symfiletest.CodeView{{GUID: symid.GUID{1}, Age: 1, Path: "pay.pdb"}}
		image := partstest.File{Path: "pay.dll", Bytes: symfiletest.PE{Timestamp: 1, Records: records}.Bytes()}
		n.Finish(n.OpenAs(api.OpenRequest{IdempotencyKey: "1", Product: "shop", Version: "1"}, image), image)
		gap := api.ReleaseGap{Kind: api.GapUnchecked, Files: []string{"setup.exe"}}
		for i := range 1200 {
			gap.Paths = append(gap.Paths, fmt.Sprintf("%0900d/setup.exe", i))
		}
		stored, err := n.API.AcceptGaps(t.Context(), api.AcceptRequest{Product: "shop", Version: "1", Gaps: []api.ReleaseGap{gap}})
		if err != nil || len(stored.Acceptances) != len(gap.Paths) {
			t.Errorf("AcceptGaps = %d acceptances, %v, want %d", len(stored.Acceptances), err, len(gap.Paths))
		}
	})
}

// TestBinaryWithoutCode pushes a DLL that only forwards exports, after a failed push of a DLL with code. Neither has its PDB.
func TestBinaryWithoutCode(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		push := func(key string, files ...partstest.File) catalog.Package {
			request := api.OpenRequest{IdempotencyKey: key, Product: "shop", Version: "1", Policy: &catalog.Policy{Deny: []string{"GEN-NOLINES"}}}
			id := n.OpenAs(request, files...)
			n.Commit(id, files...)
			return n.Await(id).Package
		}
		withCode := symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{1}, Age: 1, Path: "shop3.pdb"}}}.Bytes()
		forwarder := slices.Clone(withCode)
		const readOnlyData = 0x40000040
		binary.LittleEndian.PutUint32(forwarder[symfiletest.PESectionsOff+36:], readOnlyData)

		failed := push("first", partstest.File{Path: "shop3.dll", Bytes: withCode}, partstest.TinyELF(t, "tiny.so", false))
		good := push("second", partstest.File{Path: "shop3.dll", Bytes: forwarder}, partstest.TinyELF(t, "tiny.so", false))
		if failed.State != catalog.StateFailed || good.State != catalog.StateGood || good.Warnings > 0 {
			t.Fatalf("the packages are %s and %s with %d warnings, want failed, and good without any", failed.State, good.State, good.Warnings)
		}
		r, err := n.API.CheckRelease(t.Context(), api.ReleaseRequest{Product: "shop", Version: "1"})
		if err != nil || !r.Complete {
			t.Errorf("gaps = %+v, %v, want none", r.Gaps, err)
		}
		if st, err := n.API.PackageDetails(t.Context(), failed.ID); err != nil || st.Failure.FixedBy != good.ID {
			t.Errorf("the failure is fixed by %q, %v, want %s", st.Failure.FixedBy, err, good.ID)
		}
	})
}
