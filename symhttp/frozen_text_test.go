package symhttp_test

import (
	"strings"
	"testing"
	"time"

	"symkeep/internal/api/health"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// TestFrozenText pins the parts of responses that released nodes and clients parse.
func TestFrozenText(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	valid := w.grant(access.API, catalog.RoleReader)
	expired := w.grant(access.API, catalog.RoleReader)
	row := w.tokens[access.Hash(expired)]
	row.Expires = time.Now().Add(-time.Minute)
	w.tokens[access.Hash(expired)] = row
	w.health = []health.Check{{Name: "leader"}}
	addr := start(t, testConfig(), w.public(t))

	const tokenAdvice = "set SYMKEEP_TOKEN" // otherwise, a released client adds its own advice
	for _, tt := range []struct{ path, header, want string }{
		{"/", "Accept: */*", "symkeep " + testConfig().Version + "\n"},
		{"/readyz", "Accept: */*", "[+] leader ok\n"},
		{"/api/v1/unknown", bearer(valid), "no such route"},
		{"/api/v1/packages", "Accept: */*", tokenAdvice},
		{"/api/v1/packages", bearer(expired), tokenAdvice},
		{"/api/v1/packages", bearer(valid[:20]), tokenAdvice},
		{"/api/v1/packages", bearer(access.NewSecret(access.API)), tokenAdvice},
	} {
		response := ask(t, addr, "GET", tt.path, tt.header)
		if !strings.Contains(string(response.body), tt.want) {
			t.Errorf("GET %s = %q, want it to contain %q", tt.path, response.body, tt.want)
		}
	}
}
