package ops_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

// TestPackageLost: files that only nodes which are away hold show in the list of packages and in the package.
func TestPackageLost(t *testing.T) {
	const lost, kept = "01JD3Z8QGQ4T6V2W8XN5RAYE7B", "01JD3Z8QGQ4T6V2W8XN5RAYE7A"
	url := respondWith(t, func(r *http.Request) any {
		pkg := catalog.Package{ID: lost, State: catalog.StateGood, Files: 2}
		files := []catalog.File{{Path: "bin/here", SHA256: catalog.Digest{1}}, {No: 1, Path: "bin/gone", SHA256: catalog.Digest{2}}}
		var v any = api.PackageStatus{Package: pkg}
		switch r.URL.Path {
		case "/api/v1/cluster":
			v = api.ClusterStatus{Leader: "a", Nodes: []api.NodeStatus{{ID: "a", State: "alive"}, {ID: "b", State: "dead"}}}
		case "/api/v1/packages":
			v = api.PackagesPage{Packages: []catalog.Package{pkg, {ID: kept, State: catalog.StateGood}}}
		case "/api/v1/packages/" + lost + "/files":
			v = api.FilesPage{Files: files}
		case "/api/v1/packages/" + kept + "/files":
			v = api.FilesPage{Files: files[:1]}
		case "/api/v1/blobs":
			var asked api.BlobsRequest
			if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
				t.Error(err)
			}
			states := []api.BlobState{{Packed: catalog.Packed{Size: 1}, Holders: []catalog.NodeID{"a", "b"}}, {Packed: catalog.Packed{Size: 1}, Holders: []catalog.NodeID{"b"}}}
			v = api.BlobsResponse{Blobs: states[:len(asked.Digests)]}
		}
		return v
	})
	for _, tt := range []struct {
		args       []string
		want, wont string
	}{
		{[]string{"package", "list", "--lost"}, lost, kept},
		{[]string{"package", "show", lost}, "lost file  bin/gone", "lost file  bin/here"},
		{[]string{"package", "show", lost, "--json"}, `"lost":true`, ""},
	} {
		var stdout bytes.Buffer
		root := newRoot(ops.Env{Stdout: &stdout, Stderr: io.Discard, Now: time.Now})
		root.SetArgs(append(tt.args, "--server", url))
		err := root.ExecuteContext(t.Context())
		if got := stdout.String(); err != nil || !strings.Contains(got, tt.want) || tt.wont != "" && strings.Contains(got, tt.wont) {
			t.Errorf("%q = %v\n%s\nwant %q, not %q", tt.args, err, got, tt.want, tt.wont)
		}
	}
}

// TestPackageListEmptyPage: a page without packages is not the last one: servers look at so
// many for each.
func TestPackageListEmptyPage(t *testing.T) {
	url := respondWith(t, func(r *http.Request) any {
		page := api.PackagesPage{Next: "01JD3Z8QGQ4T6V2W8XN5RAYE7B"}
		if r.URL.Query().Get("before") == page.Next {
			page = api.PackagesPage{Packages: []catalog.Package{{ID: "01JD3Z8QGQ4T6V2W8XN5RAYE7A", State: catalog.StateGood}}}
		}
		return page
	})
	var stdout bytes.Buffer
	root := newRoot(ops.Env{Stdout: &stdout, Stderr: io.Discard, Now: time.Now})
	root.SetArgs([]string{"package", "list", "--label", "branch=main", "--server", url})
	if err := root.ExecuteContext(t.Context()); err != nil || !strings.Contains(stdout.String(), "01JD3Z8QGQ4T6V2W8XN5RAYE7A") {
		t.Errorf("it prints %q, %v, want the package of the second page", stdout.String(), err)
	}
}
