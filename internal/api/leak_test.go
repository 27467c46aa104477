package api_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
)

// TestBaseWithoutSecret checks that the URL of a server in texts has no token, because logs contain these
// texts.
func TestBaseWithoutSecret(t *testing.T) {
	api1, debugger := access.NewSecret(access.API), access.NewSecret(access.Debugger)
	for _, url := range []string{"https://" + api1 + "@symbols", "https://_:" + api1 + "@symbols", "https://symbols/t/" + debugger} {
		c, err := api.NewClient(url)
		if err != nil {
			t.Fatal(err)
		}
		if base := c.Base(); strings.Contains(base, api1[4:]) || strings.Contains(base, debugger[4:]) {
			t.Errorf("Base has a token: %.30s...", base)
		}
	}
}
