package share

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
)

// A tree is the directory on disk. All access goes through an os.Root, which no symbolic link leads out of. Workers use only form, root
// and link.
type tree struct {
	form    form
	cluster catalog.ClusterID
	root    *os.Root
	tmp     *os.File // the directory .tmp
	marker  *os.File // holds the lock

	rootInfo, markerInfo, tmpInfo fs.FileInfo // when the tree was opened
	hasAdmin, hasPing             bool
	ignoresCase                   bool // the file system does

	otherSpellings map[string][]string // the entries of the root that are not in lower case, by symid.Lower
	rootTime       time.Time           // of the root after the share's last change to it, or zero if someone else has changed it too
	replaced       error               // once check has failed
	changed        bool                // since the last ping
}

// sameName reports whether two names mean the same directory entry.
func (t *tree) sameName(a, b string) bool { return a == b || t.ignoresCase && strings.EqualFold(a, b) }

// listSpellings reads the root. The share tracks its own changes, so this is needed only once per pass.
func (t *tree) listSpellings() error {
	t.otherSpellings, t.rootTime = map[string][]string{}, t.currentRootTime()
	return t.each(".", func(e fs.DirEntry) error {
		if e.IsDir() || symid.Fold(e.Name()) == twoTierName {
			t.addSpelling(e.Name())
		}
		return nil
	})
}

func (t *tree) currentRootTime() time.Time {
	st, err := t.root.Stat(".")
	if err != nil {
		return time.Time{} // check reports it
	}
	return st.ModTime()
}

// changedByOthers reports whether someone else has added or removed entries of the root since listSpellings. Changes further down are
// found only by the daily pass.
func (t *tree) changedByOthers() bool { return !t.currentRootTime().Equal(t.rootTime) }

// changeRoot calls a function that may add or remove an entry of the root.
func (t *tree) changeRoot(change func()) {
	wasChanged := t.changedByOthers()
	change()
	t.rootTime = time.Time{}
	if !wasChanged {
		t.rootTime = t.currentRootTime()
	}
}

func (t *tree) addSpelling(name string) {
	lower := symid.Lower(name)
	known := slices.ContainsFunc(t.otherSpellings[lower], func(other string) bool { return t.sameName(other, name) })
	if name != lower && !known {
		t.otherSpellings[lower] = append(t.otherSpellings[lower], name)
	}
}

// spellings returns the directories in the root whose names differ from name at most in case.
func (t *tree) spellings(name string) ([]string, error) {
	lower := symid.Lower(name)
	names := slices.Clone(t.otherSpellings[lower])
	if slices.ContainsFunc(names, func(other string) bool { return t.sameName(other, lower) }) {
		return names, nil
	}
	st, err := t.root.Lstat(lower)
	if err == nil && st.IsDir() {
		names = append(names, lower)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return names, err
}

// twoTierFile returns the name of index2.txt if the share has one, in any case.
func (t *tree) twoTierFile() string {
	for _, name := range append([]string{twoTierName}, t.otherSpellings[twoTierName]...) {
		if t.exists(name) {
			return name
		}
	}
	return ""
}

func (t *tree) exists(name string) bool {
	_, err := t.root.Lstat(name)
	return err == nil
}

func (t *tree) isLinkTo(name string, f *os.File) bool {
	link, err := t.root.Lstat(name)
	if err != nil {
		return false
	}
	st, err := f.Stat()
	return err == nil && os.SameFile(link, st)
}

// checkType returns nil if an entry is missing, or has a type: fs.ModeDir, or 0 for a regular file.
func (t *tree) checkType(name string, want fs.FileMode) error {
	st, err := t.root.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil || st.Mode().Type() == want:
		return err
	case want.IsDir():
		return fmt.Errorf("%s: not a directory, and %w", name, errForeign)
	}
	return fmt.Errorf("%s: not a regular file, and %w", name, errForeign)
}

// checkFolder returns an error if something else is in the place of a folder.
func (t *tree) checkFolder(r request) error {
	if err := t.checkType(r.name, fs.ModeDir); err != nil {
		return err
	}
	return t.checkType(r.dir(), fs.ModeDir)
}

// mkdir makes one directory, or accepts the one that is there.
func (t *tree) mkdir(name string) error {
	if err := t.root.Mkdir(name, 0o755); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return t.checkType(name, fs.ModeDir)
}

func isTmp(name string) bool { return strings.HasPrefix(name, "new-") }

// tmpPath returns the path of a new file in .tmp.
func tmpPath() string { return path.Join(tmpName, "new-"+rand.Text()) }

// discard removes a temporary file, if it is still there.
func (t *tree) discard(tmp string) { _ = t.root.Remove(tmp) }

func (t *tree) clearTmp() error {
	return t.each(tmpName, func(e fs.DirEntry) error {
		if !isTmp(e.Name()) || !e.Type().IsRegular() {
			return nil
		}
		return t.root.Remove(path.Join(tmpName, e.Name()))
	})
}

// each calls fn with every entry of a directory, reading a few at a time.
func (t *tree) each(dir string, fn func(fs.DirEntry) error) error {
	d, err := t.root.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	for {
		es, err := d.ReadDir(256)
		for _, e := range es {
			if err := fn(e); err != nil {
				return err
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// isFolder reports whether an entry in the directory of a name can be a folder of the share.
func isFolder(e fs.DirEntry) bool { return e.IsDir() && isID(e.Name()) }

// eachFolder calls fn with the folders in the directory of a name, if it exists.
func (t *tree) eachFolder(name string, fn func(request) error) error {
	err := t.each(name, func(e fs.DirEntry) error {
		if !isFolder(e) {
			return nil
		}
		return fn(request{name, e.Name()})
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// open opens a regular file.
func (t *tree) open(name string) (*os.File, fs.FileInfo, error) {
	st, err := t.root.Lstat(name)
	if err != nil {
		return nil, nil, err
	}
	if !st.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("%s: not a regular file, and %w", name, errForeign)
	}
	f, err := t.root.Open(name)
	return f, st, err
}

// install moves a finished temporary file with a digest to its place, and replaces what is there.
func (t *tree) install(tmp string, at place, d catalog.Digest) error {
	if err := t.check(); err != nil { // a directory that is being emptied must end up empty
		return err
	}
	isNew := !t.exists(at.name)
	var err error
	t.changeRoot(func() { err = t.mkdir(at.name) })
	if err != nil {
		return err
	}
	if isNew || !t.ignoresCase {
		t.addSpelling(at.name)
	}
	err = t.mkdir(at.dir())
	if err == nil {
		err = t.sealNewFolder(at.request, d)
	}
	if err == nil {
		err = durable.RenameIn(t.root, tmp, at.file())
	}
	if err != nil {
		t.prune(at.request)
		return err
	}
	t.changed = true
	return nil
}

// setTime sets the modification time of a file, if it has another one.
func (t *tree) setTime(name string, stamp time.Time) error {
	if st, err := t.root.Lstat(name); err == nil && st.ModTime().Equal(stamp) {
		return nil
	}
	return t.root.Chtimes(name, stamp, stamp)
}

// remove removes a file, if it exists.
func (t *tree) remove(name string) error {
	err := t.root.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	t.changed = t.changed || err == nil
	return err
}

// prune removes a folder and the directory of its name, if they are empty.
func (t *tree) prune(r request) {
	t.removeEmpty(r.dir())
	t.pruneName(r.name)
}

// pruneName removes the directory of a name, if it is empty.
func (t *tree) pruneName(name string) {
	gone := false
	t.changeRoot(func() { gone = t.removeEmpty(name) })
	if !gone {
		return
	}
	lower := symid.Lower(name)
	t.otherSpellings[lower] = slices.DeleteFunc(t.otherSpellings[lower], func(other string) bool { return t.sameName(other, name) })
	if len(t.otherSpellings[lower]) == 0 {
		delete(t.otherSpellings, lower)
	}
}

// removeEmpty removes a directory if it is empty, and reports whether it is gone.
func (t *tree) removeEmpty(dir string) bool {
	st, err := t.root.Lstat(dir)
	return errors.Is(err, fs.ErrNotExist) || err == nil && st.IsDir() && t.root.Remove(dir) == nil
}

// ping sets the time of pingme.txt, if the tree has changed.
func (t *tree) ping(now time.Time) error {
	if !t.changed || !t.hasPing {
		return nil
	}
	t.changed = false
	return t.root.Chtimes(pingName, now, now)
}
