package debugger

import (
	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
)

// AddToZip writes one file of a package to a zip archive. Like any other download, this counts as a use of the package for
// retention rules. The caller has authorized the request, and must abandon the archive after an error.
func (d *Handler) AddToZip(archive *deliver.ZipWriter, name string, file catalog.Candidate) error {
	if d.cfg.Used != nil {
		d.cfg.Used(file.Package)
	}
	return d.store.AddToZip(archive, name, file.Digest)
}
