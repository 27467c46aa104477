//go:build !windows

package localpath

import (
	"os"
	"path/filepath"
)

// Real returns the absolute path of an existing file or directory, with links resolved. Use it instead of filepath.EvalSymlinks, which
// fails on Windows for a path through a junction or a mounted volume.
func Real(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path // filepath.Join would remove "link/.." without resolving the link
	}
	return filepath.EvalSymlinks(path)
}
