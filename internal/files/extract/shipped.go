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

// IsInstaller reports whether a file is an installer or disk image that the caller should Expand. It is always false unless d was created
// by NewShipped.
func (d *Dir) IsInstaller(ctx context.Context, r io.ReaderAt, size int64, path string) (bool, error) {
	if d == nil || !d.shipped {
		return false, nil
	}
	return container.IsInstaller(ctx, container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(path)})
}

// SplitArchives returns the sorted paths of the extracted asar archives that keep some members in a separate PATH.unpacked directory.
func (d *Dir) SplitArchives() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.split))
}

// noteUnpacked records for SplitArchives that an asar archive stores a member outside itself, unless that member is excluded.
func (e *expansion) noteUnpacked(archive, member string) {
	if e.skips(archive + ".unpacked/" + member) {
		return
	}
	e.d.mu.Lock()
	defer e.d.mu.Unlock()
	e.d.split[archive] = true
}

// isInstaller inspects the contents of f. It always returns false unless shipped files are being scanned.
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
