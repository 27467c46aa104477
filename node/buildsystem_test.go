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

// TestBuildSystemFileWithSameID pushes a dependency's DLL that has the same ID as a different DLL in an earlier package. That is only
// excused if the push also contains a file of the product.
func TestBuildSystemFileWithSameID(t *testing.T) {
	const code = "GEN-SAME-ID"
	dll := func(path string, build int) content {
		return content{path, symfiletest.PE{Timestamp: 1, TextName: fmt.Sprint(".text", build)}.Bytes()}
	}
	const dependency = "_deps/pay-src/pay.dll"
	product := dll("shop.dll", 9)
	deny := &catalog.Policy{Deny: []string{code}}

	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		earlier := dll("pay.dll", 1)
		n.finish(n.openAs(api.OpenRequest{IdempotencyKey: "earlier", Product: "shop", Version: "1"}, earlier), earlier)

		for _, tt := range []struct {
			name     string
			files    []content
			policy   *catalog.Policy
			state    catalog.State
			severity catalog.Severity
		}{
			{"with-product", []content{dll(dependency, 2), product}, nil, catalog.StateGood, catalog.Info},
			{"with-product-denied", []content{dll(dependency, 3), product}, deny, catalog.StateGood, catalog.Info},
			{"alone", []content{dll(dependency, 4)}, nil, catalog.StateGood, catalog.Warning},
			{"alone-denied", []content{dll(dependency, 5)}, deny, catalog.StateFailed, catalog.Error},
		} {
			id := n.openAs(api.OpenRequest{IdempotencyKey: tt.name, Product: "shop", Version: tt.name, Policy: tt.policy}, tt.files...)
			n.commit(id, tt.files...)
			if got := n.await(id).State; got != tt.state {
				t.Errorf("%s: the package is %s, want %s", tt.name, got, tt.state)
			}
			files, err := n.fsm.Files(id, -1, 1)
			if err != nil {
				t.Fatal(err)
			}
			findings := files[0].Findings
			isExpected := func(f catalog.Finding) bool {
				excused := strings.Contains(f.Message, "no action is needed")
				return f.Code == code && f.Severity == tt.severity && excused == (tt.severity == catalog.Info)
			}
			if !slices.ContainsFunc(findings, isExpected) {
				t.Errorf("%s: findings = %+v, want %s %s with matching advice", tt.name, findings, tt.severity, code)
			}
		}
	})
}
