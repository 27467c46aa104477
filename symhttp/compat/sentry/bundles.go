package sentry

import (
	"context"
	"fmt"
	"io"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/sourcebundle"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// bundles are the source bundles of one upload. All are counted before the first is unpacked, so that a refusal is quick.
type bundles struct {
	draft upload.Draft
	all   []bundle
	paths map[string]bool // of their source files
	bytes int64           // of these files
}

type bundle struct {
	container.Source
	debugID string
}

// receive stores and counts a bundle. It reports false if debuggers can request none of its files, as in a bundle of Java sources.
func (bs *bundles) receive(ctx context.Context, f file, r io.Reader) (useful bool, err error) {
	kept, err := bs.draft.Keep(ctx, r)
	if err != nil {
		return false, bundleError(f.Name, err)
	}
	b := bundle{container.Source{ReaderAt: kept, Size: kept.Size(), Name: f.Name}, f.DebugID}
	err = sourcebundle.List(ctx, b.Source, func(source string, size int64) error {
		useful = true
		return bs.count(source, size)
	})
	if useful {
		bs.all = append(bs.all, b)
	}
	return useful, bundleError(f.Name, err)
}

func (bs *bundles) count(source string, size int64) error {
	if !bs.paths[source] {
		bs.paths[source] = true
		bs.bytes += size
	}
	if len(bs.paths) > catalog.MaxSourceFiles || bs.bytes > catalog.MaxSourceBytes {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("upload fewer files at once"),
			"the upload contains at least %d source files (%d bytes), but a package is limited to %d (%d bytes)", len(bs.paths), bs.bytes, catalog.MaxSourceFiles, int64(catalog.MaxSourceBytes))
	}
	return nil
}

// addDebugFiles adds the debug files of the bundles from earlier packages, because nodes serve a source file only from a package
// with its debug file. added has the debug ids that the draft has. If only some bundles lack a debug file, the verdict warns.
func (bs *bundles) addDebugFiles(ctx context.Context, product string, added map[string]bool) error {
	for _, b := range bs.all {
		id, ok := parseDebugID(b.debugID)
		if !ok || added[b.debugID] {
			continue
		}
		found, err := bs.draft.AddStored(ctx, product, id)
		if err != nil {
			return bundleError(b.Name, err)
		}
		if found {
			added[b.debugID] = true
		}
	}
	if len(added) > 0 || len(bs.all) == 0 {
		return nil
	}
	return bundleError(bs.all[0].Name, errmsg.New(catalog.ErrInvalid, remedy.Say("upload the debug file too (MSBuild: SentryUploadSymbols=true)"),
		"product %q has no debug file with ID %.50q, so debuggers could not find these sources", product, bs.all[0].debugID))
}

// parseDebugID parses a GUID with hyphens. A hyphen and the age follow, unless the age is 0.
func parseDebugID(text string) (id symid.DebugID, ok bool) {
	digits := strings.ReplaceAll(text, "-", "")
	if len(digits) == 2*len(id.GUID) {
		digits += "0"
	}
	id, err := symid.ParseDebugID(digits)
	return id, err == nil && !id.GUID.IsZero()
}

// addSources unpacks the bundles into the draft.
func (bs *bundles) addSources(ctx context.Context) error {
	for _, b := range bs.all {
		err := sourcebundle.Walk(ctx, b.Source, func(source string, text io.Reader) error { return bs.draft.AddSource(source, bundleReader{text}) })
		if err != nil {
			return bundleError(b.Name, err)
		}
	}
	return nil
}

// bundleError names the bundle in an error, which may be nil.
func bundleError(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("source bundle for %q: %w", name, blameBundle(err))
}

// blameBundle wraps catalog.ErrInvalid if a bundle is damaged.
func blameBundle(err error) error {
	if container.Faulty(err) {
		return errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	return err
}

// A bundleReader applies blameBundle to read errors. Otherwise a draft would take them for a broken connection.
type bundleReader struct{ io.Reader }

// Read implements io.Reader.
func (r bundleReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	return n, blameBundle(err)
}
