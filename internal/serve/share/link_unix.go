//go:build !windows

package share

import (
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// link makes tmp, which is in .tmp, a hard link to the file at the path source.
// The directory is named by its descriptor, so that nothing put in its place can
// redirect the link.
func (t *tree) link(source, tmp string) error {
	if err := unix.Linkat(unix.AT_FDCWD, source, int(t.tmp.Fd()), path.Base(tmp), 0); err != nil {
		return &os.LinkError{Op: "link", Old: source, New: tmp, Err: err}
	}
	return nil
}

const tooManyLinks = unix.EMLINK
