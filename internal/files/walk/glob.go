package walk

import (
	"path"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
)

// A glob is one pattern for the paths of files, in a PATH argument or in --exclude. ** matches any
// number of folders, and everything else has the syntax of path.Match. It is safe for concurrent use.
type glob struct {
	text  string
	elems []globElem
	used  atomic.Bool // it has matched something
}

// A globElem is the pattern of one file or folder. Brackets stand for a class of characters and
// for themselves, because build folders have names such as app[1].
type globElem struct{ class, plain string }

const anyFolders = "**"

func newGlobElem(text string) globElem {
	if runtime.GOOS == "windows" {
		text = strings.ToLower(text)
	}
	return globElem{class: strings.ReplaceAll(text, "[!", "[^"), plain: strings.ReplaceAll(text, "[", "[[]")} // shells and git have [!
}

// malformed reports whether the brackets do not make a class.
func (e globElem) malformed() bool {
	_, err := path.Match(e.class, "")
	return err != nil
}

func (e globElem) match(name string) bool {
	if runtime.GOOS == "windows" {
		name = strings.ToLower(name)
	}
	ok, _ := path.Match(e.class, name)
	if !ok && e.plain != e.class {
		ok, _ = path.Match(e.plain, name)
	}
	return ok
}

// match reports whether a file, or a folder that it is in, has a path of the pattern. The path of
// a folder ends with a slash.
func (g *glob) match(file string) bool {
	ok := matchElems(g.elems, strings.Split(file, "/"))
	if ok {
		g.used.Store(true)
	}
	return ok
}

func matchElems(pattern []globElem, file []string) bool {
	switch {
	case len(pattern) == 0:
		return true // file is what is left below a folder that matches
	case len(file) == 0:
		return false
	case pattern[0].class == anyFolders && len(pattern) > 1:
		return matchElems(pattern[1:], file) || matchElems(pattern, file[1:])
	}
	return pattern[0].match(file[0]) && matchElems(pattern[1:], file[1:])
}

// reaches reports whether a path below dir may match.
func (g *glob) reaches(dir string) bool {
	for i, name := range strings.Split(dir, "/") {
		switch {
		case i == len(g.elems) || g.elems[i].class == anyFolders:
			return true
		case !g.elems[i].match(name):
			return false
		}
	}
	return true
}

// depth is how many folders deep the pattern names each folder. Links to folders are followed as
// far as that, as shells do: below ** they could lead in a circle.
func (g *glob) depth() int {
	if i := slices.IndexFunc(g.elems, func(e globElem) bool { return e.class == anyFolders }); i >= 0 {
		return i
	}
	return len(g.elems)
}
