package api

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"symkeep/internal/catalog"
)

// A ModulePage answers GET /api/v1/modules/NAME. It has the files with a name, newest first.
type ModulePage struct {
	Builds []ModuleBuild `json:"builds"`
	Next   string        `json:"next,omitempty"` // value of before for the next page
}

// A ModuleBuild is a file, and the newest good package that has it. If no package with the file is good, it
// is the newest package.
type ModuleBuild struct {
	File     catalog.File      `json:"file"` // without findings
	Package  catalog.PackageID `json:"package"`
	Product  string            `json:"product"`
	Version  string            `json:"version"`
	Labels   map[string]string `json:"labels,omitempty"`
	State    catalog.State     `json:"state"`
	OpenedAt time.Time         `json:"opened_at"`         // when the push began
	BuiltAt  time.Time         `json:"built_at,omitzero"` // as in catalog.Package
	Also     []PackageName     `json:"also,omitempty"`    // the three oldest other good packages with this file

	In *Occurrences `json:"contained_in,omitempty"` // missing if no good package has this file
}

// A PackageName names a package for people.
type PackageName struct {
	Package catalog.PackageID `json:"package"`
	Product string            `json:"product"`
	Version string            `json:"version"`
}

// A ModuleQuery selects a page of the files with a name.
type ModuleQuery struct {
	Name   string
	Before catalog.PackageID
	Limit  int // 0 means 50; at most 500
}

// Module returns a page of the files with a name.
func (c *Client) Module(ctx context.Context, q ModuleQuery) (ModulePage, error) {
	v := url.Values{}
	if q.Before != "" {
		v.Set("before", string(q.Before))
	}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[ModulePage](ctx, c, "/api/v1/modules/"+url.PathEscape(q.Name)+"?"+v.Encode())
}

// A SearchQuery selects a page of the results for a text.
type SearchQuery struct {
	Text   string
	Offset int // results to skip
	Limit  int // 0 means 20; at most 500
}

func (q SearchQuery) encode(textParam string) string {
	v := url.Values{textParam: {q.Text}}
	if q.Offset > 0 {
		v.Set("offset", strconv.Itoa(q.Offset))
	}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return v.Encode()
}

// ModuleNames answers GET /api/v1/modules. It has the names of files that begin with a prefix, in lower case.
type ModuleNames struct {
	Names []string `json:"names"`          // the matching file names
	Next  int      `json:"next,omitempty"` // offset of the next page
}

// ModuleNames returns the names of files that begin with a text.
func (c *Client) ModuleNames(ctx context.Context, q SearchQuery) (ModuleNames, error) {
	return get[ModuleNames](ctx, c, "/api/v1/modules?"+q.encode("prefix"))
}

// FileMatches answers GET /api/v1/files. It has the files that match the text of a search, in any case.
type FileMatches struct {
	Names  []string      `json:"names"`  // names that contain the text, as in ModuleNames
	Builds []ModuleBuild `json:"builds"` // files whose ID or SHA-256 begins with the text, which needs at least 4 or 8 hex digits

	// NextNames and NextBuilds are the offsets at which these lists continue.
	NextNames  int `json:"next_names,omitempty"`
	NextBuilds int `json:"next_builds,omitempty"`

	// NamesArePartial is true if there are too many names to search inside all of them. No name that begins with the text is missing.
	NamesArePartial bool `json:"names_are_partial,omitempty"`
}

// SearchFiles searches for names and ids of files. The offset and the limit apply to each of the two lists.
func (c *Client) SearchFiles(ctx context.Context, q SearchQuery) (FileMatches, error) {
	return get[FileMatches](ctx, c, "/api/v1/files?"+q.encode("search"))
}
