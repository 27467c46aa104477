package walk

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"symkeep/internal/errmsg"
)

// An Exclusion tells what a scan passes over. It is safe for concurrent use.
type Exclusion struct {
	globs []excludeGlob
	count atomic.Int64 // of what was passed over; a folder is one
}

// An excludeGlob is one pattern of an Exclusion.
type excludeGlob struct {
	glob // of paths below the named folder

	// absolute is the pattern as an absolute path. It has no elements unless the text begins like a path that a shell
	// completes: with a root, a drive, . or ..
	absolute glob
}

// NewExclusion parses patterns. Errors wrap ErrUsage.
func NewExclusion(patterns []string) (*Exclusion, error) {
	x := &Exclusion{globs: make([]excludeGlob, len(patterns))}
	for i, text := range patterns {
		pattern := filepath.ToSlash(text)
		name := strings.TrimSuffix(pattern, "/")
		if !strings.Contains(name, "/") {
			pattern = "**/" + pattern
		}
		g := &x.globs[i]
		g.text = text
		g.elems = excludeElems(strings.TrimPrefix(strings.TrimPrefix(pattern, "./"), "/"))
		if name == "" || slices.ContainsFunc(g.elems, globElem.malformed) {
			return nil, errmsg.Errorf(ErrUsage, "exclude %q: invalid pattern, expected something like *.7z or test/data", text)
		}
		if first, _, _ := strings.Cut(pattern, "/"); first == "" || first == "." || first == ".." || filepath.IsAbs(text) {
			g.absolute.elems = excludeElems(absolute(text) + pattern[len(strings.TrimSuffix(pattern, "/")):])
		}
	}
	return x, nil
}

func excludeElems(pattern string) (elems []globElem) {
	if strings.HasSuffix(pattern, "/") {
		pattern += "*" // as in splitPattern
	}
	for elem := range strings.SplitSeq(pattern, "/") {
		elems = append(elems, newGlobElem(elem))
	}
	return elems
}

// absolute returns the absolute path of a file, with slashes and without one at the end.
func absolute(local string) string {
	abs, err := filepath.Abs(local)
	if err != nil {
		abs = local
	}
	return strings.TrimSuffix(filepath.ToSlash(abs), "/")
}

// HasMember reports whether a member of an archive is excluded. The path of the member begins with archive.Path.
func (x *Exclusion) HasMember(archive File, path string) bool {
	return x.has(archive.root, cmp.Or(archive.rel, archive.Path)+strings.TrimPrefix(path, archive.Path))
}

// has reports whether a file, or a folder that it is in, is excluded. root is the absolute path of the
// named folder, and file the path below it; a folder's ends with a slash.
func (x *Exclusion) has(root, file string) bool {
	found := false
	for i := range x.globs {
		found = x.globs[i].matchBelow(root, file) || found
	}
	if found {
		x.count.Add(1)
	}
	return found
}

func (g *excludeGlob) matchBelow(root, file string) bool {
	if g.match(file) {
		return true
	}
	if g.absolute.elems == nil || !g.absolute.match(root+"/"+file) {
		return false
	}
	// For the named folder /build, the pattern /build means /build/build and not everything.
	if strings.HasPrefix(filepath.ToSlash(g.text), "/") && g.absolute.match(root+"/") {
		return false
	}
	g.used.Store(true)
	return true
}

// Count returns how many files and folders were excluded so far.
func (x *Exclusion) Count() int { return int(x.count.Load()) }

// Unused returns the patterns that matched nothing, which may be typed wrong.
func (x *Exclusion) Unused() []string {
	var texts []string
	for i := range x.globs {
		if !x.globs[i].used.Load() {
			texts = append(texts, x.globs[i].text)
		}
	}
	return texts
}
