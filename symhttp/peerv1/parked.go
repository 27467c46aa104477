package peerv1

import (
	"errors"
	"os"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// ParkedFiles are the files that this node has received for open packages, and that have no name yet.
type ParkedFiles interface {
	// OpenParkedFile opens the file of a package, or returns a catalog.ErrNotFound.
	OpenParkedFile(id catalog.PackageID) (file *os.File, size int64, err error)
}

// Parked returns the routes with which a member finds and downloads a parked file.
func Parked(node ParkedFiles) symhttp.Group {
	has := func(rq *symhttp.Request) (peerapi.ParkedResponse, error) {
		id, err := packageOf(rq)
		if err != nil {
			return peerapi.ParkedResponse{}, err
		}
		file, _, err := node.OpenParkedFile(id)
		if errors.Is(err, catalog.ErrNotFound) {
			return peerapi.ParkedResponse{}, nil
		} else if err != nil {
			return peerapi.ParkedResponse{}, err
		}
		return peerapi.ParkedResponse{Parked: true}, file.Close()
	}
	id := openapi.InPath[catalog.PackageID]("id", "ID of an open package")
	return group(
		route("GET", "/peer/v1/parked/*", symhttp.Answer(has, id), "check whether this node has the pending upload for a package"),
		route("GET", "/peer/v1/parked/*/file", download(packageOf, asBlob(node.OpenParkedFile), id), "download the pending upload for a package"),
	)
}
