package find_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/ops"
	"symkeep/ops/find"
)

// TestFindName lists the builds of a file for a person. A script still gets an error, because its local file is missing.
func TestFindName(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var page api.ModulePage
		if r.URL.Path == "/api/v1/modules/pty.pdb" {
			page.Builds = []api.ModuleBuild{{Package: "01JD3Z8QGQ4T6V2W8XN5RAYE7B", State: catalog.StateGood, Product: "terminal", Version: "1.1"}}
			page.Builds[0].In = &api.Occurrences{Releases: []api.PackageName{{Product: "terminal", Version: "1.0"}}, OtherBuilds: 29}
		}
		json.NewEncoder(w).Encode(page)
	}))
	defer server.Close()
	for name, want := range map[string]int{"pty.pdb": ops.ExitOK, "other.pdb": ops.ExitUsage} {
		var out bytes.Buffer
		c := find.Command(ops.Env{Stdout: render.Terminal{Writer: &out, Columns: 120}})
		c.SilenceErrors, c.SilenceUsage = true, true
		c.SetArgs([]string{name, "--server", server.URL})
		code := ops.ExitCode(c.ExecuteContext(t.Context()))
		both := strings.Contains(out.String(), "01JD3Z8QGQ4T  good   terminal  1.1") && strings.Contains(out.String(), "30      terminal 1.0")
		if code != want || both != (want == ops.ExitOK) {
			t.Errorf("find %s on a terminal = %d, want %d\n%s", name, code, want, &out)
		}
	}
	if code, out := runFind(t, "pty.pdb", "--server", server.URL); code != ops.ExitUsage {
		t.Errorf("find in a script = %d, want %d\n%s", code, ops.ExitUsage, out)
	}
}
