package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"strings"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// Errors that the content of a container causes, beside a *LimitError. See Faulty.
var (
	ErrDamaged     = errors.New("the archive is corrupt")
	ErrUnsupported = errors.New("not supported")
)

// Faulty reports whether err is the container's fault. Any other error of a Walk
// is one of the reader, of ctx or of the caller's own.
func Faulty(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrUnsupported) || errors.As(err, new(*LimitError))
}

// damaged makes an error that wraps ErrDamaged.
func damaged(format string, args ...any) error {
	return fmt.Errorf(format+": %w", append(args, ErrDamaged)...)
}

func unsupported(format string, args ...any) error {
	return errmsg.Errorf(ErrUnsupported, format, args...)
}

// A Source is one container to open.
type Source struct {
	io.ReaderAt
	Size int64
	Name string // base name, from which that of a compressed file follows

	// OpenSibling opens a file in the same directory, such as an external cabinet of an MSI. It may be nil.
	OpenSibling func(name string) (*os.File, error)
}

// A Member is one regular file of a container, or another name of one. It is valid until
// the visit ends.
type Member struct {
	// Path is the recorded name in UTF-8, slash-separated and cleaned: "/a", "./a" and
	// "b//../a" are all "a". In packages of NuGet and MSIX it is the name of the installed
	// file. It is empty where nothing is left, and may lead out of the archive, as
	// "../a" does: catalog.CheckPath tells whether it can be used.
	Path string
	Size int64 // bytes; -1 where only the end tells

	Modified time.Time // zero unless a tar, zip or 7z archive records it with a known time zone

	// Reader gives the content; it need not be read to the end. A hard link has none: its
	// bytes are those of the member before it whose Path is Link, if there is one.
	Reader io.Reader
	Link   string
	Shared bool // hard links to it may follow

	// InImage is the path inside the file system of a container image, with which Path ends. It is empty for other archives.
	InImage string

	Unpacked bool // the member of an asar has no Reader, because its bytes are in the folder NAME.unpacked
}

// Opens reports whether Walk knows files of format f; it refuses some of them with
// a reason, such as the files of COMPRESS.EXE.
func Opens(f symfile.Format) bool {
	_, ok := walkers[f]
	return ok
}

// walkers visit the members of one format each.
var walkers map[symfile.Format]func(*walk) error

func init() {
	walkers = map[symfile.Format]func(*walk) error{
		symfile.Zip: (*walk).zip, symfile.Tar: (*walk).tarFile, symfile.Deb: (*walk).deb, symfile.RPM: (*walk).rpm,
		symfile.Cabinet: (*walk).cabinet, symfile.SZDD: (*walk).oldCompress, symfile.SevenZip: (*walk).sevenZip,
		symfile.Gzip: (*walk).compressed, symfile.XZ: (*walk).compressed, symfile.Zstd: (*walk).compressed, symfile.Bzip2: (*walk).compressed,
		symfile.LZ4: (*walk).compressed,
	}
}

// Walk calls visit for every regular file of src, in the order of the archive.
// Symbolic links, devices and folders are passed over. A compressed tar is one container,
// and so are the layers of a deb, an rpm and a container image; other containers inside are members
// like any other, for which the caller calls Walk again, during the visit and with
// the same budget.
//
// An error of visit ends the walk and is returned as it is. Faulty tells errors of
// the content from all others.
func Walk(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit}).run(src)
}

// WalkZip is Walk for a zip that has other bytes in front of it, so that Walk would not recognize it.
func WalkZip(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit, format: symfile.Zip}).run(src)
}

func (w *walk) run(src Source) error {
	w.in, w.size, w.name = &input{r: src.ReaderAt}, src.Size, src.Name
	defer w.budget.leave()
	if err := w.budget.enter(); err != nil {
		return err
	}
	var err error
	if !Opens(w.format) {
		w.format, err = symfile.Sniff(w.in, src.Size)
	}
	if err == nil {
		open := walkers[w.format]
		if open == nil && w.shipped {
			open = w.installer()
		}
		if open == nil {
			open = w.dotnetBundle()
		}
		if open != nil {
			err = open(w)
		} else {
			err = unsupported("%s: unknown archive format", src.Name)
		}
	}
	switch {
	case w.visitErr != nil:
		return w.visitErr
	case w.ctx.Err() != nil:
		return w.ctx.Err()
	case w.in.err != nil:
		return w.in.err
	}
	return err
}

// A walk is one Walk under way.
type walk struct {
	ctx      context.Context // that of Walk
	budget   *Budget
	visit    func(Member) error
	in       *input
	size     int64
	name     string
	format   symfile.Format
	links    bool // the archive may hold hard links
	skim     bool // see Skim
	shipped  bool // see WalkShipped
	visitErr error
	modified time.Time // of the next member
	inImage  string    // the same

	openSibling func(name string) (*os.File, error) // as in Source
}

// errStop ends a walk whose visit failed; visitErr has the reason.
var errStop = errors.New("processing an archive member failed")

// section reads the container from off to its end.
func (w *walk) section(off int64) *io.SectionReader {
	return io.NewSectionReader(w.in, off, w.size-off)
}

// member visits one member. r ends after size bytes, or anywhere if size is -1.
func (w *walk) member(name string, size int64, r io.Reader) error {
	if err := w.budget.member(); err != nil {
		return err
	}
	name = memberPath(name)
	return w.show(Member{Path: name, Size: size, Modified: w.modified, Reader: &content{w: w, r: r, path: name, left: size}, Shared: w.links, InImage: w.inImage})
}

// link visits another name of the member target. The caller has counted it.
func (w *walk) link(name, target string) error {
	return w.show(Member{Path: memberPath(name), Link: memberPath(target), InImage: w.inImage})
}

func (w *walk) show(m Member) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	if w.visitErr = w.visit(m); w.visitErr != nil {
		return errStop
	}
	return nil
}

// memberPath cleans a recorded name as those do who unpack an archive, and decodes it.
func memberPath(name string) string {
	name = UTF8Name(name)
	if strings.HasPrefix(name, "/") {
		return path.Clean(name)[1:]
	}
	if name = path.Clean(name); name == "." {
		return ""
	}
	return name
}

// content reads one member, and makes its errors those of the container.
type content struct {
	w    *walk
	r    io.Reader
	path string
	left int64 // -1 where only the end tells
}

// Read implements io.Reader.
func (c *content) Read(p []byte) (int, error) {
	if err := c.w.ctx.Err(); err != nil {
		return 0, err
	}
	if err := c.w.budget.check(c.w.budget.read + min(max(c.left, 0), math.MaxInt64/2)); err != nil { // the size in the header is enough to refuse
		return 0, err
	}
	n, err := c.r.Read(p)
	if lerr := c.w.budget.add(&c.w.budget.read, n); lerr != nil {
		return 0, lerr
	}
	if c.left >= 0 {
		if c.left -= int64(n); c.left < 0 {
			return 0, damaged("member %q is larger than its header declares", c.path)
		}
	}
	switch {
	case err == nil:
		return n, nil
	case errors.Is(err, io.EOF) && c.left <= 0:
		return n, io.EOF
	case errors.Is(err, io.EOF):
		return n, damaged("member %q is truncated by %d bytes", c.path, c.left)
	}
	return n, c.w.fault("member %q: %v", c.path, err)
}

// fault tells an error of the machine from one of the content, to which it gives a
// text; the last of args is the error.
func (w *walk) fault(format string, args ...any) error {
	err, _ := args[len(args)-1].(error)
	switch {
	case w.ctx.Err() != nil:
		return w.ctx.Err()
	case w.in.err != nil:
		return w.in.err
	case err == nil || Faulty(err) || errors.Is(err, errStop):
		return err
	}
	return damaged(format, args...)
}

// metered counts what a decoder gives.
func (w *walk) metered(r io.Reader) io.Reader { return &meter{w, r} }

type meter struct {
	w *walk
	r io.Reader
}

func (m *meter) Read(p []byte) (int, error) {
	if err := m.w.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := m.r.Read(p)
	if lerr := m.w.budget.add(&m.w.budget.decoded, n); lerr != nil {
		return 0, lerr
	}
	return n, err
}

// input remembers the first failure of the reader below it: decoders make their
// own errors of those.
type input struct {
	r   io.ReaderAt
	err error
}

// ReadAt implements io.ReaderAt. A decoder may be led before the start.
func (in *input) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, damaged("read at offset %d", off)
	}
	n, err := in.r.ReadAt(p, off)
	if err != nil && !errors.Is(err, io.EOF) && in.err == nil {
		in.err = err
	}
	return n, err
}

// unpackedName is the name of the only file inside a compressed one: without the
// extension that the compressor added.
func unpackedName(name string) string {
	base := symid.BaseName(name)
	stem := strings.TrimSuffix(base, path.Ext(base))
	switch ext := symid.Fold(path.Ext(base)); {
	case stem == "":
	case ext == ".gz", ext == ".xz", ext == ".zst", ext == ".bz2", ext == ".lz4":
		return stem
	case ext == ".tgz", ext == ".txz", ext == ".tzst", ext == ".tbz2", ext == ".tbz":
		return stem + ".tar"
	}
	return base
}

func (w *walk) oldCompress() error {
	return errmsg.New(ErrUnsupported, remedy.Say("expand it, or recompress it with makecab"), "%s was compressed with Microsoft's COMPRESS.EXE", w.name)
}
