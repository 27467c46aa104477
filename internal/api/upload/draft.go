package upload

import (
	"context"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// A Draft collects the files of one package on the disk of a node. It is for uploaders of other projects, which send neither the
// SHA-256 nor the size of a file first. A Draft is for one goroutine, and is valid until the function that received it returns.
//
// If the input is at fault, the error of a method wraps catalog.ErrInvalid, and the draft can still be used.
type Draft interface {
	// Keep writes r to a temporary file, for a format that needs random access. The file does not become part of the package.
	// Its first read waits for the turn of the draft, because a node opens only a few archives at once.
	Keep(ctx context.Context, r io.Reader) (*io.SectionReader, error)
	// Add adds a file, even if no debugger can use it: the verdict then says so. If the draft has other bytes under the path, the
	// file gets a folder of its own.
	Add(ctx context.Context, path string, r io.Reader) error
	// AddArchive adds the members of an archive that debuggers can use, as NAME/path.
	AddArchive(ctx context.Context, name string, archive *io.SectionReader) error
	// AddSource adds a source file under its path in debug information, unless the draft has a file for this path.
	AddSource(source string, r io.Reader) error
	// AddStored adds the files with a debug id from the good packages of a product. It reports whether one of them has line
	// information. The caller has to check that the token in ctx is valid for the product.
	AddStored(ctx context.Context, product string, id symid.DebugID) (hasLines bool, err error)
	// MissingDwzFiles returns the build IDs of the dwz files that the added files refer to, and that the draft does not have.
	MissingDwzFiles() []symid.BuildID
}

// A Description says what the package of a Draft is.
type Description struct {
	Client  string // name of the uploader, for the label catalog.LabelClient
	Product string
	// Version may be empty. Then the package gets the date in UTC, so that retention counts the uploads of a day as one build.
	Version string
	// Key lets several requests find one package. It may be empty, and has at most 64 bytes. If the package of a key is not
	// committed or good, and cannot be continued, the next upload with the key makes a new package.
	Key string
	// HasBinaries says that the client has announced binaries or debug files, so that its version has a gap until they arrive.
	HasBinaries bool
}

// ErrNoFiles says that a Draft has no file, so that there is no package. It wraps catalog.ErrInvalid.
var ErrNoFiles = errmsg.Errorf(catalog.ErrInvalid, "the upload contains no symbol files or executables")
