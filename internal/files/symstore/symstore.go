// Package symstore reads directories that symstore.exe wrote, or a tool like it: which transactions there are, which
// files belong to each, and where their bytes lie. It changes nothing, and judges no content.
//
// Tools differ in line ends, quotes, years, letter case and code pages; all known variants are read. The format is
// described in "Symbol Storage Format" and "SymStore Transactions" of the Windows debugger documentation.
//
// Memory grows with the number of transactions and names, not with the number of files. A Store is safe for concurrent use.
package symstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"symkeep/internal/symid"
)

// ErrAbsent says that a store has nothing for a key, as after AgeStore has cleaned it. It wraps fs.ErrNotExist.
var ErrAbsent = fmt.Errorf("not in the store: %w", fs.ErrNotExist)

// A Store is one directory.
type Store struct {
	root  string
	page  CodePage
	admin string    // the folder of transactions; empty if there is none
	names spellings // of the root, which is read once because it may have 100,000 folders

	listings        listings
	nonASCIIFolders func() []string
}

// Open reads the directory root.
func Open(root string, page CodePage) (*Store, error) {
	s := &Store{root: root, page: page}
	s.nonASCIIFolders = sync.OnceValue(s.findNonASCIIFolders)
	var err error
	if s.names, err = s.readSpellings(root); err != nil {
		return nil, err
	}
	if admin := s.names["000admin"]; len(admin) > 0 {
		s.admin = filepath.Join(root, admin[0])
	}
	return s, nil
}

// A Place is where the bytes for one key are.
type Place struct {
	Path    string // on this machine; empty if Pointer is set
	Packed  bool   // Path is an archive with the file in it
	Spare   string // the compressed form, if the store has it beside Path
	Pointer string // the file is not in the store: the text of file.ptr, for Follow

	dir   string // of file.ptr
	store *Store
}

// Find returns where the store has the file for name and id. Like a debugger it takes the file itself, or else its
// compressed form, or else what file.ptr names. The error is ErrAbsent if there is none of them.
//
// Find searches one tier and two tiers, whether or not the store has index2.txt, because some tools ignore that file.
func (s *Store) Find(name, id string) (Place, error) {
	if err := errors.Join(symid.CheckName(name), symid.CheckName(id)); err != nil {
		return Place{}, err
	}
	var forms [][]string
	for _, tier := range tiersOf(name) {
		forms = append(forms, []string{tier, name, id})
	}
	missing := fmt.Errorf("%s: directory %s is missing: %w", s.root, filepath.Join(name, id), ErrAbsent)
	for _, elems := range append(forms, []string{name, id}) {
		for dir, err := range s.spelled(s.root, elems) {
			if err != nil {
				return Place{}, err
			}
			place, err := s.findIn(dir, name)
			if !errors.Is(err, ErrAbsent) {
				return place, err
			}
			missing = err
		}
	}
	return Place{}, missing
}

// findIn finds the file called name in a folder.
func (s *Store) findIn(dir, name string) (Place, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return Place{}, err
	}
	return s.choose(dir, name, entries)
}

// choose finds the file called name among the entries of its folder.
func (s *Store) choose(dir, name string, entries []fs.DirEntry) (Place, error) {
	found := map[string]string{}
	for _, e := range entries {
		if folded := s.fold(e.Name()); !e.IsDir() || folded == msfz {
			found[folded] = filepath.Join(dir, e.Name())
		}
	}
	if path, ok := found[s.fold(name)]; ok {
		return Place{Path: path, Spare: found[s.fold(symid.PackedName(name))]}, nil
	}
	if path, ok := found[s.fold(symid.PackedName(name))]; ok {
		return Place{Path: path, Packed: true}, nil
	}
	if path, ok := found[msfz]; ok {
		inside, err := s.readSpellings(path)
		if err != nil {
			return Place{}, err
		}
		if names := inside[s.fold(name)]; len(names) > 0 {
			return Place{Path: filepath.Join(path, names[0])}, nil
		}
	}
	if path, ok := found["file.ptr"]; ok {
		text, err := s.readPointer(path)
		return Place{Pointer: text, dir: dir, store: s}, err
	}
	return Place{}, fmt.Errorf("%s does not contain %s, %s or file.ptr: %w", dir, name, symid.PackedName(name), ErrAbsent)
}

// msfz is the folder, inside the folder of a key, of a PDB in the MSFZ container.
const msfz = "msfz0"

// readPointer returns the text of a file.ptr, without the end of its line.
func (s *Store) readPointer(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	line, _, err := s.newLines(f).next()
	if err != nil || strings.TrimSpace(line) == "" {
		return "", fmt.Errorf("%s does not contain a path", path)
	}
	return strings.TrimSpace(line), nil
}
