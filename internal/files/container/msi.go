package container

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"
)

// An MSI is a compound file ([MS-CFB]) whose streams are tables and cabinets. The cabinets name each file by its key in the table
// File. Source: Windows Installer, "Database Tables".
const (
	compoundMagic = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"
	msiClass      = "\x84\x10\x0c\x00\x00\x00\x00\x00\xc0\x00\x00\x00\x00\x00\x00\x46"
	moduleCabinet = "MergeModule.CABinet"
)

// msi visits the files that an MSI or a merge module installs, under their installed names.
func (w *walk) msi() error {
	db, err := w.openDatabase()
	if err != nil {
		return w.fault("%s: MSI: it is cut short, or its index is wrong: %v", w.name, err)
	}
	paths, err := db.filePaths(w.budget)
	if err != nil {
		return w.fault("%s: MSI: %v", w.name, err)
	}
	cabinets, err := db.cabinets()
	if err != nil {
		return w.fault("%s: MSI: %v", w.name, err)
	}
	missing := maps.Clone(paths)
	rename := func(m Member) error {
		delete(missing, m.Path)
		m.Path, m.Link = cmp.Or(paths[m.Path], m.Path), cmp.Or(paths[m.Link], m.Link)
		return w.show(m)
	}
	for _, f := range cabinets {
		inner := &walk{ctx: w.ctx, budget: w.budget, visit: rename, in: &input{r: stream{w, f}}, size: f.Size, name: w.name, links: true}
		if err := inner.cabinet(); err != nil {
			return w.fault("%s: MSI: %v", w.name, err)
		}
	}
	if len(missing) > 0 {
		return unsupported("it installs files that are stored outside of it, such as %s", slices.Min(slices.Collect(maps.Values(missing))))
	}
	return nil
}

// cabinets returns the embedded cabinets.
func (db *database) cabinets() (list []*mscfb.File, err error) {
	media, err := db.rows("Media", "Cabinet")
	for _, row := range append(media, []string{"#" + moduleCabinet}) {
		if name, embedded := strings.CutPrefix(row[0], "#"); embedded && db.streams[name] != nil {
			list = append(list, db.streams[name])
			delete(db.streams, name) // several rows may name it
		}
	}
	return list, err
}

// filePaths returns the installed paths by the keys of the files.
func (db *database) filePaths(b *Budget) (map[string]string, error) {
	folders, err := db.rowsByKey("Directory", "Directory", "Directory_Parent", "DefaultDir")
	if err != nil {
		return nil, err
	}
	components, err := db.rowsByKey("Component", "Component", "Directory_")
	if err != nil {
		return nil, err
	}
	files, err := db.rows("File", "File", "Component_", "FileName")
	if err != nil {
		return nil, err
	}
	paths, taken := map[string]string{}, map[string]bool{}
	for _, f := range files {
		key, component, name := f[0], components[f[1]], longName(f[2])
		if component == nil {
			return nil, damaged("the file %.80q has the unknown component %.80q", name, f[1])
		}
		folder, err := folderPath(folders, component[1])
		if err != nil {
			return nil, err
		}
		path := memberPath(folder + name)
		if taken[path] { // conditions choose between files with one path, such as builds for two architectures
			path = memberPath(folder + key + "/" + name)
		}
		if err := b.Name(path); err != nil {
			return nil, err
		}
		paths[key], taken[path] = path, true
	}
	return paths, nil
}

// folderPath returns the path of a folder below the root, with a slash at its end.
func folderPath(folders map[string][]string, key string) (path string, err error) {
	for row := folders[key]; row != nil && row[1] != "" && row[1] != row[0]; row = folders[row[1]] {
		target, _, _ := strings.Cut(row[2], ":")
		if path = longName(target) + "/" + path; len(path) > maxTreePath {
			return "", &LimitError{"bytes of a path", maxTreePath, int64(len(path))}
		}
	}
	return path, nil
}

// longName returns the second name of a pair such as "SHOPCO~1.DLL|shop core.dll", or the only name.
func longName(names string) string { return names[strings.IndexByte(names, '|')+1:] }

// A stream reads a part of a compound file.
type stream struct {
	w *walk
	f *mscfb.File
}

// ReadAt implements io.ReaderAt. It moves the position along, because the library follows the chain of sectors from there.
func (s stream) ReadAt(p []byte, off int64) (int, error) {
	if off >= s.f.Size {
		return 0, io.EOF
	}
	n, err := guard(func() (int, error) {
		if _, err := s.f.Seek(off, io.SeekStart); err != nil {
			return 0, err
		}
		return s.f.ReadAt(p, off)
	})
	if errors.Is(err, io.EOF) {
		return n, err
	}
	return n, s.w.fault("%s: MSI: it is cut short, or its index is wrong: %v", s.w.name, err)
}
