// Package inputs turns what people have into plain files: folders, patterns, archives and compressed files. It unpacks one member at a
// time into a temporary file, because the readers of dumps need random access. A file that cannot be read stops nothing.
package inputs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/walk"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
)

// A File is a plain file. It is open only during its visit.
type File struct {
	Name     string // for people, such as dumps.zip/a/1.dmp
	Content  *os.File
	Size     int64
	Modified time.Time // zero if it is not known
	Named    bool      // the user has named this file, and not its folder or archive
	Unpacked string    // its path in its archive, or its name without the extension of the compression; empty if it was not packed
	Err      error     // why it cannot be read. Only Name is then valid
}

// List returns the files that the arguments of a command name. They are not open yet.
func List(args []string) (files []File) {
	var failed []File
	found := walk.Readable(args, func(path string, err error) { failed = append(failed, File{Name: path, Err: withoutPath(err)}) })
	for _, f := range found {
		files = append(files, File{Name: f.Local, Named: f.Explicit})
	}
	return append(files, failed...)
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// Limits of one archive with all that is nested in it.
const (
	maxMembers = 100_000
	maxNames   = 16 << 20 // bytes

	// dumpAllowance is how many bytes dumps may exceed the ratio by, because debug allocators fill memory with patterns.
	dumpAllowance = 1 << 30
)

// Unpack calls visit for f, or for each file in it. It opens f if f has no Content. It returns only the errors of visit and ctx.
func Unpack(ctx context.Context, dir *extract.Dir, f File, visit func(File) error) error {
	if f.Err == nil && f.Content == nil {
		if f.Content, f.Err = os.Open(f.Name); f.Err == nil {
			defer f.Content.Close()
			var info fs.FileInfo
			if info, f.Err = f.Content.Stat(); f.Err == nil {
				f.Size, f.Modified = info.Size(), info.ModTime().UTC().Truncate(time.Second)
			}
		}
		f.Err = withoutPath(f.Err)
	}
	limits := container.DefaultLimits()
	room := max(limits.RatioFrom, limits.Ratio*f.Size) // copy applies it, without the empty pages that may be almost all of a dump
	limits.Members, limits.Names, limits.Ratio = maxMembers, maxNames, math.MaxInt64
	u := unpacker{dir: dir, budget: container.NewBudget(limits, f.Size), room: room, visit: visit}
	u.unpack(ctx, f)
	return u.stopped
}

// IsPacked reports whether a file is an archive or is compressed.
func IsPacked(r io.ReaderAt, size int64) bool {
	format, err := symfile.Sniff(r, size)
	return err == nil && container.Opens(format) || container.IsLZ4(r)
}

// IsDump reports whether a file with this start may be a dump.
func IsDump(start []byte) bool {
	return bytes.HasPrefix(start, []byte("MDMP")) || bytes.HasPrefix(start, []byte("PAGEDU")) || bytes.HasPrefix(start, []byte("\x7fELF"))
}

type unpacker struct {
	dir     *extract.Dir
	budget  *container.Budget
	room    int64 // bytes that may still be written
	visit   func(File) error
	stopped error // of visit or the context
	block   []byte
}

func (u *unpacker) unpack(ctx context.Context, f File) {
	if f.Err == nil && IsPacked(f.Content, f.Size) {
		source := container.Source{ReaderAt: f.Content, Size: f.Size, Name: f.Name}
		each := container.Walk
		if container.IsLZ4(f.Content) {
			each = container.WalkLZ4
		}
		if f.Err = each(ctx, source, u.budget, func(m container.Member) error { return u.member(ctx, f, m) }); f.Err == nil {
			return
		}
	}
	if f.Err == nil {
		_, f.Err = f.Content.Seek(0, io.SeekStart)
	}
	if u.stopped == nil {
		u.stopped = ctx.Err()
	}
	if u.stopped == nil {
		u.stopped = u.visit(f)
	}
}

// member visits a member of an archive. An error ends the archive.
func (u *unpacker) member(ctx context.Context, archive File, m container.Member) error {
	if m.Reader == nil { // a hard link to an earlier member
		return nil
	}
	f := File{Name: archive.Name + "/" + m.Path, Unpacked: m.Path}
	if m.Modified.Unix() > 0 {
		f.Modified = m.Modified.UTC().Truncate(time.Second)
	}
	isCompressed := m.Size < 0
	if isCompressed {
		f.Name, f.Named, f.Modified = archive.Name, archive.Named, archive.Modified
	}
	err := u.budget.Name(f.Name)
	if err != nil {
		return err
	}
	if f.Content, err = u.dir.Create(); err != nil {
		return err
	}
	defer os.Remove(f.Content.Name())
	defer f.Content.Close()
	f.Size, f.Err = u.copy(f.Content, m.Reader)
	if f.Err != nil && (isCompressed || !errors.Is(f.Err, container.ErrDamaged) && !errors.Is(f.Err, container.ErrUnsupported)) {
		return f.Err
	}
	u.unpack(ctx, f)
	return u.stopped
}

var emptyBlock [64 << 10]byte

// copy writes a file. The empty pages of a dump become holes, which take no disk space.
func (u *unpacker) copy(to *os.File, from io.Reader) (size int64, _ error) {
	if u.block == nil {
		u.block = make([]byte, len(emptyBlock))
	}
	for isDump := false; ; {
		n, err := io.ReadFull(from, u.block)
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, err
		}
		if isDump = isDump || size == 0 && IsDump(u.block[:n]); !isDump || !bytes.Equal(u.block[:n], emptyBlock[:n]) {
			if u.room -= int64(n); u.room < 0 && !isDump || u.room < -dumpAllowance {
				return 0, errmsg.New(nil, remedy.Say("decompress it first"),
					"the file expands to more than %d times its compressed size", container.DefaultLimits().Ratio)
			}
			if err := u.dir.WriteAt(to, u.block[:n], size); err != nil {
				return 0, err
			}
		}
		if size += int64(n); n < len(u.block) {
			return size, to.Truncate(size)
		}
	}
}
