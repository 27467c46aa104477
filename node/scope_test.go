package node

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
)

// TestScopeOfFindingsAndPeers expects that neither a finding nor another node tells a limited reader about other products.
func TestScopeOfFindingsAndPeers(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		old := content{"pay.pdb", symfiletest.PDB{GUID: symid.GUID{1}, Age: 1}.Bytes()}
		image := content{"pay.dll", symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{{GUID: symid.GUID{2}, Age: 1, Path: "pay.pdb"}}}.Bytes()}
		rival := content{"pay.pdb", symfiletest.PDB{GUID: symid.GUID{1}, Age: 1, Unused: 1}.Bytes()}
		shop := n.finish(n.openAs(api.OpenRequest{IdempotencyKey: "old", Product: "shop", Version: "2"}, old), old)
		id := n.open("new", image, rival)
		n.commit(id, image, rival)
		n.await(id)
		key := symid.PDBKey("pay.pdb", symid.DebugID{GUID: symid.GUID{1}, Age: 1}).Index()
		for _, products := range []catalog.Limit{nil, {"app"}, {"app", "shop"}} {
			scope, want := catalog.Scope{Products: products}, !products.Excludes("shop")
			files, err := n.fsm.Within(scope).Files(id, -1, 2)
			text := fmt.Sprint(files)
			if err != nil || strings.Contains(text, "shop") != want || strings.Contains(text, string(shop)) != want || !strings.Contains(text, "was linked with") {
				t.Errorf("files for %q = %s, %v", products, text, err)
			}
			r, err := n.peers.Lookup(access.WithScope(t.Context(), scope), n.peerAdvertised, []symid.IndexKey{key})
			if err != nil || (len(r.Candidates) > 0) != want {
				t.Errorf("lookup for %q = %+v, %v", products, r, err)
			}
		}
	})
}
