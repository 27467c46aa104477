package directory

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"

	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/volume"
)

const (
	tempDir        = ".symkeep-tmp"
	largePiece     = 1 << 20   // gains nothing from sharing a sync
	abandonedAfter = time.Hour // without a write to a temporary file
)

// markers are the names of which a directory with a backup has at least one, see ../repo/FORMAT.md.
var markers = []string{"owner", "newest", "chain", "catalog"}

var (
	errNoBackup = errors.New("no backup")
	errMissing  = errors.New("no such object")
	errNotAFile = errors.New("not a regular file")
	errLate     = errors.New("the request took too long")
)

// An operation runs a request. All its paths are relative to the open directory, so it stays on one file system even if the mount
// changes meanwhile, and no key or link leads outside.
type operation struct {
	Request
	root   *os.Root
	began  time.Time
	syncer *durable.Syncer
}

// run blocks for as long as the file system does.
func run(r Request, s *durable.Syncer) Response {
	began := time.Now()
	root, err := os.OpenRoot(r.Dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return absent(r.Dir, NoDirectory)
	}
	if err != nil {
		return failed(err)
	}
	defer root.Close()
	o := operation{r, root, began, s}
	switch err := o.findBackup(); {
	case errors.Is(err, errNoBackup):
		if resp := absent(r.Dir, NoBackup); !r.MayBeEmpty || resp.Fault == NotMounted {
			return resp
		}
	case err != nil:
		return failed(err)
	}
	resp, err := o.run()
	if err != nil {
		return failed(err)
	}
	return resp
}

// absent returns the response for a directory without a backup. A missing mount is the more precise explanation.
func absent(dir string, otherwise Fault) Response {
	if point := volume.MissingMount(dir); point != "" {
		return Response{Fault: NotMounted, Detail: point}
	}
	return Response{Fault: otherwise}
}

func failed(err error) Response {
	resp := Response{Fault: Failed, Detail: err.Error()}
	switch {
	case errors.Is(err, errNoBackup):
		resp.Fault = NoBackup
	case errors.Is(err, errMissing):
		resp.Fault = Missing
	case errors.Is(err, errNotAFile):
		resp.Fault = NotAFile
	case durable.IsFull(err):
		resp.Fault = Full
	case durable.IsReadOnly(err):
		resp.Fault = ReadOnly
	case errors.Is(err, fs.ErrPermission):
		resp.Fault = Denied
	}
	return resp
}

func (o operation) run() (Response, error) {
	switch o.Op {
	case Read:
		return o.read()
	case Write:
		return Response{}, o.write()
	case Discard:
		return Response{}, o.root.Remove(o.tempPath())
	case List:
		return o.list()
	case Remove:
		return Response{}, o.remove()
	case Inspect:
		o.deleteAbandoned()
		return Response{SameDisk: volume.MayShareDisk(o.Dir, o.DataDir)}, nil
	case Measure:
		used, avail, _ := volume.Usage(o.Dir) // some file systems have no such figures, but still store files
		return Response{Used: used, Avail: avail}, nil
	}
	return Response{}, errors.ErrUnsupported
}

// findBackup returns errNoBackup if the directory has none of the markers. It opens them, because a network file system answers other
// questions from its cache.
func (o operation) findBackup() error {
	for _, name := range markers {
		f, err := o.root.Open(name)
		if err == nil {
			return f.Close()
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errNoBackup
}

// confirmAbsence returns nil if the backup is still there after a file was not found. Some file systems appear empty when they lose
// their server.
func (o operation) confirmAbsence() error {
	if o.MayBeEmpty {
		return nil
	}
	return o.findBackup()
}

func (o operation) isLate() bool { return time.Since(o.began) > o.Limit }

func (o operation) tempPath() string { return path.Join(tempDir, o.Temp) }

func (o operation) read() (Response, error) {
	f, err := o.root.Open(o.Key)
	if errors.Is(err, fs.ErrNotExist) {
		if err = o.confirmAbsence(); err == nil {
			err = errMissing
		}
	}
	if err != nil {
		return Response{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return Response{}, err
	}
	if !info.Mode().IsRegular() && info.Mode()&fs.ModeIrregular == 0 { // Windows reports deduplicated files as irregular
		return Response{}, errNotAFile
	}
	data := make([]byte, max(0, min(o.Size, info.Size()-o.Offset)))
	_, err = io.ReadFull(io.NewSectionReader(f, o.Offset, int64(len(data))), data)
	return Response{Files: []File{{o.Key, info.Size(), info.ModTime()}}, Data: data}, err
}

func (o operation) write() error {
	err := o.writeTemp()
	if err == nil && o.Key != "" {
		err = o.publish()
	}
	if err != nil {
		_ = o.root.Remove(o.tempPath()) // or else deleteAbandoned does it
	}
	return err
}

// writeTemp syncs each piece, because an error in the background may never be reported once the file is closed.
func (o operation) writeTemp() error {
	f, err := o.openTemp()
	if err != nil {
		return err
	}
	sync := o.syncer.Sync
	if len(o.Data) >= largePiece {
		sync = (*os.File).Sync
	}
	if _, err = f.WriteAt(o.Data, o.Offset); err == nil {
		err = sync(f)
	}
	return errors.Join(err, f.Close())
}

func (o operation) openTemp() (*os.File, error) {
	if o.Offset > 0 {
		return o.root.OpenFile(o.tempPath(), os.O_WRONLY, 0)
	}
	const create = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	f, err := o.root.OpenFile(o.tempPath(), create, 0o600)
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if err := o.makeFolder(tempDir); err != nil {
		return nil, err
	}
	return o.root.OpenFile(o.tempPath(), create, 0o600)
}

// publish gives the complete temporary file the name of the object.
func (o operation) publish() error {
	// Catalogs expire by this time, and the clock of a file server may be wrong. Some servers refuse the change.
	_ = o.root.Chtimes(o.tempPath(), time.Time{}, time.Now())
	if o.isLate() {
		return errLate
	}
	folder := path.Dir(o.Key)
	err := durable.RenameIn(o.root, o.tempPath(), o.Key)
	if errors.Is(err, fs.ErrNotExist) {
		if err = o.makeFolder(folder); err == nil {
			err = durable.RenameIn(o.root, o.tempPath(), o.Key)
		}
	}
	if err != nil {
		return err
	}
	return durable.SyncDirIn(o.root, folder, o.syncer.Sync)
}

// makeFolder creates a folder and its parents, and syncs their names.
func (o operation) makeFolder(folder string) error {
	if err := o.confirmAbsence(); err != nil {
		return err
	}
	err := o.root.MkdirAll(folder, 0o700)
	for err == nil && folder != "." {
		folder = path.Dir(folder)
		err = durable.SyncDirIn(o.root, folder, o.syncer.Sync)
	}
	return err
}

func (o operation) remove() error {
	if o.isLate() {
		return errLate
	}
	err := o.root.Remove(o.Key)
	if errors.Is(err, fs.ErrNotExist) {
		return o.confirmAbsence()
	}
	if err != nil {
		return err
	}
	folder := path.Dir(o.Key)
	if err := durable.SyncDirIn(o.root, folder, o.syncer.Sync); err != nil { // a purged file must not come back
		return err
	}
	// A test that does not lead to a backup leaves nothing behind. Only empty folders can be removed.
	if o.MayBeEmpty && errors.Is(o.findBackup(), errNoBackup) && o.root.Remove(folder) == nil {
		_ = o.root.Remove(tempDir)
	}
	return nil
}

// deleteAbandoned deletes the temporary files of nodes that have crashed. It follows a write, so the folder's time is the present time
// of the file server. Whatever it can't delete stays for the next call.
func (o operation) deleteAbandoned() {
	folder, err := o.root.Stat(tempDir)
	if err != nil {
		return
	}
	entries, _ := fs.ReadDir(o.root.FS(), tempDir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && folder.ModTime().Sub(info.ModTime()) > abandonedAfter {
			_ = o.root.Remove(path.Join(tempDir, e.Name()))
		}
	}
}
