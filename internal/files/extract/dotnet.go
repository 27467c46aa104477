package extract

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/validate"
)

// A single-file .NET application is both a binary and an archive, so it stays in the package beside the files that it contains.

// KeepBundlesClosed makes d treat single-file .NET applications as plain binaries. Imports use it, because they copy a given list of files.
func (d *Dir) KeepBundlesClosed() {
	if d != nil {
		d.bundlesClosed.Store(true)
	}
}

// IsBundle reports whether a file is a single-file .NET application that the caller should keep and also Expand.
func (d *Dir) IsBundle(ctx context.Context, r io.ReaderAt, size int64, path string, id validate.Identity) (bool, error) {
	if d == nil || d.bundlesClosed.Load() || !validate.MayBeLauncher(path, id) {
		return false, nil
	}
	return container.IsDotnetBundle(ctx, container.Source{ReaderAt: r, Size: size}, id.NamesLauncherDebugFile())
}

// WithBundled returns f and, if it is a bundle, the symbol files in it. Its errors are those of Expand.
func (d *Dir) WithBundled(ctx context.Context, f File) ([]File, error) {
	file, err := os.Open(f.Local)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	isBundle, err := d.IsBundle(ctx, file, f.Size, f.Path, f.Identity)
	if err != nil || !isBundle {
		return []File{f}, err
	}
	members, err := d.ExpandBundle(ctx, Input{ReaderAt: file, Size: f.Size, Path: f.Path}, nil)
	members = slices.DeleteFunc(members, func(m File) bool { return m.Ignored })
	return append([]File{f}, members...), err
}

// ExpandBundle is Expand for a file that IsBundle has recognized. A bundle without symbol files is not an error.
func (d *Dir) ExpandBundle(ctx context.Context, in Input, skip func(path string) bool) ([]File, error) {
	members, err := d.Expand(ctx, in, skip)
	if errors.Is(err, validate.ErrNoSymbols) {
		return nil, nil
	}
	d.ignoreUnstorable(members)
	return members, err
}

// openBundle adds the files in an archive member if it is a bundle.
func (e *expansion) openBundle(f *File) (isBundle bool, err error) {
	if f.Ignored || !validate.MayBeLauncher(f.Path, f.Identity) {
		return false, nil
	}
	file, err := os.Open(f.Local)
	if err != nil {
		return false, err
	}
	defer file.Close()
	isBundle, err = e.d.IsBundle(e.ctx, file, f.Size, f.Path, f.Identity)
	if err != nil || !isBundle {
		return false, err
	}
	first := len(e.files)
	err = e.open(file, f.Size, f.Path)
	e.d.ignoreUnstorable(e.files[first:])
	if container.Faulty(err) && e.refusal == nil {
		f.Archive, err = err, nil
	}
	return true, err
}

// ignoreUnstorable ignores the bundled files that a node would reject, because third-party files must not fail a push.
func (d *Dir) ignoreUnstorable(members []File) {
	if d.shipped {
		return
	}
	for i, m := range members {
		if m.Size == 0 || m.Archive != nil || catalog.CheckPath(m.Path) != nil {
			members[i].Ignored = true
		}
	}
}
