package symhttp_test

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

func TestRoleErrorSuggestsPushOnly(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.session(catalog.RoleReader)
	addr := start(t, testConfig(), w.public(t))
	for path, want := range map[string]bool{"/api/v1/packages": true, "/api/v1/packages/" + string(packageID) + "/purge": false} {
		a := ask(t, addr, "POST", path, bearer(secret), "Content-Length: 0")
		if got := strings.Contains(string(a.body), "push-only"); a.StatusCode != 403 || got != want {
			t.Errorf("POST %s = %d %s, want 403 that suggests push-only: %t", path, a.StatusCode, a.body, want)
		}
	}
}
