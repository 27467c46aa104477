package walk

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/localpath"
)

// This file finds what a PATH with wildcards stands for if no shell has replaced it: on Windows
// shells leave that to programs, and build steps often run them without a shell. Such a PATH is
// a scan of the folder before the first wildcard that takes only what matches.

// splitPattern takes a PATH with wildcards apart: the folder without any, and the pattern of
// files and folders below it. The pattern is nil if path is the name of one file or folder.
func splitPattern(path string) (folder string, pattern *glob) {
	if _, err := os.Lstat(path); err == nil || !strings.ContainsAny(path, "*?[") {
		return path, nil
	}
	folder = filepath.VolumeName(path)
	rest := filepath.ToSlash(path[len(folder):])
	if strings.HasPrefix(rest, "/") {
		folder += string(filepath.Separator)
	}
	g := &glob{text: path}
	for elem := range strings.SplitSeq(rest, "/") {
		switch {
		case elem == "" || elem == ".":
		case len(g.elems) == 0 && isPlain(folder, elem):
			folder = filepath.Join(folder, elem)
		default:
			g.elems = append(g.elems, newGlobElem(elem))
		}
	}
	if len(g.elems) == 0 {
		return path, nil
	}
	if strings.HasSuffix(rest, "/") {
		g.elems = append(g.elems, newGlobElem("*")) // only a folder has something below it
	}
	return folder, g
}

// isPlain reports whether an element of a PATH has no wildcards. Brackets are none if there is a
// folder of that name.
func isPlain(folder, elem string) bool {
	if strings.ContainsAny(elem, "*?") {
		return false
	}
	_, err := os.Lstat(filepath.Join(folder, elem))
	return err == nil || !strings.Contains(elem, "[")
}

// matching collects what pattern matches below folder.
func (w *walker) matching(folder string, pattern *glob) error {
	arg := cmp.Or(folder, ".")
	if fi, err := os.Stat(arg); err != nil || !fi.IsDir() {
		return &api.FileError{File: pattern.text, Err: errmsg.Errorf(ErrUsage, "directory %s does not exist", arg)}
	}
	real, err := localpath.Real(arg)
	if err != nil {
		return err
	}
	w.only, w.top = pattern, real
	err = w.dir(arg, real, "", arg)
	w.only = nil
	if err != nil || pattern.used.Load() {
		return err
	}
	return &api.FileError{File: pattern.text, Err: errmsg.Errorf(ErrUsage, "the pattern matches no files or directories")}
}

// follows reports whether l is a link to a folder that the pattern of the PATH names, and returns the path by which to open it.
func (w *walker) follows(l link, e fs.DirEntry) (target string, ok bool) {
	if w.only == nil || !localpath.IsLink(e.Type()) || strings.Count(l.rel, "/") >= w.only.depth() {
		return "", false
	}
	inImage, err := w.images.target(l.real, l.top)
	if err != nil {
		return "", false
	}
	target = cmp.Or(inImage, l.Local)
	fi, err := os.Stat(target)
	return target, err == nil && fi.IsDir()
}
