package symstore

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/localpath"
)

// An Item is one file of a tree.
type Item struct {
	Path  string // slash-separated and relative to the root, without a tier; of a key name/id/name
	Keyed bool   // Path is a key
	Place Place
}

// A Visitor receives what a walk finds. Errors of its functions end the walk, and are returned as they are.
type Visitor struct {
	File func(Item) error
	// Store gets each store below the root, which the walk doesn't enter. The path is slash-separated and relative to the root.
	Store func(path string) error
	// Skipped gets the snapshots and recycle bins of a file server, by their path on this machine.
	Skipped func(local string)
	// Bad gets folders and pointers that cannot be read.
	Bad func(error)
}

// Walk visits every file below the root, in the order of names. The store's own records are left out.
// Symbolic links to files and stores count if they lead outside of the tree. Behind a link to a folder only stores and the files of
// keys count, so a link cannot lead into a loop or through a whole disk.
func (s *Store) Walk(v Visitor) error {
	real, err := localpath.Real(s.root)
	if err != nil {
		return err
	}
	return walker{Visitor: v, store: s, real: real}.dir(s.root, nil)
}

type walker struct {
	Visitor
	store  *Store
	real   string // the root without symbolic links
	linked bool   // the walk is behind a link to a folder
}

func (w walker) dir(dir string, elems []string) error {
	if w.linked && len(elems) > tieredDepth {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		w.Bad(err)
		return nil
	}
	if len(elems) > 0 && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isAdmin(e.Name()) }) {
		return w.innerStore(dir)
	}
	rel := withoutTier(elems)
	key, err := w.key(dir, rel, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if key != "" && w.isRecord(e.Name(), key) || isAdmin(e.Name()) {
			continue
		}
		local, name := filepath.Join(dir, e.Name()), w.store.page.decode(e.Name())
		isLink := localpath.IsLink(e.Type())
		isDir := e.IsDir() || isLink && isFolder(local)
		switch {
		case isDir && isServerFolder(name):
			w.Skipped(local)
		case isDir:
			inner := w
			inner.linked = w.linked || isLink
			err = inner.dir(local, append(slices.Clip(elems), name))
		case w.linked && (len(rel) != 2 || path.Ext(name) != ".sym"):
		case localpath.IsFileEntry(local, e.Type()) || isLink && w.leadsOut(local):
			err = w.File(Item{Path: path.Join(append(slices.Clip(rel), name)...), Place: Place{Path: local}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// innerStore visits a store below the root, unless a link has led to one that the walk finds by itself.
func (w walker) innerStore(dir string) error {
	if target, err := localpath.Real(dir); err == nil && w.linked && w.contains(target) {
		return nil
	}
	rel, err := filepath.Rel(w.store.root, dir)
	if err != nil {
		return err
	}
	return w.Store(filepath.ToSlash(rel))
}

// key visits the file for which a folder name/id stands, and returns that name. It returns "" for other folders. Deeper down, in a
// store that has lost its 000Admin, only a pointer needs this treatment, because other files are recognized by their content.
func (w walker) key(dir string, rel []string, entries []fs.DirEntry) (name string, err error) {
	isPointer := func(e fs.DirEntry) bool { return symid.Fold(e.Name()) == "file.ptr" }
	if len(rel) < 2 || len(rel) > 2 && !slices.ContainsFunc(entries, isPointer) {
		return "", nil
	}
	name = rel[len(rel)-2]
	place, err := w.store.choose(dir, name, entries)
	if err != nil && !errors.Is(err, ErrAbsent) {
		w.Bad(err)
	}
	if err != nil || len(rel) > 2 && place.Pointer == "" {
		return "", nil
	}
	return name, w.File(Item{Path: path.Join(path.Join(rel...), name), Keyed: len(rel) == 2, Place: place})
}

// serverFolder matches the folders in which file servers and operating systems keep snapshots, deleted files and their own data.
var serverFolder = lazyre.New(`^([.~#]snapshots?|\.snap|\.zfs|\.ckpt.*|@gmt-.*|@recently-snapshot|` +
	`[.#@]recycle|\$recycle\.bin|recycler|\.trash(es|-\d+)?|system volume information|dfsrprivate|lost\+found)$`)

func isServerFolder(name string) bool { return serverFolder().MatchString(symid.Fold(name)) }

// isAdmin reports whether the root of a store has something of that name for its own use.
func isAdmin(name string) bool {
	switch symid.Fold(name) {
	case "000admin", "pingme.txt", "index2.txt":
		return true
	}
	return false
}

// isRecord reports whether other, in the folder of a key, is what choose looked at or refs.ptr.
func (w walker) isRecord(other, name string) bool {
	switch w.store.fold(other) {
	case w.store.fold(name), w.store.fold(symid.PackedName(name)), msfz, "file.ptr", "refs.ptr":
		return true
	}
	return false
}

// leadsOut reports whether a symbolic link leads to a file that the walk does not find by itself.
func (w walker) leadsOut(link string) bool {
	target, err := localpath.Real(link)
	if err != nil {
		return false
	}
	fi, err := os.Stat(target)
	return err == nil && localpath.IsFile(fi) && !w.contains(target)
}

// contains reports whether a path without symbolic links is in the tree.
func (w walker) contains(real string) bool {
	return real == w.real || strings.HasPrefix(real, w.real+string(filepath.Separator))
}
