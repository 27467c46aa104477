package webui

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

const (
	fileRows = 100 // on one page
	fileKeys = 20  // that the page shows of one file
)

// A fileLine is a file on the page of its package.
type fileLine struct {
	catalog.File
	Heading  string // its folder below the common one, if it is the first file there
	Builds   string // address of the page with all builds of the file; empty if it has no key
	ID       string
	Marks    []Cell // codes of its errors and warnings
	Tags     []tag
	Download string // address; empty if the visitor cannot download the file
	Paths    []Link // of its first keys
	MoreKeys int
}

// Name returns the name of the file without its folder.
func (l fileLine) Name() string { return symid.BaseName(l.Path) }

func (l fileLine) folder() string { return strings.TrimSuffix(l.Path, l.Name()) }

// groupByFolder sorts lines by their folders, sets their headings, and returns the folder that contains all of them. Source files
// come last.
func groupByFolder(lines []fileLine) (common string) {
	if len(lines) == 0 {
		return ""
	}
	slices.SortStableFunc(lines, func(a, b fileLine) int {
		return cmp.Or(min(len(a.Source), 1)-min(len(b.Source), 1), strings.Compare(a.folder(), b.folder()))
	})
	common = lines[0].folder()
	for _, l := range lines {
		common = sharedFolder(common, l.Path)
	}
	previous := common
	for i, l := range lines {
		if l.folder() != previous {
			previous = l.folder()
			lines[i].Heading = cmp.Or(previous[len(common):], "./")
		}
	}
	return common
}

// sharedFolder returns the folder that contains two paths, with a slash at its end, or "".
func sharedFolder(a, b string) (folder string) {
	for i := 0; i < min(len(a), len(b)) && a[i] == b[i]; i++ {
		if a[i] == '/' {
			folder = a[:i+1]
		}
	}
	return folder
}

// isServed reports whether debuggers can get a file of a good package. They request a source file by its path.
func isServed(f catalog.File) bool {
	ownedByOthers := slices.ContainsFunc(f.Findings, func(x catalog.Finding) bool { return x.Code == "GEN-OWNER" })
	return !ownedByOthers && (len(f.Keys) > 0 || f.Source != "")
}

// ShortID returns the beginning of the id.
func (l fileLine) ShortID() string { return shortID(l.ID) }

// A tag is a word about a file, with an explanation.
type tag struct{ Text, Title string }

// qualityTags describes what a debugger can show with a file of each quality.
var qualityTags = map[catalog.Quality]tag{
	catalog.QualityPublic: {"function names", "function names"}, catalog.QualityLines: {"lines", "source lines"}, catalog.QualityTypes: {"types", "types and variables"},
	catalog.QualityUnwind: {"unwind info", "call stacks"}, catalog.QualitySources: {"sources", "source text"},
}

// addFiles adds a page of the files of a package to its view. It returns the table for exports.
func (u *UI) addFiles(r request, v *packageView) (*Table, error) {
	t := &Table{ID: "files", Caption: "Files", Columns: []string{"File", "Kind", "Architecture", "Size", "A debugger gets", "Keys"}}
	fetch := func(cursor string, limit int) (p part[catalog.File], _ error) {
		after, err := strconv.Atoi(cursor)
		if err != nil {
			after = -1
		}
		page, err := u.api.Files(r.Context(), v.ID, after)
		if len(page.Files) > limit {
			page.Files, page.Next = page.Files[:limit], page.Files[limit-1].No
		}
		return part[catalog.File]{items: page.Files, next: offsetCursor(page.Next), total: &page.Total}, err
	}
	files, err := pagedList[catalog.File]{param: "after", rows: fileRows, fetch: fetch}.read(r, t)
	for _, f := range files {
		if r.exporting() {
			t.Rows = append(t.Rows, fileRow(f))
			continue
		}
		l := newFileLine(f, v.Package)
		if v.MayChange && v.IsSalvageable() && !validate.IsCorrupt(f.Findings) {
			l.Download = downloadPath(v.ID, f)
		}
		if !r.mayRead(v.Product, f) {
			l.Download = ""
		}
		v.Lines = append(v.Lines, l)
	}
	return t, err
}

// mayRead reports whether the source access of the visitor allows downloading a file of a product.
func (r request) mayRead(product string, f catalog.File) bool {
	return r.who.MayReadSources(product) || !f.Kind.MayBeSource()
}

func downloadPath(id catalog.PackageID, f catalog.File) string {
	return fmt.Sprintf("/api/v1/packages/%s/files/%d", id, f.No)
}

func fileRow(f catalog.File) []Cell {
	var gets []string
	for _, t := range tagsOf(f) {
		gets = append(gets, t.Title)
	}
	return []Cell{text(f.Path), text(string(f.Kind)), text(f.Arch), bytesCell(f.Size), text(strings.Join(gets, ", ")), text(strings.Join(api.KeyPaths(f.Keys), " "))}
}

func tagsOf(f catalog.File) (tags []tag) {
	for _, q := range f.Quality {
		if t, ok := qualityTags[q]; ok {
			tags = append(tags, t)
		}
	}
	return tags
}

// newFileLine returns the line of a file in a package.
func newFileLine(f catalog.File, p catalog.Package) fileLine {
	l := fileLine{File: f}
	if ids := idsOf(f); len(ids) > 0 {
		l.ID = ids[0]
	}
	for _, found := range f.Findings {
		if found.Severity != catalog.Info && !slices.ContainsFunc(l.Marks, func(c Cell) bool { return c.Text == found.Code }) {
			l.Marks = append(l.Marks, Cell{Text: found.Code, Mark: severity(found.Severity).Mark})
		}
	}
	paths := api.KeyPaths(f.Keys)
	for _, path := range paths[:min(len(paths), fileKeys)] {
		l.Paths = append(l.Paths, Link{path, keyPath(path)})
	}
	if l.MoreKeys = len(paths) - len(l.Paths); len(paths) > 0 {
		l.Builds = modulePath(f.Path)
	}
	if p.State != catalog.StateGood {
		return l
	}
	l.Download = downloadPath(p.ID, f)
	if isServed(f) {
		l.Tags = tagsOf(f)
	} else {
		l.Marks = append(l.Marks, Cell{Text: "not served", Mark: "quiet"})
	}
	if i := slices.Index(l.Tags, qualityTags[catalog.QualityLines]); i >= 0 && render.LineShare(f.Coverage) != "" {
		l.Tags[i].Text += " " + f.Coverage.Percent()
		l.Tags[i].Title += " for " + f.Coverage.Percent() + " of the code, including linked libraries"
	}
	return l
}
