package extract

import (
	"context"
	"io"
	"os"

	"symkeep/internal/files/container"
	"symkeep/internal/symid"
)

// NewShipped returns a Dir for the files that a product ships. Its Expand treats installers and images as archives, so it either
// opens them or says why it cannot. A push must not do that, because an installer beside the symbols would fail the package.
func NewShipped() *Dir {
	d := New("", nil)
	d.shipped = true
	return d
}

// IsInstaller reports whether the caller should Expand a file that is no archive. That needs a Dir of NewShipped.
func (d *Dir) IsInstaller(ctx context.Context, r io.ReaderAt, size int64, path string) (bool, error) {
	if d == nil || !d.shipped {
		return false, nil
	}
	return container.IsInstaller(ctx, container.Source{ReaderAt: r, Size: size, Name: symid.BaseName(path)})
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
