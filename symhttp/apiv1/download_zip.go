package apiv1

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/exported"
	"symkeep/internal/render/remedy"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/conns"
	"symkeep/symhttp/openapi"
)

// A zip archive ends with a list of all its entries, so a download needs memory in proportion to its number of files.
const (
	zipFileBudget = 2 * api.MaxZipFiles // files in all running downloads together
	minZipCost    = zipFileBudget / 32  // limits the number of small downloads, which also need buffers
)

// zipPace allows long pauses, but not as long as for single files, because a stalled download keeps its share of zipFileBudget.
var zipPace = deliver.Pace{Stall: 15 * time.Minute, MinRate: 1 << 10}

// A zipEntryWriter copies stored files into an archive. *debugger.Handler implements it.
type zipEntryWriter interface {
	AddToZip(archive *deliver.ZipWriter, name string, file catalog.Candidate) error
	SourceFinder
}

// ZipDownloads returns the route that downloads a whole package. The archive has the same layout as a package that
// `symkeep fetch` has downloaded, so its paths are valid on every system and `symkeep import` can read it once extracted.
func ZipDownloads(node PackageTable, entries zipEntryWriter) symhttp.Group {
	h := zipDownloads{node: node, entries: entries, budget: semaphore.NewWeighted(zipFileBudget)}
	sources := openapi.InQuery[bool]("sources", "set to false to leave out files that may contain source code")
	handler := download(h.send, packageParam, sources)
	return group(symhttp.Get("/api/v1/packages/*/zip", reader, handler, "download a good package as a zip archive").Filtered())
}

type zipDownloads struct {
	node    PackageTable
	entries zipEntryWriter
	budget  *semaphore.Weighted
}

// send streams the requested good package as a zip file. It rejects the request if the package contains too many files or the node is
// busy with other zip downloads.
func (h zipDownloads) send(rq *symhttp.Request) error {
	id, err := catalog.ParsePackageID(rq.Args[0])
	if err != nil {
		return err
	}
	withSources, err := strconv.ParseBool(cmp.Or(rq.Query("sources"), "true"))
	if err != nil {
		return symhttp.Refuse(http.StatusBadRequest, "sources %q: expected true or false", symhttp.Clip(rq.Query("sources")))
	}
	ctx, cancel := rq.Call()
	defer cancel()
	p, err := goodPackage(ctx, h.node, id)
	if err != nil {
		return err
	}
	if p.Files > api.MaxZipFiles {
		return symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("use `symkeep fetch --product` instead"),
			"package %s contains %d files, but zip downloads are limited to %d", id, p.Files, api.MaxZipFiles)
	}
	cost := int64(max(p.Files, minZipCost))
	if !h.budget.TryAcquire(cost) {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("try another node, or try again later"), "this node is busy with other zip downloads")
	}
	release := sync.OnceFunc(func() { h.budget.Release(cost) })
	files, err := h.selectFiles(ctx, p, withSources)
	if err != nil {
		release()
		return err
	}
	name := zipName(p)
	if len(files) < p.Files {
		name += "-without-sources"
	}
	rq.Server.Stamp(rq.RequestCtx)
	rq.SetContentType("application/octet-stream")
	rq.Response.Header.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name + ".zip"}))
	rq.Response.Header.Set("Cache-Control", "no-store")

	streamCtx := rq.Context() // without the deadline of ctx
	contents := exported.New(p, files)
	conn := rq.Conn()
	write := func(w io.Writer) error { return h.writeArchive(streamCtx, w, conn, contents) }
	rq.SetBodyStream(&zipBody{write: write, release: release, id: id, server: rq.Server, conn: conn}, -1)
	conns.BeginDownload(rq.RequestCtx, conns.EndWithReset)
	return nil
}

// selectFiles lists the files for the archive. It only leaves out source files on request, so that a token without source access
// never receives a partial archive unexpectedly.
func (h zipDownloads) selectFiles(ctx context.Context, p catalog.Package, withSources bool) ([]catalog.File, error) {
	var files []catalog.File
	for listed := 0; listed < p.Files; {
		page, err := h.node.ListFiles(ctx, p.ID, listed-1, api.MaxFilesPerRequest)
		if err != nil {
			return nil, err
		}
		if len(page.Files) == 0 {
			return nil, errmsg.Errorf(catalog.ErrConflict, "package %s was deleted while its files were being listed", p.ID)
		}
		listed += len(page.Files)
		for _, f := range page.Files {
			withheld, err := isWithheld(ctx, h.entries, p, f)
			if err != nil {
				return nil, err
			}
			if (withheld || mayBeSource(f)) && !withSources {
				continue
			}
			if withheld {
				return nil, errmsg.New(api.ErrRefused, remedy.Say("use a token with source access, or add ?sources=false"),
					"package %s may contain source code", p.ID)
			}
			files = append(files, catalog.File{Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256}) // drops keys and findings to save memory
		}
	}
	return files, nil
}

// zipName returns a file name such as "shop-2.3-N5RAYE7B". The end of the ID distinguishes the packages of one version.
func zipName(p catalog.Package) string {
	safe := func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(".+-", r) {
			return r
		}
		return '_'
	}
	return strings.Map(safe, fmt.Sprintf("%.32s-%.32s-%s", p.Product, p.Version, p.ID[len(p.ID)-8:]))
}

// writeArchive writes the list of contents, followed by the files. After an error it deliberately omits the central directory,
// so that zip tools reject the partial archive.
func (h zipDownloads) writeArchive(ctx context.Context, w io.Writer, conn net.Conn, contents exported.Contents) error {
	list, err := json.MarshalIndent(contents, "", "  ")
	if err != nil {
		return err
	}
	archive := deliver.NewZipWriter(w, contents.Built)
	archive.Conn = conn
	if err := archive.Add(exported.ContentsName, list); err != nil {
		return err
	}
	for _, f := range contents.Files {
		if _, err := goodPackage(ctx, h.node, contents.Package); err != nil { // it may be deleted or purged during the download
			if errors.Is(err, catalog.ErrConflict) || errors.Is(err, catalog.ErrNotFound) {
				return fmt.Errorf("%w: %w", deliver.ErrPurged, err)
			}
			return err
		}
		if f.Size == 0 { // an empty file has no blob
			err = archive.Add(f.Local, nil)
		} else {
			err = h.entries.AddToZip(archive, f.Local, catalog.Candidate{Package: contents.Package, Digest: f.SHA256})
		}
		if err != nil {
			return fmt.Errorf("file %q: %w", f.Path, err)
		}
	}
	return archive.Finish()
}

// A zipBody is a response body that is generated while it is sent. Fasthttp calls WriteTo and Close, but never Read.
type zipBody struct {
	write   func(io.Writer) error
	release func()
	id      catalog.PackageID
	server  *symhttp.Server
	conn    net.Conn
}

// SupportsBodyWriteTo tells fasthttp to call WriteTo instead of Read.
func (*zipBody) SupportsBodyWriteTo() bool { return true }

// Read always fails. It exists only because fasthttp requires an io.Reader.
func (*zipBody) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// WriteTo resets the connection after an error, because some clients and proxies treat a normal close as a complete response.
func (b *zipBody) WriteTo(w io.Writer) (int64, error) {
	err := b.write(zipPace.Writer(w, b.conn))
	if err == nil {
		return 0, nil
	}
	b.server.Log().Warn("zip download aborted", "package", string(b.id), "err", err)
	deliver.BreakOff(b.conn, err)
	return 0, err
}

// Close returns the download's share of the node's budget for concurrent zip downloads.
func (b *zipBody) Close() error {
	b.release()
	return nil
}
