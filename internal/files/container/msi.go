package container

import (
	"cmp"
	"debug/pe"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"

	"symkeep/internal/symfile"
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
		return w.fault("%s: MSI: the file is truncated or its index is corrupt: %v", w.name, err)
	}
	paths, err := db.filePaths(w.budget)
	if err != nil {
		return w.fault("%s: MSI: %v", w.name, err)
	}
	cabinets, external, err := db.cabinets()
	if err != nil {
		return w.fault("%s: MSI: %v", w.name, err)
	}
	missing := maps.Clone(paths)
	rename := func(m Member) error {
		delete(missing, m.Path)
		m.Path = cmp.Or(paths[m.Path], m.Path)
		m.Link = cmp.Or(paths[m.Link], m.Link)
		return w.show(m)
	}
	for _, f := range cabinets {
		inner := &walk{ctx: w.ctx, budget: w.budget, visit: rename, in: &input{r: stream{w, f}}, size: f.Size, name: w.name, links: true}
		if err := inner.cabinet(); err != nil {
			return w.fault("%s: MSI: %v", w.name, err)
		}
	}
	for _, name := range external {
		if len(missing) == 0 || w.openSibling == nil {
			break
		}
		if err := w.externalCabinet(name, rename); err != nil {
			return err
		}
	}
	if len(missing) > 0 {
		return unsupported("it installs files that are stored outside the MSI, such as %s", slices.Min(slices.Collect(maps.Values(missing))))
	}
	if len(paths) == 0 { // the caller reports the whole MSI
		return nil
	}
	return w.wrappedInstallers(db)
}

// externalCabinet visits the members of a cabinet beside the MSI.
func (w *walk) externalCabinet(name string, visit func(Member) error) error {
	file, err := w.openSibling(name)
	if errors.Is(err, fs.ErrNotExist) {
		return unsupported("its external cabinet %.80q was not found in the same directory", name)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	inner := &walk{ctx: w.ctx, budget: w.budget, visit: visit, in: &input{r: file}, size: info.Size(), name: name, links: true}
	if !inner.has(0, "MSCF") {
		return inner.fault("%s: %v", name, errors.New("not a cabinet"))
	}
	return inner.cabinet()
}

// wrappedInstallers visits the installers in the Binary table, which custom actions run. It skips DLLs: those are the custom
// actions themselves, and WiX appends a cabinet to managed ones.
func (w *walk) wrappedInstallers(db *database) error {
	for _, name := range slices.Sorted(maps.Keys(db.streams)) {
		if !strings.HasPrefix(name, "Binary.") {
			continue
		}
		f := db.streams[name]
		if err := w.budget.Take(f.Size); err != nil {
			return err
		}
		r := stream{w, f}
		inner := &walk{ctx: w.ctx, in: &input{r: r}, size: f.Size, name: name}
		inner.format, _ = symfile.Sniff(inner.in, f.Size) // inner.in records a read error
		wrapped := !inner.isDLL() && inner.installer() != nil
		if inner.in.err != nil {
			return inner.in.err
		}
		if !wrapped {
			continue
		}
		if err := w.member(name, f.Size, io.NewSectionReader(r, 0, f.Size)); err != nil {
			return err
		}
	}
	return nil
}

func (w *walk) isDLL() bool {
	const headerPointer, characteristics = 0x3c, 22
	pointer := w.peek(headerPointer, 4)
	if w.format != symfile.PE || len(pointer) < 4 {
		return false
	}
	flags := w.peek(int64(binary.LittleEndian.Uint32(pointer))+characteristics, 2)
	return len(flags) == 2 && binary.LittleEndian.Uint16(flags)&pe.IMAGE_FILE_DLL != 0
}

// cabinets returns the embedded cabinets, and the file names of the external ones.
func (db *database) cabinets() (embedded []*mscfb.File, external []string, err error) {
	media, err := db.rows("Media", "Cabinet")
	for _, row := range append(media, []string{"#" + moduleCabinet}) {
		name, isStream := strings.CutPrefix(row[0], "#")
		switch {
		case isStream && db.streams[name] != nil:
			embedded = append(embedded, db.streams[name])
			delete(db.streams, name) // several rows may name it
		case !isStream && name != "":
			external = append(external, name)
		}
	}
	slices.Sort(external)
	return embedded, slices.Compact(external), err
}

// filePaths maps each key in the File table to the path at which that file is installed.
func (db *database) filePaths(b *Budget) (map[string]string, error) {
	dirs, err := db.rowsByKey("Directory", "Directory", "Directory_Parent", "DefaultDir")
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
			return nil, damaged("file %.80q belongs to an unknown component %.80q", name, f[1])
		}
		dir, err := directoryPath(dirs, component[1])
		if err != nil {
			return nil, err
		}
		path := memberPath(dir + name)
		if taken[path] { // conditions choose between files with one path, such as builds for two architectures
			path = memberPath(dir + key + "/" + name)
		}
		if err := b.Name(path); err != nil {
			return nil, err
		}
		paths[key] = path
		taken[path] = true
	}
	return paths, nil
}

// directoryPath returns the path of a row in the Directory table, relative to the root and with a trailing slash.
func directoryPath(dirs map[string][]string, key string) (path string, err error) {
	const self, parent, defaultDir = 0, 1, 2 // columns
	for row := dirs[key]; row != nil; row = dirs[row[parent]] {
		isRoot := row[parent] == "" || row[parent] == row[self]
		if isRoot {
			break
		}
		target, _, _ := strings.Cut(row[defaultDir], ":")
		path = longName(target) + "/" + path
		if len(path) > maxTreePath {
			return "", &LimitError{"bytes in a path", maxTreePath, int64(len(path))}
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

// ReadAt implements io.ReaderAt. It seeks first, because the library follows the sector chain from the current position.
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
	return n, s.w.fault("%s: MSI: the file is truncated or its index is corrupt: %v", s.w.name, err)
}
