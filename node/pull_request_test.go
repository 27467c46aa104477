package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/memnet"
)

// TestSameIDAsPullRequest pushes different DLLs with one ID, the first from a pull request. A push must be warned, or fail with
// --deny, exactly if debuggers download another file.
func TestSameIDAsPullRequest(t *testing.T) {
	const code = "GEN-SAME-ID"
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		pullRequest, deny := map[string]string{catalog.LabelChange: "7"}, &catalog.Policy{Deny: []string{code}}
		for i, tt := range []struct {
			name   string
			build  int
			labels map[string]string
			policy *catalog.Policy
			served bool
		}{
			{"first pull request", 1, pullRequest, deny, true},
			{"second pull request", 2, pullRequest, nil, false},
			{"release", 3, nil, deny, true},
			{"release again", 3, nil, deny, true},
			{"rebuilt release", 4, nil, nil, false},
		} {
			dll := content{"shop.dll", symfiletest.PE{Timestamp: 1, TextName: fmt.Sprint(".text", tt.build)}.Bytes()}
			id := n.openAs(api.OpenRequest{IdempotencyKey: fmt.Sprint(i), Product: "shop", Version: "1", Labels: tt.labels, Policy: tt.policy}, dll)
			n.commit(id, dll)
			state := n.await(id).State
			file, err := n.fsm.File(id, 0)
			if err != nil || state != catalog.StateGood {
				t.Fatalf("%s: the package is %s with %+v, %v, want it to be good", tt.name, state, file.Findings, err)
			}
			best, _, err := n.fsm.Find(file.Keys[:1])
			served := best.Digest == file.SHA256
			warned := slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return f.Code == code && f.Severity == catalog.Warning })
			if err != nil || served != tt.served || warned == served {
				t.Errorf("%s: served: %t, %v, findings: %+v, want served: %t, and a warning otherwise", tt.name, served, err, file.Findings, tt.served)
			}
		}
	})
}

// TestLessDebugInfoThanPullRequest pushes a DLL with an embedded PDB from a pull request, and then a DLL with the same ID but no PDB.
// The push may say that it replaces the first DLL only if it does.
func TestLessDebugInfoThanPullRequest(t *testing.T) {
	for version, wantServed := range map[string]bool{"v1": true, "2": false} {
		t.Run(version, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				n := startCluster(t, 1)[0]
				push := func(version string, labels map[string]string, image symfiletest.PE) catalog.File {
					dll := content{"shop.dll", image.Bytes()}
					id := n.openAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version, Labels: labels}, dll)
					n.commit(id, dll)
					state := n.await(id).State
					file, err := n.fsm.File(id, 0)
					if err != nil || state != catalog.StateGood {
						t.Fatalf("version %s is %s with %+v, %v, want it to be good", version, state, file.Findings, err)
					}
					return file
				}
				pdb := symfiletest.PortablePDB{GUID: [16]byte{1}, Stamp: 7, Methods: 1}
				record := symfiletest.CodeView{GUID: pdb.GUID, Age: 1, Path: "shop.pdb", Portable: true, Stamp: pdb.Stamp}
				withPDB := symfiletest.PE{Timestamp: 1, ILOnly: true, Embedded: pdb.Bytes(), Checksum: pdb.Checksum(), Records: []symfiletest.CodeView{record}}
				push("1", map[string]string{catalog.LabelChange: "7"}, withPDB)
				file := push(version, nil, symfiletest.PE{Timestamp: 1, ILOnly: true})

				best, _, err := n.fsm.Find(file.Keys[:1])
				served := best.Digest == file.SHA256
				replaces := slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return strings.HasPrefix(f.Message, "replaces") })
				if err != nil || served != wantServed || replaces != served {
					t.Errorf("served: %t, %v, findings: %+v, want served: %t, and findings that agree", served, err, file.Findings, wantServed)
				}
			})
		})
	}
}
