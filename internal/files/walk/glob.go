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

// matchElems reports whether the first elements of file match the pattern. After a mismatch, only the last ** takes another folder,
// because it can make up for whatever an earlier one would take.
func matchElems(pattern []globElem, file []string) bool {
	next, at := 0, 0
	resumeNext, resumeAt := -1, 0
	for next < len(pattern) {
		switch {
		case pattern[next].class == anyFolders && next+1 < len(pattern):
			next++
			resumeNext, resumeAt = next, at
		case at < len(file) && pattern[next].match(file[at]):
			next, at = next+1, at+1
		case resumeNext >= 0 && resumeAt < len(file):
			resumeAt++
			next, at = resumeNext, resumeAt
		default:
			return false
		}
	}
	return true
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
