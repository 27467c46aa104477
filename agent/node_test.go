package agent_test

import (
	"os"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

func TestMain(m *testing.M) { os.Exit(realnode.Main(m)) }

// requireToken closes the API, and returns a token that is limited to the products "app" and "other".
func requireToken(t *testing.T, n *realnode.Node) string {
	t.Helper()
	operator, err := n.Client.CreateToken(t.Context(), api.TokenRequest{Label: "operator", Role: catalog.RoleOperator})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Client.UseToken(operator.Secret); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Client.SetAccess(t.Context(), api.AccessRequest{API: api.AccessToken}); err != nil {
		t.Fatal(err)
	}
	pusher, err := n.Client.CreateToken(t.Context(), api.TokenRequest{Label: "build", Role: catalog.RolePusher, Products: []string{"app", "other"}})
	if err != nil {
		t.Fatal(err)
	}
	return pusher.Secret
}
