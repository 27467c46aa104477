package packages_test

import (
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

func searchPath(text string) string { return "/ui/find?q=" + url.QueryEscape(text) }

// exportedColumn returns one column of a page's export.
func exportedColumn(n *partstest.Server, page, table, column string) (values []string) {
	n.T.Helper()
	_, body := n.Get(page + "&export=json&table=" + table)
	var rows []map[string]json.RawMessage
	if err := json.Unmarshal(body, &rows); err != nil {
		n.T.Fatalf("export of %s: %v\n%s", page, err, body)
	}
	for _, row := range rows {
		values = append(values, strings.Trim(string(row[column]), `"`))
	}
	return values
}

func TestSearchShowsStoredFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		library := partstest.Breakpad(1, 100)
		id := n.PushBuild("1", nil, partstest.Breakpad(2, 100), library)
		sum, debugID := library.Digest().String(), strings.Split(library.Lookup(), "/")[2]
		for _, text := range []string{library.Lookup(), debugID, sum, sum[:12], strings.ToUpper(sum[:9]), "sha256:" + sum[:12], sum + "  dist/lib1.so.sym"} {
			wantPage(n, searchPath(text), "lib1.so.sym</h1>", "message good", sum, ">Download<", "/ui/packages/"+string(id))
		}
		wantPage(n, searchPath(sum[:11]+"x"), "Nothing matches.")
		wantPage(n, searchPath("4f2a91c0ab12"), "starts with these digits", "typing errors")

		for product, want := range map[string]int{"app": 1, "other": 0} {
			ctx := access.WithScope(t.Context(), catalog.Scope{Products: []string{product}})
			if got, err := n.Packages.SearchFiles(ctx, api.SearchQuery{Text: sum[:12], Limit: 5}); err != nil || len(got.Builds) != want {
				t.Errorf("search with a token for %s = %+v, %v, want %d files", product, got.Builds, err, want)
			}
		}
		if err := n.API.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		wantPage(n, searchPath(sum[:12]), "lib1.so.sym</h1>", "Debuggers cannot download this file.", "deleted")
	})
}

var nextPage = regexp.MustCompile(`rel="next" href="([^"#]*)`)

func TestSecondPageOfSearch(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		shared := partstest.Breakpad(1, 100)
		for i := range 21 {
			n.PushBuild(fmt.Sprint(i), nil, shared)
		}
		_, first := n.Get(searchPath(shared.Digest().String()))
		link := nextPage.FindSubmatch(first)
		if link == nil {
			t.Fatalf("the first page has no link to the next:\n%s", first)
		}
		second := html.UnescapeString(string(link[1]))
		wantPage(n, second, "Packages with this file", "Showing 21–21 of 21.")
		if got := exportedColumn(n, second, "packages", "version"); len(got) != 21 {
			t.Errorf("the export has the versions %q, want 21", got)
		}
		_, cursor, _ := strings.Cut(second, "before=")
		wantPage(n, searchPath("lib1.so")+"&before="+cursor, "Builds of lib1.so")
	})
}

func TestProductWithStarInItsName(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		n.PushWith(nil, "shop", "1", partstest.Breakpad(1, 100))
		n.PushWith(nil, "sh*", "1", partstest.Breakpad(2, 100))
		for filter, want := range map[string]string{"sh*": "sh*", "sh**": "sh* shop", "s*": "sh* shop"} {
			for _, page := range []string{"/ui/packages", "/ui/packages/delete"} {
				got := exportedColumn(n, page+"?product="+url.QueryEscape(filter), "packages", "product")
				if strings.Join(got, " ") != want {
					t.Errorf("%s for %s has the products %q, want %s", page, filter, got, want)
				}
			}
		}
		wantListed(n, api.PackagesQuery{Product: "sh*"}, "1", "1") // scripts keep their wildcard
	})
}

func TestLaterPackageOfPinnedRelease(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		n.PushBuild("1", nil, partstest.Breakpad(1, 100))
		if _, err := n.API.PinRelease(t.Context(), api.PinReleaseRequest{Product: "app", Version: "1", Reason: "shipped"}); err != nil {
			t.Fatal(err)
		}
		file := partstest.Breakpad(2, 100)
		later := n.Finish(n.OpenAs(api.OpenRequest{IdempotencyKey: "later", Product: "app", Version: "1"}, file), file)
		resp, err := n.Web.PostForm(n.API.Base()+"/ui/packages/"+string(later)+"/delete", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if states := exportedColumn(n, "/ui/packages?product=app", "packages", "state"); resp.StatusCode != 409 || strings.Join(states, " ") != "good good" {
			t.Errorf("deleting the later package = %d, and the states are %q, want a refusal", resp.StatusCode, states)
		}
		if pins := exportedColumn(n, "/ui/packages?product=app", "packages", "pin"); !strings.Contains(pins[0], "shipped") || !strings.Contains(pins[1], "shipped") {
			t.Errorf("exported pins = %q, want their reason", pins)
		}
		if pins := exportedColumn(n, "/ui/releases?product=app", "releases", "pin"); pins[0] != "pinned" {
			t.Errorf("exported pin of the release = %q, want pinned", pins)
		}
	})
}
