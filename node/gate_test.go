package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
)

// addToken stores a token and returns its secret and row.
func (n *testNode) addToken(kind access.Kind, g catalog.Grant) (string, catalog.Token) {
	n.t.Helper()
	secret := access.NewSecret(kind)
	row := catalog.Token{Hash: access.Hash(secret), Debugger: kind == access.Debugger, Grant: g, Label: "test", Created: time.Now().UTC()}
	if _, err := n.leader.Propose(n.t.Context(), raftfsm.PutToken{Token: row}); err != nil {
		n.t.Fatal(err)
	}
	return secret, row
}

// testGate expects that the node returns the data that the gate needs, and that an idempotency key reveals nothing about
// another product.
func testGate(t *testing.T, n *testNode) {
	f := breakpad(41, 100)
	id := n.push("gate", f)
	if product, err := n.newGate().Product(t.Context(), id); err != nil || product != "app" {
		t.Errorf("Product = %q, %v, want app", product, err)
	}
	_, row := n.addToken(access.API, catalog.Grant{Role: catalog.RolePusher, Products: []string{"tool"}})
	if got, err := n.tokenRegistry.Token(row.Hash); err != nil || got.ID() != row.ID() {
		t.Errorf("Token = %+v, %v", got, err)
	}
	ctx := access.WithCaller(t.Context(), access.Caller{Token: row})
	for _, product := range []string{"tool", "app"} {
		r, err := n.ingester.OpenPackage(ctx, api.OpenRequest{IdempotencyKey: "gate", Product: product, Version: "1"})
		if !errors.Is(err, catalog.ErrConflict) || r.Package != "" || strings.Contains(errmsg.Line(err), string(id)) || strings.Contains(errmsg.Line(err), `"app"`) {
			t.Errorf("the key of another product = %+v, %v, want a conflict without its package", r, err)
		}
	}
	closed := catalog.Access{API: true}
	for _, a := range []catalog.Access{closed, {}} {
		if _, err := n.leader.Propose(t.Context(), raftfsm.ChangeSettings{Access: &a}); err != nil {
			t.Fatal(err)
		}
		if got, err := n.newGate().Access(); err != nil || got != a {
			t.Errorf("Access = %+v, %v, want %+v", got, err, a)
		}
		_, err := n.c.Cluster(t.Context())
		if errors.Is(err, api.ErrRefused) != a.API || err != nil && !strings.Contains(errmsg.Line(err), "SYMKEEP_TOKEN") {
			t.Errorf("with access %+v a client without a token gets %v", a, err)
		}
	}
}
