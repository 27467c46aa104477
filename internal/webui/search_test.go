package webui

import (
	"net/url"
	"strings"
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
		{"A B.pdb", false, api.FileMatches{Names: []string{"a b.pdb"}}, []string{"<h1>Builds of a b.pdb", "ABC1"}},
		{"webhooks", false, api.FileMatches{Names: []string{"webhooks.dll"}}, []string{"/ui/modules/webhooks.dll", "notifications.md", "<mark>"}},
		{"error: GEN-HTML", false, api.FileMatches{}, []string{"Search for", "findings.md#gen-html"}},
		{"dead", false, api.FileMatches{}, []string{"Search for", "<mark>dead"}},
		{"zebra/okapi", false, api.FileMatches{}, []string{"Nothing matches."}},
		{id, false, api.FileMatches{Builds: []api.ModuleBuild{build}}, []string{"No commit, build ID or SHA-256"}}, // purged since the search
		{id + "00", false, api.FileMatches{}, []string{"starts with these digits", "If a debugger needs this ID", "!typing errors"}},
		{"4f2a91c0ab12", false, api.FileMatches{}, []string{"starts with these digits", "typing errors", "!ush the"}},
		{"a.pdb/" + id + "/a.pdb", true, api.FileMatches{}, []string{"<h1>a.pdb", "This server does not have a.pdb."}},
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

func TestChecksumSyntax(t *testing.T) {
	const sum = "c8b9444b022f25e13150927c7a604d338174ed8979e3c3274806260fb795490c"
	for _, text := range []string{
		sum, sum + "  dist/my app.dll", sum + " *app.dll", `\` + sum + `  a\\b`, "sha256:" + sum, "SHA-256: " + sum, "oid sha256:" + sum,
		"SHA256 (a (1).dll) = " + sum, "SHA2-256(app.dll)= " + sum, "SHA256          " + sum + `       C:\app.dll`,
	} {
		if got := withoutChecksumSyntax(text); got != sum {
			t.Errorf("withoutChecksumSyntax(%q) = %q, want the digits", text, got)
		}
	}
	for _, text := range []string{"sha256", "sha256 of a file", "buildid/" + sum + "/debuginfo", sum + "  a\n" + sum + "  b"} {
		if got := withoutChecksumSyntax(text); got != text {
			t.Errorf("withoutChecksumSyntax(%q) = %q, want no change", text, got)
		}
	}
}

func FuzzChecksumSyntax(f *testing.F) {
	f.Add("SHA256 (a) = 0123456789abcdef")
	f.Fuzz(func(t *testing.T, text string) {
		got := withoutChecksumSyntax(text)
		if got != text && (len(got) < 8 || !strings.Contains(text, got)) {
			t.Errorf("withoutChecksumSyntax(%q) = %q, want digits from the text", text, got)
		}
	})
}
