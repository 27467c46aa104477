package ops_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/ops"
)

// TestNamingPackages names packages by the beginnings of their ids, and by product and version. The server sends one package per page.
func TestNamingPackages(t *testing.T) {
	ids := []catalog.PackageID{"01JD400000000000000000000A", "01JD3ZZZZZZZZZZZZZZZZZZZZZ", "01JD3Z8QGQ4T6V2W8XN5RAYE7B", "01JD3Y0000000000000000000A"}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, ok := strings.CutPrefix(r.URL.Path, "/api/v1/packages/"); ok {
			fmt.Fprintf(w, `{"id": %q}`, id) // also an empty page of files
			return
		}
		var page api.PackagesPage
		for _, id := range ids {
			if before := r.FormValue("before"); before == "" || string(id) < before {
				page = api.PackagesPage{Packages: []catalog.Package{{ID: id, Product: "app", Version: "1", State: catalog.StateFailed}}, Next: string(id)}
				break
			}
		}
		json.NewEncoder(w).Encode(page)
	}))
	defer server.Close()
	for _, tt := range []struct {
		args   string
		status int
		text   string
	}{
		{"pin 01jd3z8", 0, "package " + string(ids[2])},
		{"pin 01JD3ZZ", 0, "package " + string(ids[1])},
		{"pin 01JD3Y", 0, "package " + string(ids[3])},
		{"pin 01JD3Y 01JD3Z", ops.ExitUsage, "several package IDs begin with 01JD3Z: " + string(ids[1]) + " (app 1), " + string(ids[2])},
		{"pin 01JD3X", ops.ExitFailure, "no package ID begins with 01JD3X"},
		{"pin 01JD4", ops.ExitUsage, "at least its first 6 characters"},
		{"pin 01JD3Z-8", ops.ExitUsage, "use an ID from"},
		{"pin " + string(ids[0]) + "0", ops.ExitUsage, "use an ID from"},
		{"show app 1", 0, "note: earlier packages of this version: " + string(ids[1]) + " (failed), "},
		{"show app 1", 0, "package  " + string(ids[0])},
	} {
		var out bytes.Buffer
		root := ops.Group("symkeep", "", ops.Commands(ops.Env{Stdout: &out, Stderr: &out})...)
		root.SilenceUsage = true
		root.SetErr(&out)
		root.SetArgs(strings.Fields("package " + tt.args + " --server " + server.URL))
		err := root.ExecuteContext(t.Context())
		status := ops.ExitCode(err)
		out.WriteString(errmsg.RemedyOf(err).Text)
		if status != tt.status || !strings.Contains(out.String(), tt.text) || status != 0 && !strings.HasPrefix(out.String(), "Error") {
			t.Errorf("package %s = exit status %d, %q, want %d and %q", tt.args, status, &out, tt.status, tt.text)
		}
	}
}
