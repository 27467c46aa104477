package webui

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// findingsTime bounds the search for findings in the files of a large package.
const findingsTime = 100 * time.Millisecond

// A packageView is the content of the page of one package.
type packageView struct {
	api.PackageStatus
	Who       string // user or CI job that pushed the package
	MayChange bool   // the visitor may change the package
	FixedIn   string // the version that has fixed the failure, if it is another one
	Causes    int    // of the errors; 0 if each error is a cause, or if not all files were searched
	Searched  int    // number of files whose findings are listed; 0 means all
	Unserved  int    // searched files that debuggers cannot get

	Problems, Notes []findingGroup // errors and warnings; infos
	Lines           []fileLine
	CommonFolder    string // of all Lines
}

// Served returns how many of the searched files debuggers get, if the package is good.
func (v packageView) Served() int { return cmp.Or(v.Searched, v.Files) - v.Unserved }

// ShownFolder returns CommonFolder, unless it is only the name that upload.js gives to files without a folder.
func (v packageView) ShownFolder() string {
	if v.CommonFolder == "upload/" {
		return ""
	}
	return v.CommonFolder
}

// Running reports whether the package does not have a verdict yet.
func (v packageView) Running() bool {
	return v.State == catalog.StateOpen || v.State == catalog.StateCommitted
}

// CanDelete reports whether the package can be deleted.
func (v packageView) CanDelete() bool { return api.ChangeDelete.Affects(v.Package) }

// CanDiscard reports whether the package is an unfinished push that is still open, or a gap.
func (v packageView) CanDiscard() bool {
	return v.State == catalog.StateOpen || v.State == catalog.StateExpired && !v.IsBlank()
}

// CanUndelete reports whether the package is deleted and can be restored.
func (v packageView) CanUndelete() bool { return api.ChangeUndelete.Affects(v.Package) }

// CanRetry reports whether the package can be validated again.
func (v packageView) CanRetry() bool { return api.ChangeRetry.Affects(v.Package) && !v.FilesExpired }

// Mark returns the color for the state of the package.
func (v packageView) Mark() string { return packageState(v.Package).Mark }

// WaivableErrors returns the files whose errors go away if their gaps are accepted.
func (v packageView) WaivableErrors() (files []string) {
	for _, g := range v.Problems {
		if g.Severity == catalog.Error {
			files = append(files, g.Waivable...)
		}
	}
	slices.Sort(files)
	files = slices.Compact(files)
	return files[:min(len(files), render.MaxAcceptedFiles)]
}

// CanDownload reports whether the package can be downloaded as a zip archive.
func (v packageView) CanDownload() bool {
	return v.State == catalog.StateGood && v.Files <= api.MaxZipFiles
}

// NeedsUnpin reports whether the package has to be unpinned before it can be deleted.
func (v packageView) NeedsUnpin() bool { return v.Protection != nil && !v.Protection.Removable }

// PinChecksum identifies the pin that the page shows.
func (v packageView) PinChecksum() string { return pinChecksum(v.Pin) }

func pinChecksum(pin string) string { return checksum([]string{pin}) }

// packagePath returns the address of the page of a package.
func packagePath(id catalog.PackageID) string { return packagesPath + "/" + url.PathEscape(string(id)) }

func (u *UI) packagePage(r request) (*Page, error) {
	id := catalog.PackageID(r.PathValue("id"))
	st, err := u.api.PackageDetails(r.Context(), id)
	if err != nil {
		return nil, err
	}
	v := packageView{PackageStatus: st, MayChange: r.mayChange(st.Product)}
	if st.Origin != nil {
		v.Who = st.Origin.Pusher()
	}
	if fixedBy := st.Failure.FixedBy; fixedBy != "" {
		if later, err := u.api.Package(r.Context(), fixedBy, 0); err == nil && later.Version != st.Version {
			v.FixedIn = later.Version
		}
	}
	files, err := u.addFiles(r, &v)
	if err != nil {
		return nil, err
	}
	v.CommonFolder = groupByFolder(v.Lines)
	findings := &Table{ID: "findings", Caption: "Findings", Columns: []string{"Severity", "Finding", "File", "Message"}}
	if st.Errors+st.Warnings+st.Infos > 0 || st.Files <= fileRows { // an index of symbols has no finding, and is not served
		if err := u.addFindings(r, &v, findings); err != nil {
			return nil, err
		}
	}
	files.HasExportRows = len(v.Lines) > 0
	findings.HasExportRows = st.Errors+st.Warnings+st.Infos > 0
	title := strings.TrimSpace(st.Product + " " + st.Version)
	if len(st.Platforms) > 0 {
		title += " (" + strings.Join(st.Platforms, ", ") + ")"
	}
	p := &Page{Title: title, Template: "package", Tables: []*Table{findings, files}, Content: v}
	if v.Running() {
		p.Live = liveBusy
	}
	return p, nil
}

// A findingGroup has the findings with one code.
type findingGroup struct {
	render.Group
	More   int    // files that Found does not name
	Folder string // of the files in Found, if their lines omit it
}

// trimFolder moves the folder that several lines begin with to Folder, without the folder of the whole page.
func (g *findingGroup) trimFolder(common string) {
	if len(g.Found) < 2 {
		return
	}
	folder := g.FirstPath
	for _, line := range g.Found {
		folder = sharedFolder(folder, line)
	}
	for i, line := range g.Found {
		g.Found[i] = line[len(folder):]
	}
	g.Folder = strings.TrimPrefix(folder, common)
}

// Badge returns the severity as a cell.
func (g findingGroup) Badge() Cell { return severity(g.Severity) }

// addFindings adds the findings of a package to its view, grouped by code, and counts the files that are not served.
// For an export it adds every finding to a table.
func (u *UI) addFindings(r request, v *packageView, t *Table) error {
	var all render.Findings
	add := func(path string, findings []catalog.Finding) {
		all.AddAll(path, findings)
		for _, f := range findings {
			if r.exporting() {
				t.Rows = append(t.Rows, []Cell{severity(f.Severity), text(f.Label()), text(path), text(f.Message)})
			}
		}
	}
	add("", v.Findings)
	began := time.Now()
	for after := -1; ; {
		page, err := u.api.Files(r.Context(), v.ID, after)
		if err != nil {
			return err
		}
		for _, f := range page.Files {
			add(f.Path, f.Findings)
			if !isServed(f) {
				v.Unserved++
			}
		}
		if after = page.Next; after == 0 {
			break
		}
		if time.Since(began) > findingsTime && !r.exporting() {
			v.Searched = after + 1
			break
		}
	}
	if n := all.Causes(); v.Searched == 0 && n < all.Count(catalog.Error) {
		v.Causes = n
	}
	for _, g := range all.Groups() {
		g.Found = g.Found[:min(len(g.Found), 5)]
		group := findingGroup{Group: g, More: max(g.Files-len(g.Found), 0)}
		if !slices.ContainsFunc(v.Findings, func(f catalog.Finding) bool { return f.Label() == g.Label }) { // their lines have no path
			group.trimFolder(v.CommonFolder)
		}
		if g.Severity == catalog.Info {
			v.Notes = append(v.Notes, group)
		} else {
			v.Problems = append(v.Problems, group)
		}
	}
	return nil
}

func severity(s catalog.Severity) Cell {
	return Cell{Text: string(s), Mark: map[catalog.Severity]string{catalog.Error: "bad", catalog.Warning: "warn", catalog.Info: "quiet"}[s]}
}

// onPackage returns the package in the address, and an outcome that leads to its page.
func onPackage(r request, text string) (catalog.PackageID, outcome) {
	id := catalog.PackageID(r.PathValue("id"))
	return id, outcome{Next: packagePath(id), notice: notice{Text: text}}
}

func (u *UI) deletePackage(r request) (outcome, error) {
	id, o := onPackage(r, "Deleted the package.")
	current, err := u.api.PackageDetails(r.Context(), id)
	if err != nil {
		return o, err
	}
	if current.State == catalog.StateTrashed {
		return o, badInput("Someone has already deleted this package.")
	}
	if (packageView{PackageStatus: current}).NeedsUnpin() { // the page says what to do
		return o, badForm(http.StatusConflict, "", "A pin protects this package.")
	}
	plan, err := u.api.PlanPackages(r.Context(), api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{id}})
	if err != nil {
		return o, err
	}
	if plan.Harmed > 0 || len(plan.Overridden) > 0 { // the visitor has to see and confirm what other packages lose
		return outcome{Next: "/ui/packages/delete?" + url.Values{"package": {string(id)}, "reason": {r.param("reason")}}.Encode()}, nil
	}
	if err = u.api.Delete(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")}); err == nil {
		o.Undo = undeleteForm([]string{string(id)})
	}
	return o, err
}

func (u *UI) discardPackage(r request) (outcome, error) {
	id, o := onPackage(r, "Discarded the unfinished push.")
	return o, u.api.Discard(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")})
}

func (u *UI) undeletePackage(r request) (outcome, error) {
	id, o := onPackage(r, "Restored the package.")
	return o, u.api.Undelete(r.Context(), id)
}

func (u *UI) retryPackage(r request) (outcome, error) {
	id, o := onPackage(r, "Started a new validation.")
	return o, u.api.Retry(r.Context(), id)
}

// acceptAndRetry accepts that the selected files have no line information, and validates the package again.
func (u *UI) acceptAndRetry(r request) (outcome, error) {
	id, o := onPackage(r, "")
	q := api.AcceptRequest{Product: r.param("product"), Reason: r.param("reason")}
	q.Patterns = r.Form["file"]
	if len(q.Patterns) == 0 {
		return o, badInput("Select the files whose gaps you want to accept.")
	}
	if _, err := u.api.AcceptGaps(r.Context(), q); err != nil {
		return o, err
	}
	o.Text = "Accepted the gaps of " + render.Count(len(q.Patterns), "file") + " in all releases of " + q.Product + ", and started a new validation."
	return o, u.api.Retry(r.Context(), id)
}

// pinPackage pins or unpins a package, unless its pin has changed since the page was loaded.
func (u *UI) pinPackage(r request) (outcome, error) {
	id, o := onPackage(r, "Pinned the package.")
	current, err := u.api.PackageDetails(r.Context(), id)
	if err != nil {
		return o, err
	}
	if r.param("shown") != pinChecksum(current.Pin) {
		return o, badInputWith("Review it and try again.", "Nothing was changed, because the package's pin has changed since the page was loaded.")
	}
	if r.FormValue("pin") == "" {
		o.Text = "Unpinned the package."
		return o, u.api.Unpin(r.Context(), id, api.DeleteRequest{})
	}
	if current.State == catalog.StateTrashed {
		return o, badInputWith("Restore it first.", "Nothing was pinned, because someone has deleted this package.")
	}
	if err := u.api.Pin(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")}); err != nil {
		return o, err
	}
	if p, err := u.api.Package(r.Context(), id, 0); err == nil && p.Unpinned {
		o.Warnings = []string{"The package has not returned to its release. To bring it back, pin the release on its own page."}
	}
	return o, nil
}
