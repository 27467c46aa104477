package symstore

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/symid"
)

// tieredDepth is the number of folders in tier/name/id.
const tieredDepth = 3

// tiersOf returns the folders in which a store with two tiers may have the folder of a name: its first two letters.
// Windows drops a dot or a blank at the end of a folder's name.
func tiersOf(name string) []string {
	r := []rune(name)
	tier := string(r[:min(len(r), 2)])
	if short := strings.TrimRight(tier, ". "); short != tier && short != "" {
		return []string{tier, short}
	}
	return []string{tier}
}

func isTier(folder, name string) bool {
	return name != "" && slices.Contains(tiersOf(symid.Lower(name)), symid.Lower(folder))
}

// withoutTier returns name/id for the folders tier/name/id, and other folders as they are.
func withoutTier(folders []string) []string {
	if len(folders) == tieredDepth && isTier(folders[0], folders[1]) {
		return folders[1:]
	}
	return folders
}

// Canonical returns one form of a file's path for all letter cases, with or without a tier.
func Canonical(file string) string {
	dir, name := path.Split(symid.Lower(file))
	return path.Join(append(withoutTier(strings.Split(strings.TrimSuffix(dir, "/"), "/")), name)...)
}

// fold returns one form of a name on the disk for all letter cases and code pages.
func (s *Store) fold(name string) string { return symid.Lower(s.page.decode(name)) }

// spellings has the names in a folder as they are on the disk, by their folded names.
type spellings map[string][]string

func (s *Store) readSpellings(dir string) (spellings, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make(spellings, len(entries))
	for _, e := range entries {
		folded := s.fold(e.Name())
		names[folded] = append(names[folded], e.Name())
	}
	return names, nil
}

// maxListed bounds the names in listings.
const maxListed = 500_000

// listings caches the folders that searches have read. Otherwise each file that a cleaned store has lost would cost a listing of all
// other builds with its name.
type listings struct {
	mu    sync.Mutex
	byDir map[string]spellings
	names int
}

// cachedSpellings is readSpellings through the cache.
func (s *Store) cachedSpellings(dir string) (spellings, error) {
	l := &s.listings
	l.mu.Lock()
	names, cached := l.byDir[dir]
	l.mu.Unlock()
	if cached {
		return names, nil
	}
	names, err := s.readSpellings(dir)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byDir == nil || l.names > maxListed {
		l.byDir, l.names = map[string]spellings{}, 0
	}
	l.byDir[dir] = names
	l.names += len(names) + 1
	return names, nil
}

// spelled returns the folders that the path elems means below base, in any letter case. The exact spelling comes first,
// because it needs no listing. A copy of a store on Linux may have several spellings of one folder.
func (s *Store) spelled(base string, elems []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		exact := filepath.Join(append([]string{base}, elems...)...)
		if isFolder(exact) && !yield(exact, nil) {
			return
		}
		dirs := []string{base}
		for _, e := range elems {
			var err error
			if dirs, err = s.subfolders(dirs, e); err != nil {
				yield("", err)
				return
			}
		}
		for _, dir := range dirs {
			if dir != exact && !yield(dir, nil) {
				return
			}
		}
	}
}

// subfolders returns the folders called name, in any letter case, in each of dirs.
func (s *Store) subfolders(dirs []string, name string) ([]string, error) {
	var found []string
	for _, dir := range dirs {
		names := s.names
		if name == ".." {
			names = spellings{name: {name}}
		} else if dir != s.root {
			var err error
			if names, err = s.cachedSpellings(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
		for _, spelling := range names[s.fold(name)] {
			inner := filepath.Join(dir, spelling)
			fi, err := os.Stat(inner)
			if err != nil { // such as a link to a volume that is not mounted, whose files must not count as absent
				return nil, fmt.Errorf("cannot enter the directory: %v", err)
			}
			if fi.IsDir() {
				found = append(found, inner)
			}
		}
	}
	return found, nil
}

func isFolder(local string) bool {
	fi, err := os.Stat(local)
	return err == nil && fi.IsDir()
}
