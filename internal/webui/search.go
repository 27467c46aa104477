package webui

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/webui/manual"
)

const (
	searchRows    = 20          // of each kind of result
	manualRows    = 6           // results from the manual
	maxSearchText = 200         // bytes; a longer text is a URL or a log
	searchTime    = time.Second // then the visitor has to continue the search for packages
)

// A searchView is the content of the page with the results of a search.
type searchView struct {
	Text   string
	Names  []Link
	Manual []manual.Result
	More   string // address of the list with all matching packages; empty if the page shows all
}

// search handles the text in a search field. It lists the packages, names, IDs and manual sections that match.
// If the text is the complete ID or path of a symbol, or comes from a log, the Crashes page explains it instead.
func (u *UI) search(r request) (*Page, error) {
	words := r.param("q")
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
	if len(words) > maxSearchText || strings.Contains(words, "\n") {
		return u.findOrManual(r, v)
	}
	key, isKey := dumps.PastedQuery(words)
	if isKey && strings.ContainsAny(key, `/\`) {
		return u.find(r)
	}
	files, err := u.api.SearchFiles(r.Context(), key, searchRows)
	if err != nil {
		return nil, err
	}
	if isKey && hasID(files.Builds, key) {
		return u.find(r)
	}
	packages, err := u.listPackages(r, api.PackagesQuery{Search: words, Limit: searchRows})
	if err != nil {
		return nil, err
	}
	if len(packages.Packages) == 0 && packages.Next == "" && len(files.Builds) == 0 {
		switch {
		case len(files.Names) == 0 && isWord(words) && len(v.Manual) > 0: // such as "dead", which could also be an ID
		case len(files.Names) == 0 && (isKey || mayBeLog(words)):
			return u.findOrManual(r, v)
		case len(files.Names) == 1 && (len(v.Manual) == 0 || isFullFileName(words, files.Names[0])):
			return u.moduleNamed(r, files.Names[0])
		}
	}
	return searchPage(r, v, packages, files), nil
}

// searchPullRequest lists the packages that were built for a pull request.
func (u *UI) searchPullRequest(r request, number string) (*Page, error) {
	packages, err := u.listPackages(r, api.PackagesQuery{Labels: map[string]string{catalog.LabelChange: number}, Limit: searchRows})
	if err != nil {
		return nil, err
	}
	v := searchView{Text: "#" + number}
	if packages.Next != "" {
		v.More = packagesWith(url.Values{"label": {catalog.LabelChange + "=" + number}})
	}
	return searchPage(r, v, packages, api.FileMatches{}), nil
}

// isFullFileName reports whether the search text is a file name including its extension, and so is not a topic in the manual.
func isFullFileName(text, name string) bool {
	return strings.EqualFold(text, name) && strings.Contains(name, ".")
}

// findOrManual treats the search text as a debugger log. If it contains no symbols or stack frames, it may be an error message
// or a question, so the page shows the results from the manual instead.
func (u *UI) findOrManual(r request, v searchView) (*Page, error) {
	p, err := u.find(r)
	if err == nil && p.Status == http.StatusBadRequest && len(v.Manual) > 0 {
		return searchPage(r, v, api.PackagesPage{}, api.FileMatches{}), nil
	}
	return p, err
}

func isWord(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// mayBeLog reports whether a text may be a line of a debugger's log or of a stack. A text with only one slash is more likely a branch.
func mayBeLog(text string) bool {
	return strings.ContainsAny(text, `\:`) || strings.Count(text, "/") > 1 || strings.Contains(text, "+0x")
}

var idPunctuation = strings.NewReplacer("-", "", "{", "", "}", "")

// hasID reports whether a text is the complete id of one of the files.
func hasID(builds []api.ModuleBuild, text string) bool {
	text = idPunctuation.Replace(text)
	return slices.ContainsFunc(builds, func(b api.ModuleBuild) bool {
		return slices.ContainsFunc(idsOf(b.File), func(id string) bool { return strings.EqualFold(id, text) })
	})
}

func searchPage(r request, v searchView, packages api.PackagesPage, files api.FileMatches) *Page {
	for _, name := range files.Names {
		v.Names = append(v.Names, Link{name, modulePath(name)})
	}
	if packages.Next != "" && v.More == "" {
		v.More = packagesWith(url.Values{"search": {v.Text}})
	}
	ids := &Table{ID: "files", Caption: "Files with a matching ID", Columns: []string{"File", "Ids", "Package", "State", "Pushed", "Also in"}}
	for _, b := range files.Builds {
		ids.Rows = append(ids.Rows, []Cell{
			text(b.File.Path).withLink(modulePath(b.File.Path)), idsCell(b.File), packageLink(b.Package, b.Product, b.Version), state(b.State), stamp(b.OpenedAt), alsoCell(b),
		})
	}
	tables := slices.DeleteFunc([]*Table{packageTable(r, packages.Packages), ids}, func(t *Table) bool { return len(t.Rows) == 0 })
	return &Page{Title: "Search for " + v.Text, Template: "search", Tables: tables, Content: v}
}

// listPackages returns a page of packages. The API ends a search early if few packages match, so listPackages continues it for
// up to searchTime. For an export it returns all packages.
func (u *UI) listPackages(r request, q api.PackagesQuery) (all api.PackagesPage, err error) {
	rows := q.Limit
	q.Platforms = true
	q.Failure = !r.exporting()
	if r.exporting() {
		rows = maxExport
	}
	for began := time.Now(); ; q.Before = catalog.PackageID(all.Next) {
		q.Limit = min(rows-len(all.Packages), 500)
		page, err := u.api.Packages(r.Context(), q)
		if err != nil {
			return all, err
		}
		all.Packages, all.Next = append(all.Packages, page.Packages...), page.Next
		if all.Next == "" || len(all.Packages) >= rows || time.Since(began) > searchTime && !r.exporting() {
			return all, nil
		}
	}
}
