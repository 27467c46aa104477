// Package walk finds the files that the arguments of a command name: files, folders and patterns, without the files that
// are excluded. It does not open the files.
package walk

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/validate"
)

// ErrUsage is wrapped by errors that the caller's arguments cause.
var ErrUsage = errors.New("wrong arguments")

// A File is a file that an argument names.
type File struct {
	Local    string // as the system opens it
	Path     string // inside the package, see name
	Explicit bool   // the argument is the file itself
	IsLayout bool   // it is an OCI layout directory, which stands for its blobs

	rel  string // relative to the PATH argument, slash-separated
	arg  string // the PATH argument
	root string // absolute path of the folder to which rel is relative
}

// A link is a symbolic link that a directory held.
type link struct {
	File
	real string // canonical, except for the last element
	top  string // canonical path of the PATH argument
}

// A walker collects files below PATH arguments. A directory is read in the order
// of names. A symbolic link to a file counts as the file, once; one to a directory
// is not followed, so that there are no loops and no way out of a build tree. Links in a root
// file system stay inside it: see rootfs.go.
type walker struct {
	skipped func(path, why string)
	failed  func(path string, err error) // nil if a folder that cannot be read ends the walk
	exclude *Exclusion
	only    *glob // of the PATH that is read now; nil if it has no wildcards
	images  imageFinder
	files   []File
	top     string          // canonical path of the PATH that is read now
	links   []link          // to be resolved once all real files are known
	byReal  map[string]int  // canonical local path -> index in files
	without map[string]bool // canonical local paths of what is excluded
	folders map[string]bool // canonical paths of the folders that were read; only Readable needs them
}

// Files returns the files that paths name, in the order of the arguments and then of the names. It calls skipped for
// entries of folders that are not files, such as pipes. An argument that names nothing is an ErrUsage.
func Files(paths []string, exclude *Exclusion, skipped func(path, why string)) ([]File, error) {
	if len(paths) == 0 {
		return nil, errmsg.New(ErrUsage, remedy.Say("specify at least one file or directory"), "no PATH given")
	}
	w := &walker{skipped: skipped, exclude: exclude, byReal: map[string]int{}, without: map[string]bool{}}
	for _, p := range paths {
		if err := w.path(p); err != nil {
			return nil, err
		}
	}
	for _, l := range w.links {
		if err := w.link(l); err != nil {
			return nil, err
		}
	}
	w.dropLinkedBlobs()
	return w.files, name(w.files)
}

// Readable is Files for commands that continue after an error. It calls failed for each argument, folder or link that it cannot
// read. The files have no Path.
func Readable(paths []string, failed func(path string, err error)) []File {
	w := &walker{skipped: func(string, string) {}, failed: failed, exclude: &Exclusion{}, byReal: map[string]int{}, without: map[string]bool{}}
	w.folders = map[string]bool{}
	for _, p := range paths {
		if err := w.path(p); err != nil {
			failed(p, api.WithoutFile(err))
		}
	}
	for _, l := range w.links {
		if w.link(l) != nil {
			failed(l.Local, errors.New("a symbolic link whose target is missing or unreadable"))
		}
	}
	return w.files
}

func (w *walker) path(p string) error {
	if folder, pattern := splitPattern(p); pattern != nil {
		return w.matching(folder, pattern)
	}
	return w.argument(p)
}

func (w *walker) argument(arg string) error {
	if strings.TrimSpace(arg) == "" {
		return errmsg.Errorf(ErrUsage, "PATH is empty, expected a file or directory")
	}
	local, err := w.followArgument(arg)
	if err != nil {
		return errmsg.New(ErrUsage, remedy.Say("pass its directory, or the file that you mean"), "%s is %v", arg, err)
	}
	fi, err := os.Stat(local)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &api.FileError{File: arg, Err: errmsg.Errorf(ErrUsage, "no such file or directory")}
	case err != nil:
		return err
	case !fi.IsDir() && !localpath.IsFile(fi):
		return errmsg.Errorf(ErrUsage, "%s is %s, expected a file or directory", arg, modeName(fi.Mode()))
	}
	real, err := localpath.Real(local)
	if err != nil {
		return err
	}
	if fi.IsDir() {
		w.top = real
		return w.dir(local, real, "", arg)
	}
	abs, err := filepath.Abs(arg) // for the name of an argument such as ".." or "."
	if err != nil {
		return err
	}
	f := File{Local: local, rel: container.UTF8Name(filepath.Base(abs)), arg: arg, root: absolute(filepath.Dir(abs)), Explicit: true}
	switch {
	case !w.exclude.has(f.root, f.rel):
		w.add(f, real)
	case filepath.Base(abs) == filepath.Base(real): // else only a link to the file is excluded
		w.without[real] = true
	}
	return nil
}

// followArgument returns the path by which to open an argument, which may be a link in a root file system.
func (w *walker) followArgument(arg string) (string, error) {
	dir, name := filepath.Split(strings.TrimRight(arg, "/"))
	info, err := os.Lstat(dir + name)
	if err != nil || !localpath.IsLink(info.Mode()) {
		return arg, nil
	}
	if dir, err = localpath.Real(dir + "."); err != nil {
		return arg, nil
	}
	target, err := w.images.target(filepath.Join(dir, name), dir)
	return cmp.Or(target, arg), err
}

// dir reads one directory. real is its canonical path, rel its path inside arg.
func (w *walker) dir(local, real, rel, arg string) error {
	entries, err := os.ReadDir(local)
	if err != nil && w.failed != nil {
		w.failed(local, err)
	} else if err != nil {
		return Unreadable(err)
	}
	if w.folders != nil {
		w.folders[real] = true
	}
	root := absolute(arg)
	if w.takesAsLayout(local, rel, entries) {
		w.addLayout(local, real, rel, arg)
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return container.BelongsToLayout(e.Name()) })
	}
	for _, e := range entries {
		f := File{Local: filepath.Join(local, e.Name()), rel: joinRel(rel, container.UTF8Name(e.Name())), arg: arg, root: root}
		entryReal := filepath.Join(real, e.Name())
		path := f.rel
		if e.IsDir() {
			path += "/"
		}
		target, linked := w.follows(link{f, entryReal, w.top}, e)
		if w.only != nil && !w.only.match(path) && !((e.IsDir() || linked) && w.only.reaches(f.rel)) {
			continue
		}
		if w.exclude.has(root, path) {
			w.without[entryReal] = true
			continue
		}
		switch mode := e.Type(); {
		case linked:
			targetReal, err := localpath.Real(target)
			if err == nil {
				err = w.dir(target, targetReal, f.rel, arg)
			}
			if err != nil {
				return err
			}
		case mode.IsDir():
			if err := w.dir(f.Local, entryReal, f.rel, arg); err != nil {
				return err
			}
		case localpath.IsFileEntry(f.Local, mode):
			w.add(f, entryReal)
		case localpath.IsLink(mode):
			w.links = append(w.links, link{f, entryReal, w.top})
		default:
			w.skipped(f.rel, modeName(mode))
		}
	}
	return nil
}

// takesAsLayout reports whether a directory counts as one container image. The callers of Readable open each file, so it never does there.
func (w *walker) takesAsLayout(local, rel string, entries []fs.DirEntry) bool {
	isWanted := w.failed == nil && (w.only == nil || w.only.match(rel+"/"))
	hasParts := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return container.BelongsToLayout(e.Name()) })
	return isWanted && hasParts && container.IsLayout(local)
}

// addLayout adds a layout directory under the name that an archive in its place would have.
func (w *walker) addLayout(local, real, rel, arg string) {
	f := File{Local: local, rel: rel, arg: arg, root: absolute(arg), IsLayout: true}
	if rel == "" {
		f.rel, f.root, f.Explicit = container.UTF8Name(filepath.Base(f.root)), absolute(filepath.Dir(f.root)), true
	}
	w.add(f, real)
}

// dropLinkedBlobs removes the files to which the blobs of a layout link. As separate archives, layers would bring back deleted files.
func (w *walker) dropLinkedBlobs() {
	isBlob := map[string]bool{} // by Local
	for _, f := range w.files {
		if !f.IsLayout {
			continue
		}
		names, _ := container.LayoutFiles(f.Local) // reading the layout reports the error
		for _, name := range names {
			real, _ := localpath.Real(filepath.Join(f.Local, name))
			if i, found := w.byReal[real]; found && !w.files[i].Explicit {
				isBlob[w.files[i].Local] = true
			}
		}
	}
	w.files = slices.DeleteFunc(w.files, func(f File) bool { return isBlob[f.Local] })
}

// Unreadable says what to do about a file or folder that cannot be read.
func Unreadable(err error) error {
	return errmsg.New(nil, remedy.Say("make it readable or skip it with --exclude"), "%w; nothing was uploaded", err)
}

// ErrLinkedFolder says why the files behind a link are not in a result.
var ErrLinkedFolder = errmsg.New(nil, remedy.Say("pass the directory on the command line to scan it"), "a symbolic link to a directory")

// link resolves a symbolic link that a directory held. One to something excluded is passed
// over, as is one that leads nowhere, unless its name says that a symbol file is missing.
func (w *walker) link(l link) error {
	f := l.File
	inImage, err := w.images.target(l.real, l.top)
	if err != nil {
		w.skipped(f.rel, err.Error())
		return nil
	}
	f.Local = cmp.Or(inImage, f.Local)
	fi, err := os.Stat(f.Local)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENOTDIR):
		if IsSymbolName(f.rel) && !linkerName(f.rel) && !validate.IsBuildSystemPath(f.rel) {
			return errmsg.New(nil, remedy.Say("fix or remove the link"), "%s: this symbol file is a broken symbolic link; nothing was uploaded", f.Local)
		}
		w.skipped(f.rel, "a broken symbolic link")
		return nil
	case err != nil:
		return Unreadable(err)
	case fi.IsDir():
		w.skipped(f.rel, errmsg.Line(ErrLinkedFolder))
		if target, _ := localpath.Real(f.Local); w.failed != nil && !w.folders[target] {
			w.failed(l.Local, ErrLinkedFolder)
		}
		return nil
	case !localpath.IsFile(fi):
		w.skipped(f.rel, modeName(fi.Mode()))
		return nil
	}
	real, err := localpath.Real(f.Local)
	if err != nil {
		return err
	}
	if !w.excluded(real) {
		w.add(f, real)
	}
	return nil
}

// excluded reports whether a canonical path is that of something excluded, or below it.
func (w *walker) excluded(real string) bool {
	for !w.without[real] {
		parent := filepath.Dir(real)
		if parent == real {
			return false
		}
		real = parent
	}
	return true
}

func (w *walker) add(f File, real string) {
	if i, ok := w.byReal[real]; ok {
		w.files[i].Explicit = w.files[i].Explicit || f.Explicit
		return
	}
	w.byReal[real] = len(w.files)
	w.files = append(w.files, f)
}

func joinRel(rel, name string) string {
	if rel == "" {
		return name
	}
	return rel + "/" + name
}

// IsSymbolName reports whether a scan takes the file seriously by its name alone.
func IsSymbolName(rel string) bool {
	return !validate.Ignored(validate.File{Path: symid.BaseName(rel)}, validate.Identity{Class: validate.ClassUnknown})
}

// linkerName reports whether rel is that of a shared library, for which a link need not lead
// anywhere: packages for developers hold libx.so without the library.
func linkerName(rel string) bool {
	name := symid.Fold(symid.BaseName(rel))
	return strings.HasSuffix(name, ".dylib") || strings.HasSuffix(strings.TrimRight(name, ".0123456789"), ".so") // libx.so.1.2
}

func modeName(m fs.FileMode) string {
	switch {
	case m&fs.ModeNamedPipe != 0:
		return "a pipe"
	case m&fs.ModeSocket != 0:
		return "a socket"
	case m&fs.ModeDevice != 0:
		return "a device"
	}
	return "not a regular file"
}
