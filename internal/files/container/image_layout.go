package container

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

// This file turns an OCI layout directory into the archive with the same content, so that both are read by the same code.

// layoutLists are the files of a layout beside its blobs.
var layoutLists = []string{oci.ImageLayoutFile, oci.ImageIndexFile, dockerManifest}

// IsLayout reports whether a directory on this machine is an OCI image layout.
func IsLayout(dir string) bool {
	marker, err := os.Stat(filepath.Join(dir, oci.ImageLayoutFile))
	if err != nil || marker.IsDir() {
		return false
	}
	blobs, err := os.Stat(filepath.Join(dir, oci.ImageBlobsDir))
	return err == nil && blobs.IsDir()
}

// BelongsToLayout reports whether an entry of a layout directory is part of its images.
func BelongsToLayout(name string) bool {
	return name == oci.ImageBlobsDir || slices.Contains(layoutLists, name)
}

// WriteLayout writes a layout directory as an OCI archive. It follows symbolic links, because Bazel links the blobs.
func WriteLayout(ctx context.Context, w io.Writer, dir string) error {
	names, err := LayoutFiles(dir)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	for _, name := range names {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := addLayoutFile(archive, dir, name); err != nil {
			return err
		}
	}
	return archive.Close()
}

// LayoutFiles returns the slash-separated paths of the files that a layout may have.
func LayoutFiles(dir string) ([]string, error) {
	names := slices.Clone(layoutLists)
	for _, algorithm := range []string{"sha256", "sha384", "sha512"} {
		entries, err := os.ReadDir(filepath.Join(dir, oci.ImageBlobsDir, algorithm))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if name := path.Join(oci.ImageBlobsDir, algorithm, e.Name()); imageBlob().MatchString(name) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// addLayoutFile skips a missing file. The reader of the archive knows whether an image needs it.
func addLayoutFile(archive *tar.Writer, dir, name string) error {
	local := filepath.Join(dir, filepath.FromSlash(name))
	info, err := os.Stat(local)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	file, err := os.Open(local)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := archive.WriteHeader(&tar.Header{Name: name, Size: info.Size(), Mode: 0o644}); err != nil {
		return err
	}
	if _, err := io.CopyN(archive, file, info.Size()); err != nil {
		return fmt.Errorf("%s: %w", local, err)
	}
	return nil
}
