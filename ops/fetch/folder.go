package fetch

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/localpath"
)

// The folder has each file at a path with its id, so it can hold many builds:
//
//	app.exe/STAMPSIZE/app.exe, app.pdb/GUIDAGE/app.pdb   as in a SymStore
//	app.pdb/GUIDAGE/app.sym                              as Breakpad expects it
//	.build-id/ab/cdef, cdef.debug, cdef.dwp              ELF and Mach-O files, as gdb and lldb expect them
//	.build-id/ab/cdef.source/PATH                        source files
//
// gdb and lldb find the libraries of a dump only by name, so each set of modules also gets a folder by-name/HASH with links.
const (
	buildIDDir = ".build-id"
	byNameDir  = "by-name"
	partialDir = exported.PartialDir // files that are being written
	perfDir    = "perf"              // perf expects a folder where gdb expects the image
	inputDir   = "inputs"            // unpacked dumps and profiles
	scriptDir  = "commands"          // files that the printed commands read or write

	dwpExt    = ".dwp"
	debugExt  = ".debug"  // also a folder in by-name/HASH, for samply
	sourceExt = ".source" // also a folder in by-name/HASH
	partExt   = ".part"   // in partialDir: a later run can continue it
)

// place returns the path of the file of a key inside the folder, with slashes. Keys come from dumps, so it returns false for a key
// that could lead to another path.
func place(k symid.Key) (at string, ok bool) {
	if k.Valid() != nil {
		return "", false
	}
	id, ext := hex.EncodeToString([]byte(k.ID)), ""
	switch {
	case k.Kind == symid.KindStore && strings.HasSuffix(k.Name, dwpExt) && strings.Trim(k.ID, "0123456789abcdef") == "": // see dwpKeys
		id, ext = k.ID, dwpExt
	case k.Kind == symid.KindSource:
		if at, ok = sourcePlace(k.Name); !ok {
			return "", false
		}
		ext = sourceExt + "/" + at
	case k.Kind != symid.KindBuildID && k.Kind != symid.KindMachO:
		at = k.Paths()[0]
		return at, isFileName(k.Name) && isFilePath(at)
	case k.Artifact == symid.Debuginfo:
		ext = debugExt
	}
	if len(id) <= 2 || len(id) > 2*symid.MaxBuildID {
		return "", false
	}
	return path.Join(buildIDDir, id[:2], id[2:]+ext), true
}

// isFileName reports whether a name is one ordinary element of a path on this system.
func isFileName(name string) bool {
	return symid.CheckName(name) == nil && (runtime.GOOS != "windows" || symid.WindowsOpens(name))
}

func isFilePath(at string) bool {
	return !slices.ContainsFunc(strings.Split(at, "/"), func(name string) bool { return !isFileName(name) })
}

// A folder is the output of the command. Files appear whole or not at all, and several processes may write at once. Methods take
// paths inside the folder, with slashes.
type folder struct {
	root   string // absolute
	syncer durable.Syncer
}

// abandonedAfter is the age at which a partial file belongs to a process that was killed. It is far above stallLimit.
const abandonedAfter = 10 * time.Minute

// partsStayFor is how long a later run can continue a download.
const partsStayFor = 7 * 24 * time.Hour

func openFolder(dir string) (*folder, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	f := &folder{root: root}
	if err := os.MkdirAll(f.path(partialDir), 0o777); err != nil {
		return nil, fmt.Errorf("output directory: %w", err)
	}
	entries, _ := os.ReadDir(f.path(partialDir))
	for _, e := range entries {
		limit := abandonedAfter
		if strings.HasSuffix(e.Name(), partExt) {
			limit = partsStayFor
		}
		if fi, err := e.Info(); err == nil && time.Since(fi.ModTime()) > limit {
			_ = os.Remove(f.path(path.Join(partialDir, e.Name()))) // the next run tries again
		}
	}
	return f, nil
}

func (f *folder) path(at string) string { return filepath.Join(f.root, filepath.FromSlash(at)) }

// has reports whether a file is there. An empty file does not count, because other tools leave one after a failed download.
func (f *folder) has(at string) bool {
	fi, err := os.Stat(f.path(at))
	return err == nil && localpath.IsFile(fi) && fi.Size() > 0
}

func (f *folder) hasKey(k symid.Key) bool {
	at, ok := place(k)
	return ok && f.has(at)
}

func (f *folder) partial() string { return f.path(path.Join(partialDir, rand.Text())) }

func (f *folder) createPartial() (*os.File, error) {
	return os.OpenFile(f.partial(), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
}

// put stores the file that write fills.
func (f *folder) put(at string, write func(*os.File) error) error {
	tmp, err := f.createPartial()
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	if err = write(tmp); err == nil {
		err = tmp.Sync()
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	return f.publish(at, tmp.Name())
}

func (f *folder) publish(at, partial string) error {
	if err := os.MkdirAll(filepath.Dir(f.path(at)), 0o777); err != nil {
		return err
	}
	err := durable.Rename(partial, f.path(at))
	if err != nil && f.has(at) && f.digest(at) == f.digest(path.Join(partialDir, filepath.Base(partial))) {
		return nil // another process was faster, and Windows does not replace a file that is open
	}
	return err
}

// copy stores a copy of a file, whose path is one of the system.
func (f *folder) copy(at, from string) error {
	return f.put(at, func(to *os.File) error {
		r, err := os.Open(from)
		if err != nil {
			return err
		}
		defer r.Close()
		_, err = io.Copy(to, r)
		return err
	})
}

// link gives a file a second path. It uses a hard link, which survives copying and needs no privilege on Windows. If the file
// system has none, it copies the file.
func (f *folder) link(at, from string) error {
	if os.Link(f.path(from), f.path(at)) == nil {
		return nil
	}
	old, _ := os.Stat(f.path(at)) // the path may exist, or lack its directory
	if fi, err := os.Stat(f.path(from)); err != nil || old != nil && os.SameFile(old, fi) {
		return err
	}
	tmp := f.partial()
	if os.Link(f.path(from), tmp) != nil {
		return f.copy(at, f.path(from))
	}
	defer os.Remove(tmp)
	return f.publish(at, tmp)
}

// write stores a text, unless the folder has it already.
func (f *folder) write(at, text string) error {
	if f.digest(at) == sha256.Sum256([]byte(text)) {
		return nil
	}
	return f.put(at, func(to *os.File) error {
		_, err := to.WriteString(text)
		return err
	})
}

// digest returns the SHA-256 of a file, or zero if it cannot be read.
func (f *folder) digest(at string) catalog.Digest {
	if r, err := os.Open(f.path(at)); err == nil {
		defer r.Close()
		if d, err := digestOf(r); err == nil {
			return d
		}
	}
	return catalog.Digest{}
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}
