package symhttp_test

import (
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// acceptsPushOnly says for every pusher route of /api/v1 whether a push-only token may use it.
var acceptsPushOnly = map[string]bool{
	"POST /api/v1/packages":              true,
	"POST /api/v1/packages/*/files":      true,
	"PUT /api/v1/packages/*/blobs":       true,
	"PUT /api/v1/packages/*/blobs/*":     true,
	"GET /api/v1/packages/*/blobs/*":     true,
	"PUT /api/v1/packages/*/archives/*":  true,
	"POST /api/v1/packages/*/commit":     true,
	"POST /api/v1/packages/*/lease":      true,
	"POST /api/v1/packages/*/lost":       true,
	"PUT /api/v1/packages/*/lost/*":      true,
	"POST /api/v1/packages/*/pin":        true,
	"POST /api/v1/packages/*/retry":      true,
	"POST /api/v1/releases/dependencies": true,
	"POST /api/v1/releases/pin":          true,

	"POST /api/v1/releases/dependencies/withdraw": false,

	"POST /api/v1/packages/*/delete":   false,
	"POST /api/v1/packages/*/purge":    false,
	"POST /api/v1/packages/*/unpin":    false,
	"POST /api/v1/packages/*/discard":  false,
	"POST /api/v1/packages/*/undelete": false,
	"POST /api/v1/releases/accept":     false,
	"POST /api/v1/releases/withdraw":   false,
}

// TestPushOnlyRoutes sends a push-only token to every route.
func TestPushOnlyRoutes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	secret := w.session(catalog.RolePushOnly)
	addr := start(t, testConfig(), w.public(t))
	for _, r := range apiRoutes(t) {
		name, role := r[0]+" "+r[1], catalog.Role(r[2])
		want, listed := acceptsPushOnly[name]
		if role != catalog.RolePusher {
			want = role != catalog.RoleOperator
		} else if !listed {
			t.Errorf("%s: decide whether the route is NonDestructive, and add it to acceptsPushOnly", name)
		}
		path := strings.NewReplacer("packages/*", "packages/"+string(packageID), "*", strings.Repeat("a", 64)).Replace(r[1])
		before := len(w.every())
		a := ask(t, addr, r[0], path, bearer(secret), "Content-Length: 0")
		if accepted := a.StatusCode != http.StatusForbidden; accepted != want {
			t.Errorf("%s = %d %s, want accepted %t", name, a.StatusCode, a.body, want)
		}
		if calls := w.every()[before:]; !want && len(calls) > 0 {
			t.Errorf("%s: the rejected request called %q", name, calls)
		}
	}
}

// TestPushOnlyWithPusherRule uses the token of a job that matches a push-only rule for app and a pusher rule for tool.
func TestPushOnlyWithPusherRule(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secret := w.grant(access.API, catalog.RolePushOnly, "app", "tool")
	row := w.tokens[access.Hash(secret)]
	row.PusherOf = []string{"tool"}
	w.tokens[row.Hash] = row
	addr := start(t, testConfig(), w.public(t))
	for _, tt := range []struct {
		product, action string
		status          int
	}{{"tool", "purge", 200}, {"app", "purge", 403}, {"app", "pin", 200}, {"other", "pin", 403}} {
		w.set(func() { w.product = tt.product })
		a := ask(t, addr, "POST", "/api/v1/packages/"+string(packageID)+"/"+tt.action, bearer(secret), "Content-Length: 0")
		if a.StatusCode != tt.status {
			t.Errorf("%s in %s = %d %s, want %d", tt.action, tt.product, a.StatusCode, a.body, tt.status)
		}
	}
}
