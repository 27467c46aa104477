package extract

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/distro"
)

// This file marks the system files of container images. That happens after the expansion, because the package database may be
// anywhere in an image.

// ReadRPMDatabases lets Expand recognize the system files of images that use rpm. Only clients may call it; see distro.Read.
func (d *Dir) ReadRPMDatabases() { d.readsRPM.Store(true) }

// KeepLayout stores an OCI layout directory as an archive, and returns the path and size of that.
func (d *Dir) KeepLayout(ctx context.Context, dir string) (path string, size int64, err error) {
	r, w := io.Pipe()
	defer r.Close() // ends the writer
	go func() { w.CloseWithError(container.WriteLayout(ctx, w, dir)) }()
	return d.Keep(r)
}

// takeFromImage records that m belongs to a container image, and keeps it if it is part of the package database. It reports whether
// the expansion is done with m. path is as in File.
func (e *expansion) takeFromImage(m container.Member, path string) (done bool, err error) {
	root := strings.TrimSuffix(path, m.InImage)
	if e.images[root] == nil {
		e.images[root] = distro.Database{}
	}
	if m.Reader == nil || !distro.IsDatabase(m.InImage) {
		return distro.IsPackageCache(m.InImage), nil
	}
	e.images[root][m.InImage], _, err = e.d.Keep(m.Reader)
	return true, err
}

// markSystemFiles moves the distribution's files of each image into catalog.SystemDir or catalog.GuessedSystemDir.
func (e *expansion) markSystemFiles() error {
	for _, root := range slices.Sorted(maps.Keys(e.images)) {
		system, err := distro.Read(e.images[root], e.d.readsRPM.Load())
		if err != nil {
			return err
		}
		for i := range e.files {
			f := &e.files[i]
			inImage, found := strings.CutPrefix(f.Path, root)
			if !found || f.Ignored || f.skipped || f.SystemPackage != "" {
				continue
			}
			f.Image = strings.TrimSuffix(root, "/")
			origin, err := originOf(system, inImage, f.Local)
			if err != nil {
				return err
			}
			f.SystemPackage = origin.Package
			switch {
			case f.SystemPackage != "":
				f.Path = root + catalog.SystemDir + "/" + inImage
				f.Ignored = f.Archive != nil // such as a corrupt archive among the tests of Python
			case origin.Guessed:
				f.Path = root + catalog.GuessedSystemDir + "/" + inImage
			}
		}
	}
	return nil
}

func originOf(system *distro.Files, inImage, local string) (distro.Origin, error) {
	file, err := os.Open(local)
	if err != nil {
		return distro.Origin{}, err
	}
	defer file.Close()
	return system.OriginOf(inImage, file)
}
