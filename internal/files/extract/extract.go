// Package extract makes files of a package out of archives, and out of images that carry
// their debug information inside. It decides which members are of use to a debugger,
// opens archives inside archives, and keeps what is of use in a directory of its own,
// since validation and uploads read files more than once and at any offset. Members of
// no use are named and not kept.
//
// A Dir takes no more disk than container.Limits allow an archive to unpack to, and
// gives all of it back on Close; if the process is killed, a later one does. Memory
// does not grow with the size of members. A Dir is safe for concurrent use.
package extract

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lockfile"
)

// A Room promises disk space before it is used, until release is called.
type Room func(bytes int64) (release func(), err error)

// A Dir is a temporary directory. It is made when the first file goes into it.
type Dir struct {
	parent string
	room   Room
	limits container.Limits

	shipped       bool        // see NewShipped
	bundlesClosed atomic.Bool // see KeepBundlesClosed
	omitsFindings atomic.Bool // see OmitFindings
	readsRPM      atomic.Bool // see ReadRPMDatabases

	surveyAfter int // tests lower it

	mu          sync.Mutex
	split       map[string]bool // see SplitArchives
	msiCabinets []string
	path        string
	lock        *os.File // tells other processes that path is in use; nil before it is
	files       int
	closed      bool
	step        int64  // bytes of the last promise
	promised    int64  // bytes of space that nothing was written to yet
	release     func() // gives the newest promise back; nil before the first
}

// New returns a Dir below parent; an empty parent is the system's directory for
// temporary files. A nil room asks nobody for space.
func New(parent string, room Room) *Dir {
	return &Dir{parent: parent, room: room, limits: container.DefaultLimits(), surveyAfter: surveyAfter}
}

// Close removes everything. No file of the Dir may be used afterwards.
func (d *Dir) Close() error {
	d.mu.Lock()
	path, lock, release := d.path, d.lock, d.release
	d.path, d.lock, d.release, d.closed = "", nil, nil, true
	d.mu.Unlock()
	lock.Close() // first, for Windows removes no open file; there may be none
	if release != nil {
		release()
	}
	if path == "" {
		return nil
	}
	return os.RemoveAll(path)
}

// Create makes a new, empty file for the caller to write and close.
func (d *Dir) Create() (*os.File, error) {
	path, err := d.next()
	if err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

// Keep writes what r gives to a new file, and returns its path and size.
func (d *Dir) Keep(r io.Reader) (path string, size int64, err error) {
	file, err := d.Create()
	if err != nil {
		return "", 0, err
	}
	size, err = io.Copy(&writer{d, file}, r)
	if cerr := file.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return "", 0, errors.Join(err, remove(file.Name()))
	}
	return file.Name(), size, nil
}

// WriteAt writes to a file of Create, and asks for space before it does.
func (d *Dir) WriteAt(file *os.File, p []byte, offset int64) error {
	err := d.reserve(int64(len(p)))
	if err == nil {
		_, err = file.WriteAt(p, offset)
	}
	return err
}

// mark is the file that is locked for as long as a Dir is in use.
const mark = "lock"

// staleAfter is how old the directory of a process that was killed must be to be removed.
// A younger one may not have locked its mark yet.
const staleAfter = time.Minute

// open makes the directory, and removes those beside it whose processes were killed.
// The caller holds d.mu.
func (d *Dir) open() error {
	parent := cmp.Or(d.parent, os.TempDir())
	marks, _ := filepath.Glob(filepath.Join(parent, "symkeep-*", mark)) // the pattern is sound
	for _, old := range marks {
		if fi, err := os.Lstat(old); err == nil && fi.Mode().IsRegular() && time.Since(fi.ModTime()) >= staleAfter {
			removeStale(old)
		}
	}
	path, err := os.MkdirTemp(parent, "symkeep-")
	if err == nil {
		d.path = path
		d.lock, err = os.Create(filepath.Join(path, mark))
	}
	switch {
	case err != nil && d.parent == "":
		return errmsg.New(nil, remedy.Say("set TMPDIR (TEMP on Windows) to a writable directory"), "cannot create a temporary directory to extract the archive: %w", err)
	case err != nil:
		return fmt.Errorf("directory for extracted files: %w", err)
	}
	_ = lockfile.Lock(d.lock) // some file systems have no locks: there it stays if this process is killed
	return nil
}

// removeStale removes the directory of a mark that nobody has locked.
func removeStale(old string) {
	f, err := os.OpenFile(old, os.O_RDWR, 0)
	if err != nil {
		return // another user's
	}
	err = lockfile.Lock(f)
	f.Close() // first, for Windows removes no open file
	if err == nil {
		_ = os.RemoveAll(filepath.Dir(old))
	}
}

// next returns the path of a file that is not there.
func (d *Dir) next() (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return "", fs.ErrClosed
	}
	if d.path == "" {
		if err := d.open(); err != nil {
			return "", err
		}
	}
	d.files++
	return filepath.Join(d.path, strconv.Itoa(d.files)), nil
}

// A Dir asks for space in steps that double, so that slow uploads reserve little more than they have sent.
const (
	firstStep = 64 << 10
	roomStep  = 16 << 20
)

// A writer writes one file, and asks for space before it does.
type writer struct {
	d    *Dir
	file *os.File
}

// Write implements io.Writer.
func (w *writer) Write(p []byte) (int, error) {
	if err := w.d.reserve(int64(len(p))); err != nil {
		return 0, err
	}
	return w.file.Write(p)
}

// reserve takes n bytes of the space that the Dir was promised. Once a promise is used
// up, the file system itself counts what was written under it.
func (d *Dir) reserve(n int64) error {
	if d.room == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return fs.ErrClosed
	}
	if n <= d.promised {
		d.promised -= n
		return nil
	}
	step := max(firstStep, min(2*d.step, roomStep), n)
	release, err := d.room(step)
	if err != nil {
		return err
	}
	if d.release != nil {
		d.release()
	}
	d.release, d.step, d.promised = release, step, step-n
	return nil
}

// remove takes back a file of the Dir that is of no use after all.
func remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
