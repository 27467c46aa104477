package extract

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
)

// An MSI may store its files in cabinets beside it, under names that only the MSI can translate. Such a cabinet is read as part
// of its MSI, and not as an archive of its own.

// MSICabinets returns the local paths of the cabinets that were read as part of an MSI.
func (d *Dir) MSICabinets() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.msiCabinets
}

// openSibling opens a file beside an MSI. Case doesn't matter, as on Windows.
func (e *expansion) openSibling(msi, name string) (*os.File, error) {
	key := symid.Fold(path.Join(path.Dir(msi), name))
	if cabinet := e.postponed.byPath[key]; cabinet != nil {
		e.postponed.used[cabinet] = true
		return os.Open(cabinet.Local)
	}
	if e.root.Local == "" || msi != e.root.Path {
		return nil, fs.ErrNotExist
	}
	dir := filepath.Dir(e.root.Local)
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.EqualFold(entry.Name(), name) {
			return e.openCabinet(filepath.Join(dir, entry.Name()))
		}
	}
	return nil, cmp.Or(err, fs.ErrNotExist)
}

// openCabinet opens an MSI's external cabinet on disk, adds its size to the extraction budget and records it for MSICabinets.
func (e *expansion) openCabinet(local string) (*os.File, error) {
	info, err := os.Stat(local)
	if err != nil || !localpath.IsFile(info) {
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	e.budget.AddPacked(info.Size())
	e.d.mu.Lock()
	e.d.msiCabinets = append(e.d.msiCabinets, local)
	e.d.mu.Unlock()
	return os.Open(local)
}

// postponed holds the MSIs and cabinets of an archive until its end, because they may come in any order.
type postponed struct {
	msis, cabinets []*File
	byPath         map[string]*File // cabinets, by folded path
	used           map[*File]bool   // cabinets that belong to an MSI
	closed         bool             // further members are opened at once, so that the nesting limit applies
}

// postpone queues a nested MSI or cabinet for expandPostponed, and reports whether it did. It applies only to shipped files.
func (e *expansion) postpone(f *File) bool {
	p, name := &e.postponed, symid.Fold(f.Path)
	switch {
	case !e.d.shipped || p.closed:
		return false
	case path.Ext(name) == ".msi":
		p.msis = append(p.msis, f)
	case path.Ext(name) == ".cab":
		p.cabinets = append(p.cabinets, f)
	default:
		return false
	}
	e.useful++
	return true
}

// expandPostponed extracts the queued MSIs, and then the queued cabinets that none of them used.
func (e *expansion) expandPostponed() error {
	p := &e.postponed
	p.closed = true
	p.byPath = map[string]*File{}
	p.used = map[*File]bool{}
	for _, f := range p.cabinets {
		p.byPath[symid.Fold(f.Path)] = f
	}
	for _, f := range append(p.msis, p.cabinets...) {
		if p.used[f] {
			continue
		}
		delete(p.byPath, symid.Fold(f.Path)) // nested may delete the file
		unopened, err := e.nested(f)
		if err == nil && unopened != nil {
			err = e.add(*unopened)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
