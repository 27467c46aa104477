package ingest

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// An unfinished push is a gap in its version only if it promises binaries: see catalog.Package.IsBlank. This file records what that
// needs.

// textExtensions belong to files that no debugger requests. Any other name may be that of a binary.
var textExtensions = []string{".txt", ".md", ".log", ".csv", ".html", ".json", ".xml", ".yaml", ".yml", ".plist", ".pdf", ".png"}

// mayBeBinary reports whether a listed file may be a binary or a debug file. Its content is not known yet.
func mayBeBinary(f raftfsm.FileEntry) bool {
	return f.Source == "" && !slices.Contains(textExtensions, strings.ToLower(path.Ext(f.Path)))
}

// isRefusal reports whether an upload has failed because of its content, and not because it was interrupted.
func isRefusal(err error) bool { return errors.Is(err, catalog.ErrInvalid) }

// markIncoming records that an upload has begun whose files are not listed yet, unless the package is a gap anyway.
func (g *Ingester) markIncoming(ctx context.Context, p catalog.Package) (marked bool, err error) {
	if !p.IsBlank() {
		return false, nil
	}
	_, err = g.cluster.ProposeForAgent(ctx, raftfsm.MarkIncoming{Package: p.ID, Incoming: true})
	return err == nil, err
}

// unmarkIncoming records that an upload has brought no files. It only logs an error, because the client needs to know why.
func (g *Ingester) unmarkIncoming(ctx context.Context, id catalog.PackageID) {
	if _, err := g.cluster.ProposeForAgent(ctx, raftfsm.MarkIncoming{Package: id}); err != nil {
		g.log.Warn("a refused upload still counts as an unfinished push", "package", string(id), "err", err)
	}
}
