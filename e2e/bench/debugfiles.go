//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/validate"
)

// flatDebugFiles returns the files in a directory of scripts/debugfiles.sh.
func flatDebugFiles(dir string) ([]*file, error) {
	return findDebugFiles(filepath.Join(dir, "*.debug"), filepath.Base)
}

// installedDebugFiles returns the debug files below the root of an extracted package.
func installedDebugFiles(root string) ([]*file, error) {
	return findDebugFiles(filepath.Join(root, "usr/lib/debug/.build-id/*/*.debug"), func(path string) string {
		return filepath.Base(filepath.Dir(path)) + filepath.Base(path)
	})
}

// findDebugFiles returns the files with DWARF that match a pattern. fullName turns a path into BUILD_ID.debug.
func findDebugFiles(pattern string, fullName func(path string) string) ([]*file, error) {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	var files []*file
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if bytes.Contains(content, []byte(".debug_info\x00")) {
			files = append(files, &file{path: path, buildID: strings.TrimSuffix(fullName(path), ".debug"), size: int64(len(content))})
		}
	}
	return files, nil
}

// downloadOf returns the download of the files by their build IDs.
func downloadOf(files []*file) (download, error) {
	d := download{paths: debuginfoPaths(files...)}
	sum := sha256.New()
	for _, f := range files {
		content, err := os.ReadFile(f.path)
		if err != nil {
			return d, err
		}
		sum.Write(content)
		d.size += len(content)
	}
	d.sum = sum.Sum(nil)
	return d, nil
}

// identifiedFile reads the build ID and the size of an ELF file.
func identifiedFile(path string) (*file, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	id, err := validate.Identify(bytes.NewReader(content), int64(len(content)), filepath.Base(path))
	if err != nil {
		return nil, err
	}
	if len(id.IDs) == 0 {
		return nil, fmt.Errorf("%s has no build ID", path)
	}
	return &file{path: path, buildID: id.IDs[0].BuildID, size: int64(len(content))}, nil
}
