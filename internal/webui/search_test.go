package webui

import (
	"net/url"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestSearch(t *testing.T) {
	const id = "3249d99d0c4049318610f4e4fb0b69361"
	build := api.ModuleBuild{Package: pageID, Product: "shop", File: catalog.File{Path: "shop.pdb" + evil, IDs: []catalog.IDs{{DebugID: id}}}}
	for _, tt := range []struct {
		text     string
		packages bool
		files    api.FileMatches
		want     []string
	}{
		{evil, true, api.FileMatches{}, []string{"Search for", pagePath, "All packages that match"}},
		{"#8", true, api.FileMatches{}, []string{"Search for #8", pagePath, "label=pr%3D8"}},
		{"4f2a91c0", true, api.FileMatches{}, []string{"Search for", pagePath}}, // a commit looks like a build id
		{"3249d99d", false, api.FileMatches{Builds: []api.ModuleBuild{build}}, []string{"Search for", "shop.pdb", id}},
		{"pdb", false, api.FileMatches{Names: []string{"a.pdb", "b.pdb"}}, []string{"/ui/modules/a.pdb", "/ui/modules/b.pdb"}},
		{"okapi", false, api.FileMatches{Names: []string{"an-okapi.pdb"}, NamesArePartial: true}, []string{"first 50,000 file names", "an-okapi.pdb"}},
		{"A B.pdb", false, api.FileMatches{Names: []string{"a b.pdb"}}, []string{"<h1>a b.pdb", "ABC1"}},
		{"webhooks", false, api.FileMatches{Names: []string{"webhooks.dll"}}, []string{"/ui/modules/webhooks.dll", "notifications.md", "<mark>"}},
		{"error: GEN-HTML", false, api.FileMatches{}, []string{"Search for", "findings.md#gen-html"}},
		{"dead", false, api.FileMatches{}, []string{"Search for", "<mark>dead"}},
		{"zebra/okapi", false, api.FileMatches{}, []string{"Nothing matches."}},
		{id, false, api.FileMatches{Builds: []api.ModuleBuild{build}}, []string{"Why is my symbol not found?"}},
		{id, false, api.FileMatches{}, []string{"Why is my symbol not found?"}},
		{"a.pdb/" + id + "/a.pdb", true, api.FileMatches{}, []string{"Why is my symbol not found?"}},
	} {
		f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
		f.answers["GET /api/v1/files"], f.answers["GET /api/v1/find"] = tt.files, api.FindResponse{Query: tt.text, Answer: api.AnswerNeverSeen}
		f.answers["POST /api/v1/symbolicate/file"] = invalidFile("not a crash")
		if !tt.packages {
			f.answers["GET /api/v1/packages"] = api.PackagesPage{}
		}
		wantPage(t, f.visit("GET", findPath+"?q="+url.QueryEscape(tt.text)), 200, tt.want...)
	}
}
