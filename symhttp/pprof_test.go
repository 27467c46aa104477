package symhttp_test

import (
	"io"
	"os"
	"os/exec"
	"runtime/pprof"
	"strings"
	"testing"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
)

// TestGoProfiles reads each profile with go tool pprof. TestRolesOfRequests checks the other roles.
func TestGoProfiles(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	operator, pusher := w.grant(access.API, catalog.RoleOperator), w.grant(access.API, catalog.RolePusher)
	addr := start(t, testConfig(), w.public(t))
	for _, tt := range []struct{ secret, kind, want string }{
		{operator, "cpu?seconds=1", "Type: cpu"},
		{operator, "heap", "Type: inuse_space"},
		{operator, "allocs", "Type: alloc_space"},
		{operator, "goroutine", "symhttp_test.TestGoProfiles"},
		{pusher, "heap", "403 Forbidden"},
	} {
		// `go tool` would ignore -trimpath in GOFLAGS, and compile the standard library again.
		cmd := exec.CommandContext(t.Context(), "go", "run", "cmd/pprof", "-traces", "-timeout=180", "http://:"+tt.secret+"@"+addr+"/api/v1/pprof/"+tt.kind)
		cmd.Env = append(os.Environ(), "PPROF_TMPDIR="+t.TempDir(), "CGO_ENABLED=0") // go builds the tool, from cached packages
		if out, err := cmd.CombinedOutput(); (err == nil) != (tt.secret == operator) || !strings.Contains(string(out), tt.want) {
			t.Errorf("go tool pprof of %s = %v, want %q in:\n%s", tt.kind, err, tt.want, out)
		}
	}

	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatalf("the server has not ended its profile: %v", err)
	}
	defer pprof.StopCPUProfile()
	for _, tt := range []struct {
		kind   string
		status int
		says   string
	}{
		{"cpu", 409, "retry in"},
		{"cpu?seconds=61", 400, "from 1 to 60"},
		{"cpu?seconds=0", 400, "from 1 to 60"},
		{"heap?seconds=1", 400, "-base"},
		{"cmdline", 400, "expected cpu, heap"},
	} {
		if a := ask(t, addr, "GET", "/api/v1/pprof/"+tt.kind, bearer(operator)); a.StatusCode != tt.status || !strings.Contains(string(a.body), tt.says) {
			t.Errorf("GET %s = %d %s, want %d with %q", tt.kind, a.StatusCode, a.body, tt.status, tt.says)
		}
	}
}
