package webui

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite golden files")

const exportsFile = "testdata/exports.golden"

// exportPages lists the pages that have an Export menu.
var exportPages = []string{
	"/ui/", "/ui/releases", "/ui/releases?product=app", "/ui/releases?product=app&version=1.2",
	"/ui/packages", "/ui/packages/" + string(pageID), "/ui/packages/delete?product=app", "/ui/packages/retry",
	"/ui/modules/app.pdb", "/ui/find?q=app", "/ui/missing", "/ui/connect?test=4102444800000",
	"/ui/cluster", "/ui/settings", "/ui/usage", "/ui/retention", "/ui/tokens", "/ui/notifications", "/ui/audit",
}

var exportLink = regexp.MustCompile(`href="([^"]*export=csv[^"]*)" aria-label`)

// TestExports compares the columns and codes of all exports with a golden file, because scripts depend on them. Don't rename or move a
// column, or change a code. Add a new column last, and then run the test with -update.
func TestExports(t *testing.T) {
	var got exportListing
	f := exportAPI()
	for _, page := range exportPages {
		w := f.visit("GET", page)
		links := exportLink.FindAllStringSubmatch(w.Body.String(), -1)
		if w.Code != http.StatusOK || len(links) == 0 {
			t.Fatalf("GET %s = %d, want a page with exports:\n%s", page, w.Code, w.Body)
		}
		for _, link := range links {
			target := html.UnescapeString(link[1])
			got.add(t, target, f.visit("GET", target), f.visit("GET", strings.Replace(target, "export=csv", "export=json", 1)))
		}
	}
	lookups := &Page{Tables: exportLookupTables()}
	for _, table := range lookups.Tables {
		asCSV, asJSON := httptest.NewRecorder(), httptest.NewRecorder()
		lookups.export(asCSV, table.ID, "csv")
		lookups.export(asJSON, table.ID, "json")
		got.add(t, "lookup results, table="+table.ID, asCSV, asJSON)
	}
	got.addCrashes(t)
	checkEveryTableIsListed(t, got.String())

	if *update {
		if err := os.WriteFile(exportsFile, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(exportsFile)
	if err != nil {
		t.Fatal(err)
	}
	gotExports, wantExports := strings.Split(got.String(), "\n\n"), strings.Split(withUnixLines(string(want)), "\n\n")
	if len(gotExports) != len(wantExports) {
		t.Fatalf("%d exports, but %s has %d", len(gotExports), exportsFile, len(wantExports))
	}
	for i := range gotExports {
		if gotExports[i] != wantExports[i] {
			t.Errorf("an export has changed:\n%s\nwant:\n%s", gotExports[i], wantExports[i])
		}
	}
}

// An exportListing is the text of the golden file.
type exportListing struct{ bytes.Buffer }

func (l *exportListing) add(t *testing.T, name string, asCSV, asJSON *httptest.ResponseRecorder) {
	t.Helper()
	if asCSV.Code != http.StatusOK || !json.Valid(asJSON.Body.Bytes()) {
		t.Errorf("%s = %d, with the JSON %s", name, asCSV.Code, asJSON.Body)
	}
	fmt.Fprintf(l, "== %s\n%s%s\n", name, withUnixLines(asCSV.Body.String()), asJSON.Body)
}

func (l *exportListing) addCrashes(t *testing.T) {
	t.Helper()
	exports, err := crashExports(exportCrashes())
	if err != nil {
		t.Fatal(err)
	}
	ofOne, err := stackExports(exportStacks())
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range append(exports, ofOne...) {
		_, encoded, _ := strings.Cut(string(e.URL), ",")
		content, _ := base64.StdEncoding.DecodeString(encoded)
		fmt.Fprintf(l, "== %s\n%s\n\n", e.FileName, strings.TrimSpace(withUnixLines(string(content))))
	}
}

func withUnixLines(text string) string {
	return strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
}

var tableID = regexp.MustCompile(`(?:Table\{ID: |Table\((?:r, )?)"([a-z]+)"`)

// checkEveryTableIsListed finds the tables of new pages in the source code.
func checkEveryTableIsListed(t *testing.T, listing string) {
	t.Helper()
	paths, _ := filepath.Glob("*.go")
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range tableID.FindAllSubmatch(source, -1) {
			isListed := regexp.MustCompile(`table=` + string(id[1]) + `\b`).MatchString(listing)
			if !isListed && !strings.HasSuffix(path, "_test.go") {
				t.Errorf("%s: the export of table %s is not tested: add its page to exportPages, and rows to exportAPI", path, id[1])
			}
		}
	}
}
