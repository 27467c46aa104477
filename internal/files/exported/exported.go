// Package exported describes the package directory that `symkeep fetch --product` writes and `symkeep import` reads:
//
//	contents.symkeep.json   the Contents
//	files/PATH              each file, under its path in the package
//	renamed/NUMBER/NAME     files whose paths would collide or fail on some system
//
// A directory walk in name order finds the contents file before the files that it lists.
package exported

import (
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// ContentsName is the name of the file with the Contents.
const ContentsName = "contents.symkeep.json"

// PartialDir is the directory for unfinished downloads, next to the package directories.
const PartialDir = ".partial"

const format = 1

// Contents holds a package's metadata and lists its files.
type Contents struct {
	Format  int               `json:"format"`
	Package catalog.PackageID `json:"package"`
	Product string            `json:"product"`
	Version string            `json:"version"`
	Labels  map[string]string `json:"labels,omitempty"`
	Comment string            `json:"comment,omitempty"`
	Built   time.Time         `json:"built_at"`
	Pin     string            `json:"pin,omitempty"`      // who or which tag pinned the package, and why
	PinKind catalog.PinKind   `json:"pin_kind,omitempty"` // read it with catalog.KindOfPin
	Job     Job               `json:"job,omitzero"`
	Files   []File            `json:"files"`

	catalog.CommitTags

	Dependency string `json:"dependency,omitempty"` // for a package from another build than the exported one: why it is included
}

// A Job describes the CI job that pushed a package, as in catalog.Origin. The release check uses Name and Run to tell a repeated
// job from a second build with the same file names.
type Job struct {
	URL        string `json:"url,omitempty"`
	Name       string `json:"name,omitempty"`
	Run        string `json:"run,omitempty"`
	Repository string `json:"repository,omitempty"`
	Checkout   string `json:"checkout,omitempty"`
	Commit     string `json:"commit,omitempty"`
}

// JobOf returns the job that pushed a package, or the zero value.
func JobOf(p catalog.Package) Job {
	o := p.Origin
	if o == nil {
		return Job{}
	}
	return Job{URL: o.Job, Name: o.JobName, Run: o.Run, Repository: o.Repository, Checkout: o.Checkout, Commit: o.Commit}
}

// LeftBehind lists what a cluster knows about packages that an export does not contain.
func LeftBehind() []string {
	return []string{
		"accepted gaps: repeat `symkeep release accept` on the new cluster",
		"failed and deleted packages, and gaps inherited from versions that were not exported: `symkeep " +
			"release check` may give a different result",
		"the records of dependencies on other builds: run `symkeep release check` with the shipped files on the new cluster",
		"the protection of future pushes to a manually pinned version: repeat `symkeep package pin PRODUCT VERSION` on the new cluster",
		"symbols from upstreams, and shipped libraries from other builds that no `symkeep release check` has recorded",
		"retention rules, download dates, and `package unpin` of tagged builds: see `symkeep retention preview` on the new cluster",
		"the user, token and policy that each package was pushed with",
	}
}

// A File is a file of the package.
type File struct {
	Local  string         `json:"local"`            // relative to the package directory, with slashes
	Path   string         `json:"path"`             // inside the package
	Source string         `json:"source,omitempty"` // as in catalog.File
	Size   int64          `json:"size"`
	SHA256 catalog.Digest `json:"sha256"`

	Missing string `json:"missing,omitempty"` // why the file could not be exported
}

// New returns the contents of a package, with the files in the same order. It picks local paths that are valid on every operating system,
// so that the directory can be moved.
func New(p catalog.Package, files []catalog.File) Contents {
	c := Contents{Format: format, Package: p.ID, Product: p.Product, Version: p.Version, Labels: p.Labels, Comment: p.Comment, Built: p.Built()}
	c.Pin, c.PinKind = p.Pin, p.PinKind
	c.Job, c.CommitTags = JobOf(p), p.CommitTags
	taken := paths{}
	for i, f := range files {
		local := "files/" + f.Path
		keepsPath := isPortable(f.Path)
		if keepsPath {
			keepsPath = taken.claim(local)
		}
		if !keepsPath {
			name := symid.BaseName(f.Path)
			if !isPortable(name) {
				name = "file"
			}
			local = fmt.Sprintf("renamed/%d/%s", i, name)
		}
		c.Files = append(c.Files, File{Local: local, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256})
	}
	return c
}

// isPortable reports whether every component of a slash-separated path is a valid file name on all systems, including Windows.
func isPortable(file string) bool {
	return !slices.ContainsFunc(strings.Split(file, "/"), func(name string) bool { return symid.CheckName(name) != nil || !symid.WindowsOpens(name) })
}

// paths records the local paths in use. It maps a lowercase path to its original spelling for a directory, and to "" for a file.
type paths map[string]string

// claim reserves a file's path. It reports false if the path would collide on a case-insensitive file system, or if a file and a directory
// would have the same name, as with app.dll and app.dll/app.pdb.
func (p paths) claim(file string) bool {
	if _, taken := p[symid.Lower(file)]; taken {
		return false
	}
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if spelling, taken := p[symid.Lower(dir)]; taken && spelling != dir {
			return false
		}
	}
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		p[symid.Lower(dir)] = dir
	}
	p[symid.Lower(file)] = ""
	return true
}

// maxContents allows 1 KiB for each file of the largest package.
const maxContents = catalog.MaxFiles << 10

// Read decodes a contents file, and rejects paths that lead out of the package directory.
func Read(r io.Reader) (c Contents, err error) {
	if err := json.NewDecoder(io.LimitReader(r, maxContents)).Decode(&c); err != nil {
		return c, errmsg.New(nil, remedy.Say("run `symkeep fetch` again"), "the file is corrupt: %v", err)
	}
	if c.Format != format {
		return c, errmsg.New(nil, remedy.Say("use the symkeep version that created the export"), "unsupported export format %d, expected %d", c.Format, format)
	}
	for _, f := range c.Files {
		if !isPortable(f.Local) {
			return c, fmt.Errorf("invalid path %.200q, expected a path inside the export directory", f.Local)
		}
	}
	_, err = catalog.ParsePackageID(string(c.Package))
	return c, err
}
