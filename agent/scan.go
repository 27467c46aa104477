package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/walk"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
)

// ErrUsage is wrapped by errors that the caller's arguments cause.
var ErrUsage = walk.ErrUsage

// ErrChanged says that a file is not the one that was scanned: a build step still
// writes to it.
var ErrChanged = errmsg.New(nil, remedy.Say("wait for the build to finish and push again"), "the file changed after it was scanned")

// hashChunk is how much of a file is read at once, per worker.
const hashChunk = 1 << 20

// A file is waited for longer than it is worked on, and disks give more to many readers
// than to few.
const (
	readersPerCPU = 4
	mostReaders   = 16
)

// hashBuffers keeps the memory of workers: most files of a build tree are smaller than
// what it would cost to clear a buffer for each.
var hashBuffers = sync.Pool{New: func() any { return new([hashChunk]byte) }}

// A File is one scanned file.
type File struct {
	Path     string // inside the package
	Source   string // of a source file: as in validate.File
	Local    string // on this machine; empty for a member of an archive that is ignored
	Size     int64
	ModTime  time.Time
	SHA256   catalog.Digest
	Explicit bool // named on the command line, or all that is left of a bundle
	Ignored  bool // of no use to a debugger: counted, not uploaded
	Identity validate.Identity
	Archive  error             // of an archive: why nothing came of it, as in validate.File
	Findings []catalog.Finding // of an ignored file, which may be gone by now

	outer  *File  // the archive on this machine that the file came in; nil if it came in none
	inside string // path inside the innermost archive
	from   string // the file of the user, if Local is an embedded PDB, a copy with a source index or the archive of an OCI layout

	buildSystem bool // as in validate.File
	singleFile  bool // a .NET bundle, which stays in the package beside its members

	cached func() ([]byte, error) // nil unless cacheNew has chosen the file
}

// origin returns the file on this machine that f is, or that f was made from.
func (f *File) origin() string {
	if f.outer != nil {
		return f.outer.origin()
	}
	return cmp.Or(f.from, f.Local)
}

// open opens the file for reading and refuses one whose size or time is not that
// of the scan.
func (f *File) open() (*os.File, error) {
	file, err := os.Open(f.Local)
	if err != nil {
		return nil, err
	}
	if err := f.compare(file); err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", f.Local, err)
	}
	return file, nil
}

// compare refuses an open file that is not as f has it.
func (f *File) compare(file *os.File) error {
	fi, err := file.Stat()
	if err == nil && (fi.Size() != f.Size || !fi.ModTime().Equal(f.ModTime)) {
		err = fmt.Errorf("now %d bytes (modified %s), previously %d bytes (modified %s): %w", fi.Size(), stamp(fi.ModTime()), f.Size, stamp(f.ModTime), ErrChanged)
	}
	return err
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// subject is the file as the validator takes it; no is its number there.
func (f *File) subject(no int) validate.File {
	return validate.File{
		No: no, Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256, Explicit: f.Explicit, Archive: f.Archive,
		Open: f.content, BuildSystem: f.buildSystem,
	}
}

// Scan finds, identifies and hashes every file below cfg.Paths: files or folders. The
// order is that of the arguments, then of the names. Any file that cannot be read
// is an error: a push without it would look complete and not be. So is one that changes
// meanwhile, unless it is ignored, as logs are, or gone for good, as temporary files. A file that
// another program has locked is skipped, unless its name says that it may have symbols.
// Arguments that are empty, missing or hold nothing to push are an ErrUsage. Of cfg only
// Paths, Files, Exclude, LeaveOut, SkipIgnored and Workers count.
//
// An archive is replaced by its members, a single-file .NET application is followed by them, and a managed image is followed by the
// portable PDB inside it; dir keeps both: the files must not be used once it is closed.
func Scan(ctx context.Context, cfg Config, dir *extract.Dir, report Reporter) ([]File, error) {
	exclude, err := walk.NewExclusion(cfg.Exclude)
	if err != nil {
		return nil, err
	}
	dir.ReadRPMDatabases()
	all := given(cfg.Files)
	if len(cfg.Files) == 0 {
		skipped := func(path, why string) { report.Report(Event{Event: EventSkipped, Path: path, Message: why}) }
		if all, err = walk.Files(cfg.Paths, exclude, skipped); err != nil {
			return nil, err
		}
	} else {
		dir.KeepBundlesClosed()
	}
	s := &scanner{
		report: report, dir: dir, exclude: exclude, found: all, leaveOut: cfg.LeaveOut, skipIgnored: cfg.SkipIgnored,
		files: make([]File, len(all)), members: make([][]File, len(all)), skipped: make([]string, len(all)),
	}
	if err := s.stat(); err != nil {
		return nil, err
	}
	if err := s.packLayouts(ctx); err != nil {
		return nil, err
	}
	for i, f := range cfg.Files {
		s.files[i].Source = f.Source
	}
	workers := cfg.Workers
	if workers <= 0 {
		workers = min(readersPerCPU*runtime.GOMAXPROCS(0), mostReaders)
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for i := range s.files {
		g.Go(func() error { return s.readOrLeaveOut(gctx, i) })
	}
	if err := g.Wait(); err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, err
	}
	if err := s.retrySkipped(ctx); err != nil {
		return nil, err
	}
	s.replaceArchives()
	s.claimBundles()
	if err := s.addEmbedded(ctx); err != nil {
		return nil, err
	}
	return s.files, s.summary(cfg.Paths)
}

// A scanner reads files.
type scanner struct {
	report  Reporter
	dir     *extract.Dir
	exclude *walk.Exclusion
	found   []walk.File

	skipIgnored bool // as in Config

	leaveOut bool     // files that cannot be read
	files    []File   // of found, until archives are replaced
	members  [][]File // of each of files that is an archive
	skipped  []string // why each of files was not read; empty if it was
	total    int64
	done     atomic.Int64
}

func (s *scanner) stat() error {
	for i, f := range s.found {
		s.files[i] = File{Path: f.Path, Local: f.Local, Explicit: f.Explicit}
		fi, err := os.Stat(f.Local)
		if errors.Is(err, fs.ErrNotExist) || walk.Locked(err) || err != nil && s.leaveOut {
			continue // read says what that means
		}
		if err != nil {
			return fmt.Errorf("%w; nothing was uploaded", err)
		}
		s.files[i].Size, s.files[i].ModTime = fi.Size(), fi.ModTime()
		s.total += fi.Size()
	}
	return nil
}

// packLayouts replaces each OCI layout directory by an archive.
func (s *scanner) packLayouts(ctx context.Context) error {
	for i, found := range s.found {
		if !found.IsLayout {
			continue
		}
		local, size, err := s.dir.KeepLayout(ctx, found.Local)
		if err != nil {
			return fmt.Errorf("%s: %w; nothing was uploaded", found.Local, explainNoSpace(err))
		}
		info, err := os.Stat(local)
		if err != nil {
			return err
		}
		f := &s.files[i]
		s.total += size - f.Size
		f.Local, f.from, f.Size, f.ModTime = local, found.Local, size, info.ModTime()
	}
	return nil
}

// read reads file no. Only one that is ignored may have changed since stat.
func (s *scanner) read(ctx context.Context, no int) error {
	f := &s.files[no]
	file, err := os.Open(f.Local)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !f.Explicit && !walk.IsSymbolName(f.Path):
		s.skipped[no] = "the file no longer exists"
		return nil
	case walk.Locked(err):
		return s.skipLocked(no)
	case errors.Is(err, fs.ErrPermission):
		return walk.Unreadable(err)
	case err != nil:
		return fmt.Errorf("%w; nothing was uploaded", err)
	}
	defer file.Close()
	before := *f
	if err = s.take(ctx, file, no); err == nil && !f.Ignored {
		err = before.compare(file)
	}
	if walk.Locked(err) { // only some of its bytes are
		return s.skipLocked(no)
	}
	if err != nil {
		return fmt.Errorf("%s: %w; nothing was uploaded", f.Local, err)
	}
	return nil
}

// skipLocked skips a file that another program has locked, such as the log of the build. It returns an error if the
// file may have symbols.
func (s *scanner) skipLocked(no int) error {
	f := &s.files[no]
	if s.leaveOut || f.Explicit || walk.MayHaveSymbols(f.Path) || f.Identity.Class != validate.ClassUnknown {
		return errmsg.New(nil, remedy.Say("wait for that process to finish, or skip the file with --exclude"),
			"%s: locked by another process; nothing was uploaded", f.Local)
	}
	s.skipped[no] = "locked by another process"
	return nil
}

// retrySkipped reads the skipped files once more. A file that is back was replaced, and may matter.
func (s *scanner) retrySkipped(ctx context.Context) error {
	for no := range s.files {
		if s.skipped[no] == "" {
			continue
		}
		s.skipped[no] = ""
		if err := s.read(ctx, no); err != nil {
			return err
		}
		if why := s.skipped[no]; why != "" {
			s.report.Report(Event{Event: EventSkipped, Path: s.files[no].Path, Message: why})
		}
	}
	return nil
}

// take identifies and hashes the bytes that an open file has now.
func (s *scanner) take(ctx context.Context, file *os.File, no int) error {
	f := &s.files[no]
	fi, err := file.Stat()
	if err != nil {
		return err
	}
	f.Size, f.ModTime = fi.Size(), fi.ModTime()
	if f.Source != "" {
		f.Identity = validate.SourceIdentity
		return s.hash(ctx, io.LimitReader(file, f.Size), f)
	}
	headers := &recorder{file: file, reads: map[int64][]byte{}}
	if f.Identity, err = validate.Identify(headers, f.Size, validate.ServedName(f.Path, catalog.Digest{})); err != nil {
		return err
	}
	if f.Size > catalog.MaxFileBytes { // hashing it would take hours
		if f.Ignored = validate.Ignored(f.subject(0), f.Identity); f.Ignored {
			return nil
		}
		return errmsg.New(ErrUsage, remedy.Say("skip the file with --exclude"), "the file size of %d bytes exceeds the limit of %d (4 TiB)", f.Size, catalog.MaxFileBytes)
	}
	installer, err := s.dir.IsInstaller(ctx, file, f.Size, f.Path)
	if err != nil {
		return err
	}
	if f.singleFile, err = s.dir.IsBundle(ctx, file, f.Size, f.Path, f.Identity); err != nil {
		return err
	}
	if installer || f.singleFile || opens(f) {
		if s.members[no], err = s.expand(ctx, file, no); err != nil {
			return err
		}
	}
	subject := f.subject(0)
	if f.Ignored = validate.Ignored(subject, f.Identity); f.Ignored {
		subject.Open = func() (validate.ReaderAtCloser, error) { return kept{file}, nil }
		f.Findings, _ = validate.Findings(ctx, subject) // a file nobody asked for does not spoil the push
	}
	replaced := s.members[no] != nil && f.Archive == nil && !f.singleFile // by its members
	if replaced || f.Ignored && s.skipIgnored && !mayBeClaimed(f) {
		s.done.Add(f.Size)
		return nil
	}
	return s.hash(ctx, headers.whole(f.Size), f)
}

// kept is a file that stays open for others.
type kept struct{ io.ReaderAt }

// Close does nothing.
func (kept) Close() error { return nil }

func (s *scanner) hash(ctx context.Context, r io.Reader, f *File) error {
	buf := hashBuffers.Get().(*[hashChunk]byte)
	defer hashBuffers.Put(buf)
	h := sha256.New()
	var size int64
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := r.Read(buf[:])
		h.Write(buf[:n])
		size += int64(n)
		if n > 0 {
			s.reportRead(f, size, int64(n))
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	f.SHA256 = catalog.Digest(h.Sum(nil))
	return nil
}

// reportRead reports that the scan has read some more bytes of a file, and so many in all.
func (s *scanner) reportRead(f *File, inAll, more int64) {
	s.report.Report(Event{Event: EventScanning, Path: f.Path, FileDone: inAll, FileSize: f.Size, Done: min(s.done.Add(more), s.total), Total: s.total})
}

// summary tells what was found and refuses a scan without a symbol.
func (s *scanner) summary(paths []string) error {
	e := Event{Event: EventScanned, Excluded: s.exclude.Count()}
	for _, f := range s.files {
		if f.Ignored {
			e.Ignored++
			continue
		}
		e.Files++
		e.Bytes += f.Size
	}
	s.report.Report(e)
	for _, pattern := range s.exclude.Unused() {
		s.report.Report(Event{Event: EventUnmatched, Path: pattern})
	}
	switch {
	case len(s.files) == 0 && e.Excluded > 0:
		return errmsg.Errorf(ErrUsage, "%s: all files are excluded", strings.Join(paths, ", "))
	case len(s.files) == 0:
		return errmsg.Errorf(ErrUsage, "%s: no files found", strings.Join(paths, ", "))
	case e.Files == 0:
		return nothingError{errmsg.Errorf(ErrUsage, "nothing to push: %s: found %s, but no symbol files or executables", strings.Join(paths, ", "), render.Count(e.Ignored, "file"))}
	case e.Files > catalog.MaxFiles:
		return errmsg.New(ErrUsage, remedy.Say("split them across several pushes"), "found %d files, but a package can contain at most %d", e.Files, catalog.MaxFiles)
	}
	return nil
}
