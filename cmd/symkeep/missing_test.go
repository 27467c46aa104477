package main

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
)

// TestMissingWithScopedTokens expects a refusal only if the list would reveal the files of other products.
func TestMissingWithScopedTokens(t *testing.T) {
	t.Parallel()
	n, p := realnode.Start(t), newPerson(t)
	for status, request := range map[int]api.TokenRequest{
		0:               {Label: "no sources", Role: catalog.RoleReader, NoSources: true},
		ops.ExitRefused: {Label: "one product", Role: catalog.RoleReader, NoSources: true, Products: []string{"app"}},
	} {
		token, err := n.Client.CreateToken(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		p.run(status, "", "SYMKEEP_TOKEN="+token.Secret, "missing", "--server", n.URL)
	}
}
