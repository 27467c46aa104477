package webui

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// findingsTime bounds the search for findings in the files of a large package.
const findingsTime = 100 * time.Millisecond

// keptFor is how long the files of a failed or deleted package are stored.
const keptFor = 14 * 24 * time.Hour

// A packageView is the content of the page of one package.
type packageView struct {
	api.PackageStatus
	Who       string // user or CI job that pushed the package
	MayChange bool   // the visitor may change the package
	Searched  int    // number of files whose findings are listed; 0 means all
}

// Running reports whether the package does not have a verdict yet.
func (v packageView) Running() bool {
	return v.State == catalog.StateOpen || v.State == catalog.StateCommitted
}

// CanDelete reports whether the package can be deleted.
func (v packageView) CanDelete() bool { return api.ChangeDelete.Affects(v.Package) }

// CanUndelete reports whether the package is deleted and can be restored.
func (v packageView) CanUndelete() bool { return api.ChangeUndelete.Affects(v.Package) }

// CanRetry reports whether the package can be validated again.
func (v packageView) CanRetry() bool { return api.ChangeRetry.Affects(v.Package) && !v.Gone() }

// Gone reports whether the files of a failed package have been deleted, because it failed too long ago.
func (v packageView) Gone() bool {
	return v.State == catalog.StateFailed && time.Since(v.VerdictAt) > keptFor
}

// packagePath returns the address of the page of a package.
func packagePath(id catalog.PackageID) string { return "/ui/packages/" + string(id) }

func (u *UI) packagePage(r request) (*Page, error) {
	id := catalog.PackageID(r.PathValue("id"))
	st, err := u.api.Package(r.Context(), id, 0)
	if err != nil {
		return nil, err
	}
	v := packageView{PackageStatus: st, MayChange: r.mayChange(st.Product)}
	if st.Origin != nil {
		v.Who = st.Origin.Pusher()
	}
	findings := &Table{ID: "findings", Caption: "Findings", Columns: []string{"Severity", "Finding", "Found", "What to do"}, Empty: "There are no findings."}
	if st.Errors+st.Warnings+st.Infos > 0 {
		if v.Searched, err = u.addFindings(r, st.Package, findings); err != nil {
			return nil, err
		}
	}
	files, err := u.fileTable(r, st.Package)
	if err != nil {
		return nil, err
	}
	return &Page{Title: strings.TrimSpace(st.Product + " " + st.Version), Template: "package", Tables: []*Table{findings, files}, Content: v}, nil
}

// addFindings adds the findings of a package to a table, grouped by code. An export has every finding. If
// there are too many files to search, searched is the number of searched files.
func (u *UI) addFindings(r request, p catalog.Package, t *Table) (searched int, err error) {
	if r.exporting() {
		t.Columns = []string{"Severity", "Finding", "File", "Message"}
	}
	var all report.Findings
	add := func(path string, findings []catalog.Finding) {
		all.AddAll(path, findings)
		for _, f := range findings {
			if r.exporting() {
				t.Rows = append(t.Rows, []Cell{severity(f.Severity), text(f.Label()), text(path), text(f.Message)})
			}
		}
	}
	add("", p.Findings)
	began := time.Now()
	for after := -1; ; {
		page, err := u.api.Files(r.Context(), p.ID, after)
		if err != nil {
			return 0, err
		}
		for _, f := range page.Files {
			add(f.Path, f.Findings)
		}
		if after = page.Next; after == 0 {
			searched = 0
			break
		}
		if searched = after + 1; time.Since(began) > findingsTime && !r.exporting() {
			break
		}
	}
	if r.exporting() {
		return 0, nil
	}
	for _, g := range all.Groups() {
		found := Cell{}
		for i, line := range g.Found {
			switch {
			case i == 0:
				found.Text = line
			case i < 5:
				found.Note += line + "\n"
			}
		}
		if more := g.Files - min(len(g.Found), 5); more > 0 {
			found.Note += fmt.Sprintf("and in %s", report.Count(more, "more file"))
		}
		t.Rows = append(t.Rows, []Cell{severity(g.Severity), {Text: g.Label, Note: g.Summary}, found, {Text: sentence(g.Advice), Prose: true}})
	}
	return searched, nil
}

func severity(s catalog.Severity) Cell {
	return Cell{Text: string(s), Mark: map[catalog.Severity]string{catalog.Error: "bad", catalog.Warning: "warn", catalog.Info: "quiet"}[s]}
}

// debuggerGets describes what a debugger can show with a file of each quality.
var debuggerGets = map[catalog.Quality]string{
	catalog.QualityPublic: "function names", catalog.QualityLines: "source lines", catalog.QualityTypes: "types and variables",
	catalog.QualityUnwind: "call stacks", catalog.QualitySources: "source text",
}

// fileRows bounds the files on one page.
const fileRows = 100

// fileTable lists files of a package, beginning after the file number in the parameter after.
func (u *UI) fileTable(r request, p catalog.Package) (*Table, error) {
	t := &Table{ID: "files", Caption: "Files", Columns: []string{"File", "Kind", "Architecture", "Size", "A debugger gets", "Keys"}, Empty: "No file is listed."}
	after, err := strconv.Atoi(r.param("after"))
	if err != nil {
		after = -1
	}
	for {
		page, err := u.api.Files(r.Context(), p.ID, after)
		if err != nil {
			return nil, err
		}
		for _, f := range page.Files {
			if len(t.Rows) == fileRows && !r.exporting() {
				t.Next = withParams(r.URL, url.Values{"after": {strconv.Itoa(after)}}) + "#" + t.ID
				return t, nil
			}
			t.Rows = append(t.Rows, fileRow(f, p.State == catalog.StateGood))
			after = f.No
		}
		if page.Next == 0 || len(t.Rows) >= maxExport {
			return t, nil
		}
	}
}

// fileRow returns the row of a file. For a good package, the keys are links that download the file.
func fileRow(f catalog.File, good bool) []Cell {
	name := text(f.Path).withLink(modulePath(f.Path))
	if len(f.Keys) == 0 {
		name.Link = ""
	}
	gets := []string{}
	for _, q := range f.Quality {
		gets = append(gets, debuggerGets[q])
	}
	paths := api.KeyPaths(f.Keys)
	keys := Cell{Data: strings.Join(paths, " ")}
	for _, path := range paths[:min(len(paths), 4)] {
		link := Link{Text: path, Path: keyPath(path)}
		if good {
			link.Path = (&url.URL{Path: "/" + path}).String()
		}
		keys.Links = append(keys.Links, link)
	}
	if more := len(paths) - len(keys.Links); more > 0 {
		keys.Note = fmt.Sprintf("%d keys in total", len(paths))
	}
	return []Cell{name, text(string(f.Kind)), text(f.Arch), bytesCell(f.Size), text(strings.Join(slices.DeleteFunc(gets, func(s string) bool { return s == "" }), ", ")), keys}
}

func (u *UI) deletePackage(r request) (string, error) {
	id := catalog.PackageID(r.PathValue("id"))
	plan, err := u.api.PlanPackages(r.Context(), api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{id}})
	if err != nil || plan.Harmed > 0 { // the visitor has to see and confirm what other packages lose
		return "/ui/packages/delete?" + url.Values{"package": {string(id)}, "reason": {r.param("reason")}}.Encode(), err
	}
	return packagePath(id), u.api.Delete(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")})
}

func (u *UI) undeletePackage(r request) (string, error) {
	id := catalog.PackageID(r.PathValue("id"))
	return packagePath(id), u.api.Undelete(r.Context(), id)
}

func (u *UI) retryPackage(r request) (string, error) {
	id := catalog.PackageID(r.PathValue("id"))
	return packagePath(id), u.api.Retry(r.Context(), id)
}
