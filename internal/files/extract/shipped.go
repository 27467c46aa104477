package extract

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"

	"symkeep/internal/files/container"
	"symkeep/internal/symid"
)

// NewShipped returns a Dir for the files that a product ships. Its Expand treats installers and images as archives, so it either
// opens them or says why it cannot. A push must not do that, because an installer beside the symbols would fail the package.
func NewShipped() *Dir {
	d := New("", nil)
	d.shipped, d.split = true, map[string]bool{}
	return d
}

// IsInstaller reports whether the caller should Expand a file that is no archive. That needs a Dir of NewShipped.
func (d *Dir) IsInstaller(ctx context.Context, r io.ReaderAt, size int64, path string) (bool, error) {
	if d == nil || !d.shipped {
		return false, nil
	}
	return container.IsInstaller(ctx, container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(path)})
}

// SplitArchives returns the paths of the expanded asar archives that have members in the folder PATH.unpacked, in order.
func (d *Dir) SplitArchives() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.split))
}

func (e *expansion) noteUnpacked(archive, member string) {
	if e.skips(archive + ".unpacked/" + member) {
		return
	}
	e.d.mu.Lock()
	defer e.d.mu.Unlock()
	e.d.split[archive] = true
}

func (e *expansion) isInstaller(f *File) (bool, error) {
	if !e.d.shipped {
		return false, nil
	}
	file, err := os.Open(f.Local)
	if err != nil {
		return false, err
	}
	defer file.Close()
	return e.d.IsInstaller(e.ctx, file, f.Size, f.Path)
}
