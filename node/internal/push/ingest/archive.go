package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/validate"
	"symkeep/node/internal/cluster"
)

const (
	archiveStores = 4                // members of one archive that are packed and replicated at once
	archiveLease  = 5 * time.Minute  // how often the lease of the package is renewed
	archiveWait   = 45 * time.Second // how long a request waits for its turn; proxies drop connections that are silent for a minute
	archiveRounds = 5                // attempts to list the files, if other clients add files at the same time
	maxRefused    = 10               // refused members that an error names
)

// ArchiveState returns an error if AddArchive would refuse the archive now.
func (g *Ingester) ArchiveState(ctx context.Context, a upload.Archive) error {
	if _, err := g.openPackage(ctx, a.Package); err != nil {
		return err
	}
	if err := g.refuses(); err != nil {
		return err
	}
	release, err := g.store.Reserve(a.Size)
	if err != nil {
		return err
	}
	release()
	return nil
}

// AddArchive unpacks an archive into a temporary directory, stores its useful members as blobs, and then adds those to the
// package. An archive that is refused or incomplete adds no file. If adding the files fails half-way, some of them stay in
// the package. The commit compares the number of files, so it fails until the archive is sent again.
func (g *Ingester) AddArchive(ctx context.Context, a upload.Archive, body io.Reader) (api.ArchiveResponse, error) {
	if err := g.ArchiveState(ctx, a); err != nil {
		return api.ArchiveResponse{}, err
	}
	p, err := g.openPackage(ctx, a.Package)
	if err != nil {
		return api.ArchiveResponse{}, err
	}
	marked, err := g.markIncoming(ctx, p)
	if err != nil {
		return api.ArchiveResponse{}, err
	}
	dir := g.newSpool()
	var out api.ArchiveResponse
	err = g.whileRenewing(ctx, a.Package, func(ctx context.Context) (err error) {
		out, err = g.addArchive(ctx, dir, a, body)
		return err
	})
	broughtNothing := isRefusal(err) || err == nil && out.Added == 0
	if marked && broughtNothing {
		g.unmarkIncoming(ctx, a.Package)
	}
	if cerr := dir.Close(); cerr != nil {
		g.log.Error("cannot delete extracted files", "package", string(a.Package), "err", cerr)
	}
	if err == nil {
		g.log.Info("archive accepted", "package", string(a.Package), "archive", a.Name, "files", out.Added, "ignored", out.Ignored, "bytes", a.Size)
	}
	return out, err
}

// awaitTurn returns when this node works on fewer than maxArchives archives and drafts.
func (g *Ingester) awaitTurn(ctx context.Context) (endTurn func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, archiveWait)
	defer cancel()
	select {
	case g.archives <- struct{}{}:
		return func() { <-g.archives }, nil
	case <-ctx.Done():
		return nil, errmsg.New(catalog.ErrUnavailable, remedy.Say("try another node, or try again later"),
			"this node is busy extracting %d other archives", maxArchives)
	}
}

// newSpool returns a directory below tmp, which the blob store empties when the node starts.
func (g *Ingester) newSpool() *extract.Dir {
	dir := extract.New(filepath.Join(g.store.Dir(), "tmp"), g.store.Reserve)
	dir.OmitFindings() // the response only says which members were ignored
	return dir
}

// whileRenewing calls work, and renews the lease of an open package until work returns.
func (g *Ingester) whileRenewing(ctx context.Context, id catalog.PackageID, work func(context.Context) error) error {
	var renewer sync.WaitGroup
	defer renewer.Wait()
	ctx, done := context.WithCancel(ctx)
	defer done()
	renewer.Go(func() {
		for sleep.For(ctx, archiveLease) {
			if err := g.RenewLease(ctx, id); err != nil {
				g.log.Warn("cannot renew upload lease", "package", string(id), "err", err)
			}
		}
	})
	return work(ctx)
}

func (g *Ingester) addArchive(ctx context.Context, dir *extract.Dir, a upload.Archive, body io.Reader) (api.ArchiveResponse, error) {
	path, size, err := dir.Keep(requestBody{body})
	if err != nil {
		return api.ArchiveResponse{}, archiveError(a.Name, diskError(err))
	}
	endTurn, err := g.awaitTurn(ctx) // only now, so that slow clients do not block others
	if err != nil {
		return api.ArchiveResponse{}, archiveError(a.Name, err)
	}
	defer endTurn()
	members, err := expandFile(ctx, dir, a.Name, path, size)
	if err != nil {
		return api.ArchiveResponse{}, err
	}
	held, err := g.storeMembers(ctx, a.Package, members)
	if err != nil {
		return api.ArchiveResponse{}, errmsg.New(nil, remedy.Say("upload it again"), "no files of archive %q were added: %w", a.Name, err)
	}
	total, err := g.addMembers(ctx, a.Package, members)
	switch {
	case errors.Is(err, catalog.ErrInvalid): // the error already says what to do
		return api.ArchiveResponse{}, archiveError(a.Name, err)
	case err != nil:
		return api.ArchiveResponse{}, errmsg.Advise(archiveError(a.Name, err), remedy.Say("upload it again"))
	}
	return archiveResponse(a.Package, total, members, held), nil
}

// expandFile is expand for a file on the disk.
func expandFile(ctx context.Context, dir *extract.Dir, name, path string, size int64) ([]extract.File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return expand(ctx, dir, name, io.NewSectionReader(file, 0, size))
}

// expand returns the files in an archive, and the PDBs that are embedded in them. If the archive is not valid, the error wraps
// catalog.ErrInvalid.
func expand(ctx context.Context, dir *extract.Dir, name string, archive *io.SectionReader) ([]extract.File, error) {
	members, err := dir.Expand(ctx, extract.Input{ReaderAt: archive, Size: archive.Size(), Path: name}, nil)
	if err == nil {
		members, err = dir.AddEmbedded(ctx, members, archive.Size())
	}
	switch {
	case errors.Is(err, validate.ErrNoSymbols):
		return members, nil // an agent ignores such files, too
	case err != nil:
		return nil, archiveError(name, unpackError(err))
	}
	for i, m := range members {
		members[i].Ignored = m.Ignored || validate.EmptyProgram(validate.File{Path: m.Path, Size: m.Size})
	}
	return members, checkMembers(name, members)
}

// unpackError wraps catalog.ErrInvalid if the packed bytes are at fault.
func unpackError(err error) error {
	if container.Faulty(err) {
		return errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	return diskError(err)
}

// emptyError refuses a file without bytes, which no package can contain.
func emptyError(path string) error { return fmt.Errorf("%q is empty (GEN-EMPTY)", path) }

// A requestBody wraps read errors in catalog.ErrUnavailable, so that they differ from errors of the disk. It leaves errors unchanged
// that wrap catalog.ErrInvalid.
type requestBody struct{ io.Reader }

// Read implements io.Reader.
func (b requestBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, catalog.ErrInvalid) { //nolint:errorlint // a wrapped io.EOF means that the connection ended early
		err = errmsg.Errorf(catalog.ErrUnavailable, "the request body is truncated: %v", err)
	}
	return n, err
}

// checkMembers returns an error if a package cannot contain some of the files. Without the error, the package would be
// incomplete, and the client would not notice.
func checkMembers(name string, members []extract.File) error {
	var reasons []string
	for _, m := range members {
		err := m.Archive
		switch {
		case m.Ignored:
			continue
		case err != nil:
			err = fmt.Errorf("%q: %w", m.Path, err)
		case m.Size == 0:
			err = emptyError(m.Path)
		default:
			err = catalog.CheckPath(m.Path)
		}
		if err != nil {
			reasons = append(reasons, errmsg.Line(err))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	text := strings.Join(reasons[:min(len(reasons), maxRefused)], "; ")
	return archiveError(name, errmsg.Errorf(catalog.ErrInvalid, "no files were added, because %d of them cannot be stored in a package: %s", len(reasons), text))
}

// storeMembers stores a blob for every useful file. It returns which of the blobs the cluster already had.
func (g *Ingester) storeMembers(ctx context.Context, id catalog.PackageID, members []extract.File) (held map[catalog.Digest]bool, err error) {
	held = map[catalog.Digest]bool{}
	seen := map[catalog.Digest]bool{}
	group, gctx := errgroup.WithContext(ctx)
	group.SetLimit(archiveStores)
	for _, m := range members {
		if m.Ignored || seen[m.SHA256] {
			continue
		}
		seen[m.SHA256] = true
		if len(cluster.LimitOf(ctx)) > 0 { // this node has computed the digest
			g.proofs.add(id, m.SHA256)
		}
		if _, held[m.SHA256] = g.heldReceipt(m.SHA256); !held[m.SHA256] {
			group.Go(func() error { return g.storeMember(gctx, id, m) })
		}
	}
	return held, group.Wait()
}

// storeMember stores one blob. If an agent is sending the same blob, storeMember continues after the bytes of the agent.
func (g *Ingester) storeMember(ctx context.Context, id catalog.PackageID, m extract.File) error {
	file, err := os.Open(m.Local)
	if err != nil {
		return err
	}
	defer file.Close()
	var offset int64 // another upload has already sent the bytes before this offset
	for {
		u := upload.Blob{Package: id, Digest: m.SHA256, Offset: offset, Size: m.Size - offset, Length: m.Size}
		_, err := g.storeBlob(ctx, u, catalog.File{Path: m.Path, Size: m.Size}, io.NewSectionReader(file, offset, m.Size-offset))
		var moved *upload.OffsetError
		switch {
		case ctx.Err() != nil:
			return err
		case errors.As(err, &moved):
			offset = moved.Acked
		case errors.Is(err, errBusy):
		case errors.Is(err, catalog.ErrInvalid) && offset > 0:
			offset = 0
		default:
			return err
		}
	}
}

// addMembers adds the useful members to the package, unless it has them. It returns how many files the package has.
func (g *Ingester) addMembers(ctx context.Context, id catalog.PackageID, members []extract.File) (int, error) {
	byDigest := map[catalog.Digest]extract.File{}
	for _, m := range members {
		if !m.Ignored {
			byDigest[m.SHA256] = m
		}
	}
	for round := 1; ; round++ {
		first, fresh, err := g.missingMembers(ctx, id, members)
		if err != nil {
			return 0, err
		}
		total := first + len(fresh)
		err = g.addFilesFrom(ctx, id, first, fresh, byDigest)
		if !errors.Is(err, catalog.ErrConflict) || round == archiveRounds {
			return total, err
		}
	}
}

// missingMembers returns the useful files that the package does not have yet, and how many files it has.
func (g *Ingester) missingMembers(ctx context.Context, id catalog.PackageID, members []extract.File) (first int, fresh []api.FileEntry, err error) {
	if err := g.cluster.ConfirmApplied(ctx); err != nil {
		return 0, nil, err
	}
	listed := map[string]catalog.Digest{}
	for after := -1; ; {
		page, err := g.fsm.Files(id, after, filesPerRead)
		if err != nil {
			return 0, nil, err
		}
		if len(page) == 0 {
			break
		}
		for _, f := range page {
			after = f.No
			listed[f.Path] = f.SHA256
			first = f.No + 1
		}
	}
	for _, m := range members {
		if m.Ignored {
			continue
		}
		switch have, ok := listed[m.Path]; {
		case !ok:
			fresh = append(fresh, api.FileEntry{Path: m.Path, Size: m.Size, SHA256: m.SHA256, Source: m.Source})
		case have != m.SHA256:
			return 0, nil, errmsg.New(catalog.ErrInvalid, remedy.Say("upload the archive under another name"),
				"package %s already contains a different file named %q (SHA-256 %s)", id, m.Path, have)
		}
	}
	return first, fresh, nil
}

// addFilesFrom adds files to the package. The first one gets the number first. If a blob was retired after storeMembers,
// addFilesFrom stores it again.
func (g *Ingester) addFilesFrom(ctx context.Context, id catalog.PackageID, first int, fresh []api.FileEntry, byDigest map[catalog.Digest]extract.File) error {
	for len(fresh) > 0 {
		k := min(len(fresh), api.MaxFilesPerRequest)
		r, err := g.AddFiles(ctx, id, api.AddFilesRequest{First: first, Files: fresh[:k]})
		if err != nil {
			return err
		}
		for _, d := range r.Lacking {
			if !g.store.Has(d) {
				if err := g.storeMember(ctx, id, byDigest[d]); err != nil {
					return err
				}
			}
		}
		first, fresh = first+k, fresh[k:]
	}
	return nil
}

func archiveResponse(id catalog.PackageID, total int, members []extract.File, held map[catalog.Digest]bool) api.ArchiveResponse {
	out := api.ArchiveResponse{Package: id, Files: total, Members: []api.ArchiveMember{}}
	for _, m := range members {
		status := api.FileUploaded
		switch {
		case m.Ignored:
			status = api.FileIgnored
			out.Ignored++
		case held[m.SHA256]:
			status = api.FileDeduplicated
		}
		if len(out.Members) < api.MaxArchiveMembers {
			out.Members = append(out.Members, api.ArchiveMember{Path: m.Path, Size: m.Size, SHA256: m.SHA256, Kind: kindOf(m), Status: status})
		}
	}
	out.Added = len(members) - out.Ignored
	return out
}

func kindOf(m extract.File) catalog.FileKind {
	if m.Identity.Kind == "" {
		return catalog.KindUnknown
	}
	return m.Identity.Kind
}

// archiveError keeps the name of an archive apart from the cause, because the Upload page builds archives that its user never sees.
func archiveError(name string, cause error) error {
	return &api.FileError{File: fmt.Sprintf("archive %q", name), Err: cause}
}
