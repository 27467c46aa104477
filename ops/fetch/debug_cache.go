package fetch

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/internal/sys/lockfile"
	"symkeep/internal/sys/sleep"
)

// FORMAT.md describes these files.
const (
	cacheLockFile = ".lock"
	recordDir     = ".dumps"
)

// A debugCache is a folder with a size limit, which several debuggers may use at once. It consists of entries, such as the files with
// one build ID. A record lists the entries that one dump needs, and is locked while a debugger has that dump open.
type debugCache struct {
	*folder
	limit int64 // bytes
}

func openDebugCache(dir string, limit int64) (*debugCache, error) {
	if err := os.MkdirAll(filepath.Join(dir, recordDir), 0o700); err != nil { // it has source code and copies of dumps
		return nil, err
	}
	f, err := openFolder(dir)
	return &debugCache{f, limit}, err
}

func (c *debugCache) openLock() (*os.File, error) {
	return os.OpenFile(c.path(cacheLockFile), os.O_RDWR|os.O_CREATE, 0o600)
}

// beginFilling keeps all processes from deleting entries until end is called. The caller protects its own with keep before that.
func (c *debugCache) beginFilling(ctx context.Context) (end func(), _ error) {
	lock, err := c.openLock()
	if err != nil {
		return nil, err
	}
	for lockfile.Taken(lockfile.LockShared(lock)) {
		if !sleep.For(ctx, lockPoll) {
			lock.Close()
			return nil, ctx.Err()
		}
	}
	return func() { _ = lockfile.Close(lock) }, nil // it has no content
}

// keep records that a dump was used now, and protects its entries until release is called.
func (c *debugCache) keep(s *subject) (release func(), _ error) {
	entries := []string{s.byName(), s.scriptStem()}
	if input, err := filepath.Rel(c.root, s.path); err == nil && filepath.IsLocal(input) {
		entries = append(entries, entryOf(filepath.ToSlash(input)))
	}
	for _, m := range s.modules {
		for _, at := range m.sources[:min(1, len(m.sources))] {
			entries = append(entries, entryOf(at))
		}
		for _, file := range m.Files {
			entries = append(entries, entryOf(file.Path))
		}
		if dwp := m.pathOf(roleDWP); dwp != "" { // see fetchDWP
			for _, name := range m.names() {
				entries = append(entries, entryOf(path.Join(path.Dir(dwp), name)))
			}
		}
	}
	record := c.path(path.Join(recordDir, rand.Text()))
	if err := os.WriteFile(record, []byte(strings.Join(entries, "\n")), 0o600); err != nil {
		return nil, err
	}
	lock, err := os.Open(record)
	if err != nil {
		return nil, err
	}
	_ = lockfile.LockShared(lock) // see isInUse for a file system without locks
	return func() { _ = lockfile.Close(lock) }, nil
}

// entryOf returns the entry to which a path in the folder belongs.
func entryOf(at string) string {
	elements := strings.Split(at, "/")
	depth := 2
	if elements[0] == buildIDDir {
		depth = 3
	}
	if len(elements) < depth {
		return ""
	}
	if elements[0] == buildIDDir || elements[0] == scriptDir {
		elements[depth-1], _, _ = strings.Cut(elements[depth-1], ".")
	}
	return strings.Join(elements[:depth], "/")
}

func isInputEntry(entry string) bool { return strings.HasPrefix(entry, inputDir+"/") }

// A record lists the entries of a dump. The first identifies its modules.
type record struct {
	path    string
	entries []string
	used    time.Time
	inUse   bool
}

// records returns the records, the oldest first.
func (c *debugCache) records() (records []record) {
	files, _ := os.ReadDir(c.path(recordDir)) // then nothing can be added either
	for _, file := range files {
		r := record{path: c.path(path.Join(recordDir, file.Name()))}
		info, statErr := file.Info()
		text, readErr := os.ReadFile(r.path)
		if statErr == nil && readErr == nil {
			r.entries, r.used, r.inUse = strings.Split(string(text), "\n"), info.ModTime(), isInUse(r.path)
			records = append(records, r)
		}
	}
	slices.SortFunc(records, func(a, b record) int { return a.used.Compare(b.used) })
	return records
}

func isInUse(record string) bool {
	f, err := os.Open(record)
	if err != nil {
		return false
	}
	defer lockfile.Close(f)
	err = lockfile.Lock(f)
	return lockfile.Taken(err) || err != nil && isRecent(record)
}

// An entry is the smallest part of the cache that is deleted.
type entry struct {
	paths []string // of the system
	bytes int64
	users int // records
}

// entries returns what is on the disk. A file with several hard links counts once.
func (c *debugCache) entries() map[string]*entry {
	entries := map[string]*entry{}
	bySize := map[int64][]fs.FileInfo{}
	visit := func(file string, d fs.DirEntry, err error) error {
		at := filepath.ToSlash(strings.TrimPrefix(file, c.root+string(filepath.Separator)))
		name := entryOf(at)
		if err != nil || name == "" {
			return nil
		}
		if entries[name] == nil {
			entries[name] = &entry{}
		}
		e := entries[name]
		if strings.Count(at, "/") == strings.Count(name, "/") {
			e.paths = append(e.paths, file)
		}
		info, err := d.Info()
		if err == nil && !d.IsDir() && !slices.ContainsFunc(bySize[info.Size()], func(other fs.FileInfo) bool { return os.SameFile(info, other) }) {
			bySize[info.Size()] = append(bySize[info.Size()], info)
			e.bytes += info.Size()
		}
		return nil
	}
	dirs, _ := os.ReadDir(c.root)
	for _, dir := range dirs {
		if dir.Name() != recordDir && dir.Name() != byNameDir {
			_ = filepath.WalkDir(c.path(dir.Name()), visit) // visit returns no error
		}
	}
	_ = filepath.WalkDir(c.path(byNameDir), visit) // last, because it has only links
	return entries
}

// trim deletes the least recently opened dumps until the cache fits a limit, and all copies of dumps. It spares what debuggers are
// using, and does nothing while a process is downloading. done reports that nothing is left to delete.
func (c *debugCache) trim(limit int64) (done bool) {
	lock, err := c.openLock()
	if err != nil {
		return false
	}
	defer lockfile.Close(lock)
	if lockfile.Taken(lockfile.Lock(lock)) {
		return false
	}
	entries, records := c.entries(), c.records()
	var total int64
	for _, e := range entries {
		total += e.bytes
	}
	needs := func(r record) (needed []*entry) {
		for _, name := range r.entries {
			if e := entries[name]; e != nil && (r.inUse || !isInputEntry(name)) {
				needed = append(needed, e)
			}
		}
		return needed
	}
	latest := map[string]string{} // record by modules
	for _, r := range records {
		latest[r.entries[0]] = r.path
		for _, e := range needs(r) {
			e.users++
		}
	}
	done = true
	for name, e := range entries { // those without a record are from interrupted runs
		if e.users == 0 && (total > limit || isInputEntry(name)) {
			total -= e.remove()
		}
		done = done && (e.users == 0 || !isInputEntry(name))
	}
	for _, r := range records {
		isSuperseded := latest[r.entries[0]] != r.path
		if r.inUse || total <= limit && !isSuperseded {
			continue
		}
		_ = os.Remove(r.path) // otherwise the next run tries again
		for _, e := range needs(r) {
			if e.users--; e.users == 0 && total > limit || e.users == 0 && !isSuperseded {
				total -= e.remove()
			}
		}
	}
	return done && total <= limit
}

// remove deletes the entry, and returns how many bytes that has freed.
func (e *entry) remove() int64 {
	var err error
	for _, file := range e.paths {
		err = errors.Join(err, os.RemoveAll(file))
	}
	if err != nil { // on Windows, a program may have one of them open
		return 0
	}
	return e.bytes
}
