//go:build !windows

package localpath

import (
	"os"
	"path/filepath"
)

// Real returns the absolute path of an existing file or folder, without links. Use it in place of filepath.EvalSymlinks, which
// fails on Windows for a path through a junction or a mounted volume.
func Real(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path // filepath.Join would remove a link that ".." follows
	}
	return filepath.EvalSymlinks(path)
}
