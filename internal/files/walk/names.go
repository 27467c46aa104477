package walk

import (
	"errors"
	"path/filepath"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
)

// maxNamed is how many names an error lists.
const maxNamed = 10

// name gives every file its path inside the package: relative to its PATH
// argument. Where two arguments hold the same path, both files get the argument
// in front, such as x64/app.dll and arm64/app.dll; if that is not enough the push
// is refused.
func name(files []File) error {
	count := map[string]int{}
	for _, f := range files {
		count[f.rel]++
	}
	seen := map[string]string{}
	var clashes []error
	for i, f := range files {
		path := f.rel
		if count[path] > 1 {
			path = strings.TrimPrefix(argPrefix(f)+"/"+path, "/")
		}
		if other, ok := seen[path]; ok && len(clashes) < maxNamed {
			clashes = append(clashes, errmsg.New(ErrUsage, remedy.Say("push a directory that contains both, or push them separately"),
				"%s and %s would both be stored as %q in the package", other, f.Local, path))
		}
		files[i].Path, seen[path] = path, f.Local
	}
	return errors.Join(clashes...)
}

// argPrefix is the folder that a PATH argument names, without what leads out of
// the current one.
func argPrefix(f File) string {
	dir := f.arg
	if f.Explicit {
		dir = filepath.Dir(f.arg)
	}
	dir = filepath.ToSlash(filepath.Clean(strings.TrimPrefix(dir, filepath.VolumeName(dir))))
	segs := strings.FieldsFunc(dir, func(r rune) bool { return r == '/' })
	for len(segs) > 0 && (segs[0] == ".." || segs[0] == ".") {
		segs = segs[1:]
	}
	return container.UTF8Name(strings.Join(segs, "/"))
}
