package webui

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/webui/manual"
)

const (
	searchRows    = 20  // of each kind of result
	manualRows    = 6   // results from the manual
	maxSearchText = 200 // bytes; a longer text is a URL or a log
)

// A searchView is the content of the page with the results of a search.
type searchView struct {
	Text   string
	Manual []manual.Result
	More   string // address of the Packages page with the same search; empty if no package matches

	NamesArePartial bool // as in api.FileMatches
}

// search handles the text in a search field. It lists the packages, names, IDs and manual sections that match. If the text
// identifies one file, it shows that file. If it comes from a log, the Crashes page explains it instead.
func (u *UI) search(r request) (*Page, error) {
	words := withoutChecksumSyntax(r.param("q"))
	if words == "" || r.param("file") != "" {
		return u.find(r)
	}
	if number, ok := strings.CutPrefix(words, "#"); ok && number != "" && strings.Trim(number, "0123456789") == "" {
		return u.searchPullRequest(r, number)
	}
	m, err := loadManual()
	if err != nil {
		return nil, err
	}
	v := searchView{Text: words, Manual: m.Search(words, manualRows)}
	key, isKey := dumps.PastedQuery(words)
	if isKey && strings.ContainsAny(key, `/\`) {
		return u.file(r, key)
	}
	if len(words) > maxSearchText || strings.Contains(words, "\n") {
		return u.findOrManual(r, v)
	}
	files, err := u.api.SearchFiles(r.Context(), api.SearchQuery{Text: key, Limit: searchRows})
	if err != nil {
		return nil, err
	}
	v.NamesArePartial = files.NamesArePartial
	if isKey && hasID(files.Builds, key) {
		return u.file(r, key)
	}
	packages, err := u.searchPackages(r, &v, api.PackagesQuery{Search: words}, url.Values{"search": {words}})
	if err != nil {
		return nil, err
	}
	if !packages.hasItems() && len(files.Names) == 0 && len(files.Builds) == 1 {
		if digest := files.Builds[0].File.SHA256.String(); strings.HasPrefix(digest, strings.ToLower(key)) {
			return u.file(r, digest)
		}
	}
	if !packages.hasItems() && len(files.Builds) == 0 {
		nothingElseMatches := len(v.Manual) == 0 && !files.NamesArePartial
		switch {
		case len(files.Names) == 0 && isWord(words) && len(v.Manual) > 0: // such as "dead", which could also be an ID
		case len(files.Names) == 0 && isKey:
			return u.file(r, key)
		case len(files.Names) == 0 && mayBeLog(words):
			return u.findOrManual(r, v)
		case len(files.Names) == 1 && (nothingElseMatches || isFullFileName(words, files.Names[0])):
			return u.moduleNamed(r, files.Names[0])
		}
	}
	names, ids, err := u.searchFiles(r, key, files)
	if err != nil {
		return nil, err
	}
	return searchPage(v, names, packages, ids), nil
}

// checksumLine matches a SHA-256 as sha256sum, shasum --tag, openssl, Get-FileHash, Docker and Git LFS print it.
var checksumLine = lazyre.New(`(?i)^(?:\\?([0-9a-f]{64}) [ *].+|(?:oid )?sha2?-?256(?: ?\(.*\) ?= ?|: ?|[ \t]+)([0-9a-f]{8,64})(?:[ \t].*)?)$`)

// withoutChecksumSyntax returns the digits in the output of a checksum tool, and any other text as it is.
func withoutChecksumSyntax(text string) string {
	if match := checksumLine().FindStringSubmatch(text); match != nil {
		return match[1] + match[2]
	}
	return text
}

// searchPullRequest lists the packages that were built for a pull request.
func (u *UI) searchPullRequest(r request, number string) (*Page, error) {
	v := searchView{Text: "#" + number}
	q := api.PackagesQuery{Labels: map[string]string{catalog.LabelChange: number}}
	packages, err := u.searchPackages(r, &v, q, url.Values{"label": {catalog.LabelChange + "=" + number}})
	return searchPage(v, packages), err
}

// searchPackages returns a table with the packages that match. filters is the query in the form of the Packages page.
func (u *UI) searchPackages(r request, v *searchView, q api.PackagesQuery, filters url.Values) (*Table, error) {
	t := newPackageTable("packages", "Packages")
	q.Limit = searchRows
	t.CursorParam = "matches_before" // if nothing matches, the search may show a file, whose list has the usual parameter
	packages, err := u.listPackages(r, t, q)
	if t.hasItems() {
		v.More = packagesWith(filters)
	}
	if slices.ContainsFunc(packages, func(p catalog.Package) bool { return mentionsCommit(q.Search, p) }) {
		t.show("Commit")
	}
	return t, err
}

// mentionsCommit reports whether a word of a search is the beginning of a package's commit.
func mentionsCommit(words string, p catalog.Package) bool {
	commit := strings.ToLower(p.Labels[catalog.LabelCommit])
	return slices.ContainsFunc(strings.Fields(strings.ToLower(words)), func(word string) bool { return strings.HasPrefix(commit, word) })
}

// isFullFileName reports whether the search text is a file name including its extension, and so is not a topic in the manual.
func isFullFileName(text, name string) bool {
	return strings.EqualFold(text, name) && strings.Contains(name, ".")
}

// findOrManual treats the search text as a debugger log. If it contains no symbols or stack frames, it may be the local path of a
// file. Otherwise it may be an error message or a question, so the page shows the results from the manual instead.
func (u *UI) findOrManual(r request, v searchView) (*Page, error) {
	p, err := u.find(r)
	if err != nil || p.Status != http.StatusBadRequest {
		return p, err
	}
	if name := symid.BaseName(strings.Trim(v.Text, `"`)); u.hasBuilds(r, name) {
		return u.moduleNamed(r, name)
	}
	if len(v.Manual) > 0 {
		return searchPage(v), nil
	}
	return p, nil
}

// hasBuilds reports whether a package contains a file with this name.
func (u *UI) hasBuilds(r request, name string) bool {
	page, err := u.api.Module(r.Context(), api.ModuleQuery{Name: name, Limit: 1})
	return err == nil && len(page.Builds) > 0
}

func isWord(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// mayBeLog reports whether a text may be a line of a debugger's log or of a stack. A text with only one slash is more likely a branch.
func mayBeLog(text string) bool {
	hasAddress := strings.Contains(text, "+0x") || strings.HasPrefix(strings.ToLower(text), "0x")
	return strings.ContainsAny(text, `\:`) || strings.Count(text, "/") > 1 || hasAddress
}

var idPunctuation = strings.NewReplacer("-", "", "{", "", "}", "")

// hasID reports whether a text is the complete ID or SHA-256 of one of the files.
func hasID(builds []api.ModuleBuild, text string) bool {
	text = idPunctuation.Replace(text)
	return slices.ContainsFunc(builds, func(b api.ModuleBuild) bool {
		ids := append(idsOf(b.File), b.File.SHA256.String())
		return slices.ContainsFunc(ids, func(id string) bool { return strings.EqualFold(id, text) })
	})
}

// searchFiles returns the tables of the names and the IDs that match a text. first is the first page of both.
func (u *UI) searchFiles(r request, words string, first api.FileMatches) (names, ids *Table, err error) {
	search := func(q api.SearchQuery) (api.FileMatches, error) {
		if q.Offset == 0 {
			return first, nil
		}
		q.Text = words
		return u.api.SearchFiles(r.Context(), q)
	}
	names, err = nameTable(r, "File names", func(q api.SearchQuery) ([]string, int, error) {
		page, err := search(q)
		return page.Names, page.NextNames, err
	})
	if err != nil {
		return nil, nil, err
	}
	t := &Table{ID: "files", Caption: "Files with a matching ID or SHA-256", ExportLast: []string{"Contents", "Releases"},
		Columns: []string{"File", "Contents", "Ids", "Package", "State", "Pushed", "Releases", "Also in"}}
	builds, err := searchList(t.ID, searchRows, func(q api.SearchQuery) ([]api.ModuleBuild, int, error) {
		page, err := search(q)
		return page.Builds, page.NextBuilds, err
	}).read(r, t)
	for _, b := range builds {
		releases, others, err := u.occurrenceCells(r, b)
		if err != nil {
			return nil, nil, err
		}
		t.Rows = append(t.Rows, []Cell{text(b.File.Path).withLink(keyPath(b.File.SHA256.String())), text(render.Contents(b.File)), idsCell(b.File),
			packageLink(b.Package, b.Product, b.Version), state(b.State), stamp(b.OpenedAt), releases, others})
	}
	return names, t, err
}

func searchPage(v searchView, tables ...*Table) *Page {
	tables = slices.DeleteFunc(tables, func(t *Table) bool { return !t.hasItems() })
	return &Page{Title: "Search for " + v.Text, Template: "search", Section: noSection, Tables: tables, Content: v}
}
