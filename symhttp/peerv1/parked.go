package peerv1

import (
	"errors"
	"os"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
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
	open := func(rq *symhttp.Request) (*os.File, int64, error) {
		id, err := catalog.ParsePackageID(rq.Args[0])
		if err != nil {
			return nil, 0, err
		}
		return node.OpenParkedFile(id)
	}
	has := func(rq *symhttp.Request) (peerapi.ParkedResponse, error) {
		file, _, err := open(rq)
		if errors.Is(err, catalog.ErrNotFound) {
			return peerapi.ParkedResponse{}, nil
		} else if err != nil {
			return peerapi.ParkedResponse{}, err
		}
		return peerapi.ParkedResponse{Parked: true}, file.Close()
	}
	send := func(rq *symhttp.Request) error {
		file, size, err := open(rq)
		if err == nil {
			rq.SendPacked(deliver.FileBlob(file, size), deliver.Span{N: size})
		}
		return err
	}
	id := openapi.InPath[catalog.PackageID]("id", "id of an open package")
	return group(
		route("GET", "/peer/v1/parked/*", symhttp.Answer(has, id), "return whether this node has the parked file of a package"),
		route("GET", "/peer/v1/parked/*/file", symhttp.Handler{Handle: send, Call: openapi.Call{Params: []openapi.Param{id}}}, "download the parked file of a package"),
	)
}
