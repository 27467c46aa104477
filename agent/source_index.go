package agent

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/srcindex"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
	"symkeep/internal/validate"
)

// server returns Index as a source index has it, or an empty text if no index is wanted. The error wraps ErrUsage.
func (s *Sources) server() (string, error) {
	if s == nil || s.Index == "" {
		return "", nil
	}
	server, err := srcindex.ServerURL(s.Index)
	if err != nil {
		return "", errmsg.Errorf(ErrUsage, "source index: %w", err)
	}
	return server, nil
}

// An indexer replaces the native PDBs of a push by copies with a source index.
type indexer struct {
	ctx     context.Context //nolint:containedctx // of one call of indexSources
	server  string
	dir     *extract.Dir
	sources map[string]*File               // by path of symid.CleanSource
	sums    map[[2]string]*[sha1.Size]byte // by path and checksum; nil if the pushed file is another one

	indexed int
	notUTF8 validate.Names // PDBs whose index has paths in code pages
	skipped validate.Names // with the reason
}

// indexSources adds an index of the source files to the native PDBs in files, and returns a note for the user. If server is empty, it
// changes nothing, and the note says whether an index would help.
func indexSources(ctx context.Context, files, sources []File, server string, dir *extract.Dir) (note string, err error) {
	x := indexer{ctx: ctx, server: server, dir: dir, sources: map[string]*File{}, sums: map[[2]string]*[sha1.Size]byte{}}
	for i := range sources {
		x.sources[sources[i].Source] = &sources[i]
	}
	for i := range files {
		f := &files[i]
		switch {
		case f.Ignored || f.Identity.Kind != catalog.KindPDB || len(sources) == 0:
		case f.Identity.Format == symfile.MSFZ:
			x.skipped.Add(f.Path + " (it is compressed)")
		case f.Identity.Format == symfile.PDB7:
			if err := x.index(f); err != nil {
				return "", fmt.Errorf("cannot add a source index to %s: %w; nothing was uploaded", f.Path, err)
			}
		}
		if server == "" && x.indexed > 0 {
			return "push with --source-index so that WinDbg and Visual Studio can download them", nil
		}
	}
	if server == "" {
		return "", nil
	}
	note = fmt.Sprintf("%s indexed for %s", render.Count(x.indexed, "PDB"), server)
	if n := x.skipped.Len(); n > 0 {
		note += fmt.Sprintf(", %d skipped, such as %s", n, &x.skipped)
	}
	if x.notUTF8.Len() > 0 {
		note += fmt.Sprintf("; the source index in %s contains non-ASCII paths, so tools that require UTF-8, such as samply, cannot read it", &x.notUTF8)
	}
	return note, nil
}

// index replaces one PDB. A damaged PDB stays as it is, so that the verdict describes the file of the user.
func (x *indexer) index(f *File) error {
	file, err := f.open()
	if err != nil {
		return err
	}
	defer file.Close()
	p, err := pdb.Open(file, f.Size)
	if err == nil && f.Size%int64(p.BlockSize) == 0 { // a copy would hide a cut block
		err = x.replace(f, p)
	}
	var damage *symfile.FormatError
	switch {
	case errors.Is(err, srcindex.ErrNoSources), errors.As(err, &damage):
	case errors.Is(err, srcindex.ErrOwnIndex), errors.Is(err, pdb.ErrNotWritable):
		x.skipped.Add(fmt.Sprintf("%s (%v)", f.Path, err))
	case durable.IsNoSpace(err):
		return errmsg.New(nil, remedy.Say("set TMPDIR (TEMP on Windows) to a directory with more free space"), "not enough disk space for a temporary copy: %w", err)
	default:
		return err
	}
	return nil
}

func (x *indexer) replace(f *File, p *pdb.File) error {
	if _, has := p.Info.Streams[pdb.SourceIndex]; has && x.server == "" {
		return nil
	}
	index, err := srcindex.New(p, x.server, x.lookup)
	if err == nil && x.server != "" {
		err = x.writeCopy(f, p, index)
	}
	if err == nil {
		x.indexed++
		if !utf8.Valid(index) {
			x.notUTF8.Add(f.Path)
		}
	}
	return err
}

// writeCopy writes p with an index to a temporary file, and makes f describe that file.
func (x *indexer) writeCopy(f *File, p *pdb.File, index []byte) error {
	out, err := x.dir.Create()
	if err != nil {
		return err
	}
	hash := sha256.New()
	if err := errors.Join(p.WriteWith(io.MultiWriter(out, hash), pdb.SourceIndex, index), out.Close()); err != nil {
		return err
	}
	original, err := f.open() // it fails if the build has changed the PDB meanwhile
	if err != nil {
		return err
	}
	original.Close()
	fi, err := os.Stat(out.Name())
	if err != nil {
		return err
	}
	f.from = f.Local
	f.Local, f.Size, f.ModTime, f.SHA256 = out.Name(), fi.Size(), fi.ModTime(), catalog.Digest(hash.Sum(nil))
	return nil
}

// lookup implements srcindex.Lookup. It compares the checksum again, because two PDBs may name different versions of one file.
func (x *indexer) lookup(path, checksum string) (sum [sha1.Size]byte, ok bool, err error) {
	if x.ctx.Err() != nil {
		return sum, false, context.Cause(x.ctx)
	}
	f := x.sources[symid.CleanSource(path)]
	if f == nil {
		return sum, false, nil
	}
	known, cached := x.sums[[2]string{path, checksum}]
	if !cached {
		text, err := f.text()
		if err != nil {
			return sum, false, err
		}
		if hasSum(text, checksum) {
			known = new(sha1.Sum(text))
		}
		x.sums[[2]string{path, checksum}] = known
	}
	if known == nil {
		return sum, false, nil
	}
	return *known, true, nil
}
