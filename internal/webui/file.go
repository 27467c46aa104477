package webui

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// A fileView is the content of the page about one key, ID or SHA-256.
type fileView struct {
	*findResult
	Served []servedFile // an ID may belong to a binary and to its debug file

	HasOtherPackages bool // several good packages contain the file
}

// A servedFile is a file in a good package.
type servedFile struct {
	catalog.File
	Contents string
	IDs      []tag // each with its kind as the title
	Package  Cell
	Download string // address; empty if the visitor cannot download the file
}

const (
	maxServedFiles = 4  // that the page describes; its table lists the others
	maxShortHash   = 12 // digits of an abbreviated commit or checksum; the IDs of files have more
)

// file shows the file that a key, ID or SHA-256 belongs to, or says why debuggers cannot download it.
func (u *UI) file(r request, query string) (*Page, error) {
	a, err := u.api.Find(r.Context(), api.FindQuery{Q: query})
	if err != nil {
		return nil, err
	}
	result, tables := keyResult(a)
	result.Unlisted = u.findUnlisted(r, a)
	v := fileView{findResult: result, HasOtherPackages: a.In != nil && a.In.Builds() > 1}
	if v.Served, err = u.servedFiles(r, a); err != nil {
		return nil, err
	}
	p := &Page{Title: nameOf(query), Template: "file", Section: noSection, Tables: tables, Content: v}
	if len(a.Found) > 0 {
		p.Title, p.Section = symid.BaseName(a.Found[0].Path), packagesPath
	}
	switch {
	case a.IsServed() && result.Mark == "good":
		result.What, result.Next = servedHeadline(a), ""
	case isUnknownNumber(a):
		p.Title = "Search for “" + query + "”"
		result.explainUnknownNumber(a)
	case len(a.Found) > 0 && !a.IsServed() && a.Answer != api.AnswerPartial:
		result.What = "Debuggers cannot download this file."
	}
	return p, u.addContaining(r, &findView{Result: result}, p)
}

func servedHeadline(a api.FindResponse) string {
	if len(a.Found) > 0 && strings.EqualFold(a.Query, a.Found[0].Digest.String()) { // another copy may have the same key
		return "This server stores this file."
	}
	return "Debuggers can download this file."
}

// isUnknownNumber reports whether a query has only hex digits, and nothing similar is known. It may also be a commit or a checksum.
func isUnknownNumber(a api.FindResponse) bool {
	hasOnlyDigits := strings.Trim(a.Query, "0123456789abcdefABCDEF") == ""
	return hasOnlyDigits && a.Answer == api.AnswerNeverSeen && a.Note == "" && len(a.Near)+len(a.Waiting) == 0
}

func (r *findResult) explainUnknownNumber(a api.FindResponse) {
	r.Mark, r.What, r.Why = "warn", "No commit, build ID or SHA-256 starts with these digits.", ""
	switch {
	case a.Remedy != "": // the visitor's token may hide the file, as the advice says
	case len(a.Query) <= maxShortHash:
		r.Next = "Check them for typing errors."
	default:
		r.Next = "If a debugger needs this ID, push the build that it belongs to."
	}
}

// labeledIDs returns the IDs of a file, and says what kind each one is.
func labeledIDs(f catalog.File) (labeled []tag) {
	kinds := map[string]string{}
	for _, id := range f.IDs {
		kinds[id.CodeID] = "Code ID"
		kinds[id.DebugID] = "Debug ID"
		kinds[id.BuildID] = "Build ID"
	}
	for _, id := range idsOf(f) {
		labeled = append(labeled, tag{id, kinds[id]})
	}
	return labeled
}

// servedFiles describes the files that debuggers get for a query.
func (u *UI) servedFiles(r request, a api.FindResponse) (files []servedFile, err error) {
	for _, found := range a.Found {
		isDescribed := slices.ContainsFunc(files, func(f servedFile) bool { return f.SHA256 == found.Digest })
		if !found.Served || isDescribed || len(files) == maxServedFiles {
			continue
		}
		id := found.Candidate.Package
		page, err := u.api.Files(r.Context(), id, found.Candidate.File-1)
		if err != nil {
			return nil, err
		}
		if len(page.Files) == 0 || page.Files[0].SHA256 != found.Digest { // it was purged since the lookup
			continue
		}
		f := page.Files[0]
		file := servedFile{File: f, Contents: render.Contents(f), IDs: labeledIDs(f), Package: packageLink(id, found.Product, found.Version)}
		if r.mayRead(found.Product, f) {
			file.Download = downloadPath(id, f)
		}
		files = append(files, file)
	}
	return files, nil
}
