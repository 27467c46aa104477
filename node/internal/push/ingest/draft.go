package ingest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// A draft implements upload.Draft.
type draft struct {
	g       *Ingester
	dir     *extract.Dir
	kept    []*os.File
	files   []extract.File
	digests map[string]catalog.Digest // of files, by path
	endTurn func()                    // nil unless the draft has its turn
	noTurn  error                     // why it has not got one

	sources     int
	sourceBytes int64
}

// newDraft returns an empty draft. The caller closes it.
func (g *Ingester) newDraft() *draft {
	return &draft{g: g, dir: g.newSpool(), digests: map[string]catalog.Digest{}}
}

// Keep implements upload.Draft.
func (d *draft) Keep(ctx context.Context, r io.Reader) (*io.SectionReader, error) {
	local, size, err := d.receive(r, catalog.MaxFileBytes)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(local)
	if err != nil {
		return nil, diskError(err)
	}
	d.kept = append(d.kept, file)
	return io.NewSectionReader(keptFile{file, sync.OnceValue(func() error { return d.awaitTurn(ctx) })}, 0, size), nil
}

// A keptFile waits for the turn of its draft when it is first read.
type keptFile struct {
	file      *os.File
	awaitTurn func() error
}

func (f keptFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.awaitTurn(); err != nil {
		return 0, err
	}
	return f.file.ReadAt(p, off)
}

// Add implements upload.Draft.
func (d *draft) Add(ctx context.Context, path string, r io.Reader) error {
	if err := catalog.CheckPath(path); err != nil {
		return errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	f, err := d.receiveFile(path, r, catalog.MaxFileBytes)
	if err != nil {
		return err
	}
	if err := d.awaitTurn(ctx); err != nil {
		return err
	}
	defer d.releaseTurn() // the rest of the request may arrive slowly
	if err := f.Identify(); err != nil {
		return diskError(err)
	}
	files, err := d.dir.WithBundled(ctx, f)
	if err == nil {
		files, err = d.dir.AddEmbedded(ctx, files, f.Size)
	}
	if err != nil {
		return fmt.Errorf("file %q: %w", path, unpackError(err))
	}
	return d.add(files...)
}

// AddArchive implements upload.Draft.
func (d *draft) AddArchive(ctx context.Context, name string, archive *io.SectionReader) error {
	if err := d.awaitTurn(ctx); err != nil {
		return err
	}
	members, err := expand(ctx, d.dir, name, archive)
	if err != nil {
		return err
	}
	return d.add(slices.DeleteFunc(members, func(m extract.File) bool { return m.Ignored })...)
}

// AddSource implements upload.Draft.
func (d *draft) AddSource(source string, r io.Reader) error {
	source = symid.CleanSource(source)
	path := validate.SourcePath(source)
	if err := errors.Join(symid.CheckSource(source), catalog.CheckPath(path)); err != nil {
		return errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	if _, ok := d.digests[path]; ok {
		return nil
	}
	if d.sources >= catalog.MaxSourceFiles || d.sourceBytes >= catalog.MaxSourceBytes {
		return errmsg.Errorf(catalog.ErrInvalid, "source file %q: a package is limited to %d source files and %d bytes of source code",
			source, catalog.MaxSourceFiles, int64(catalog.MaxSourceBytes))
	}
	f, err := d.receiveFile(path, r, catalog.MaxSourceFile)
	if err != nil {
		return err
	}
	f.Source, f.Identity = source, validate.SourceIdentity
	d.sources, d.sourceBytes = d.sources+1, d.sourceBytes+f.Size
	return d.add(f)
}

// MissingDwzFiles implements upload.Draft.
func (d *draft) MissingDwzFiles() (missing []symid.BuildID) {
	known := map[symid.IndexKey]bool{}
	for _, f := range d.files {
		for _, k := range f.Identity.Keys {
			known[k.Key.Index()] = true
		}
	}
	isKnown := func(key symid.IndexKey) bool { return known[key] }
	for _, f := range d.files {
		for _, ref := range f.Identity.Refs {
			if ref.Kind == validate.RefAltLink && !slices.ContainsFunc(ref.Keys, isKnown) {
				missing = append(missing, ref.Build)
			}
		}
	}
	return missing
}

// receiveFile writes a file of 1 to limit bytes to the disk.
func (d *draft) receiveFile(path string, r io.Reader, limit int64) (f extract.File, err error) {
	hash := sha256.New()
	if f.Local, f.Size, err = d.receive(io.TeeReader(r, hash), limit); err != nil {
		return f, fmt.Errorf("file %q: %w", path, err)
	}
	if f.Size == 0 {
		return f, errors.Join(errmsg.Errorf(catalog.ErrInvalid, "%v", emptyError(path)), os.Remove(f.Local))
	}
	f.Path, f.SHA256 = path, catalog.Digest(hash.Sum(nil))
	return f, nil
}

// receive writes at most limit bytes to a new file.
func (d *draft) receive(r io.Reader, limit int64) (local string, size int64, err error) {
	local, size, err = d.dir.Keep(requestBody{io.LimitReader(r, limit+1)})
	if size > limit {
		err = errors.Join(errmsg.Errorf(catalog.ErrInvalid, "the file exceeds the limit of %d bytes", limit), os.Remove(local))
	}
	return local, size, diskError(err)
}

// awaitTurn limits the drafts that parse and pack files. A draft has no turn while it waits for its client.
func (d *draft) awaitTurn(ctx context.Context) error {
	if d.endTurn == nil && d.noTurn == nil {
		d.endTurn, d.noTurn = d.g.awaitTurn(ctx)
	}
	return d.noTurn
}

func (d *draft) releaseTurn() {
	if d.endTurn != nil {
		d.endTurn()
		d.endTurn = nil
	}
}

// add lists files, each path once.
func (d *draft) add(files ...extract.File) error {
	if n := len(d.files) + len(files); n > catalog.MaxFiles {
		return errmsg.Errorf(catalog.ErrInvalid, "too many files: %d, the limit is %d", n, catalog.MaxFiles)
	}
	for _, f := range files {
		if other, ok := d.digests[f.Path]; ok && other != f.SHA256 {
			f.Path = fmt.Sprintf("%x/%s", f.SHA256[:8], f.Path)
		}
		if _, ok := d.digests[f.Path]; !ok {
			d.digests[f.Path] = f.SHA256
			d.files = append(d.files, f)
		}
	}
	return nil
}

// close removes the files of the draft from the disk.
func (d *draft) close() {
	for _, file := range d.kept {
		file.Close()
	}
	if err := d.dir.Close(); err != nil {
		d.g.log.Error("cannot delete uploaded files", "err", err)
	}
	d.releaseTurn()
}
