package symbolicate

import (
	"context"
	"errors"
	"io"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
	"symkeep/internal/sys/textfile"
)

// maxSource is the size of the largest source file that Source returns, in bytes.
const maxSource = 16 << 20

// Source returns a source file by the path that Lookup has given. Text in UTF-16 is converted to UTF-8. The error wraps
// catalog.ErrNotFound if the cluster does not have the file or it is too large, and otherwise catalog.ErrUnavailable.
func (m *Module) Source(ctx context.Context, path string) ([]byte, error) {
	var f file
	err := admission.Wait(ctx, func() (err error) {
		f, err = m.findSource(ctx, symid.CleanSource(path))
		return err
	})
	if errors.Is(err, catalog.ErrNotFound) && access.ScopeOf(ctx).NoSources {
		return nil, errmsg.Errorf(catalog.ErrNotFound, "source file %.200q: a token with permission to read source files is required", path)
	}
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, errmsg.New(catalog.ErrNotFound, remedy.Say("push with --sources"), "source file %.200q is not in any package that contains this module", path)
	}
	if err != nil {
		return nil, unavailable(err)
	}
	storage := m.s.storageOf(f.IndexFile)
	blob, err := storage.OpenBlob(ctx, f.Digest)
	if err != nil {
		return nil, unavailable(err)
	}
	defer blob.Close()
	var text []byte
	r, err := cab.Open(blob, blob.Size())
	if err == nil {
		size := r.Info().RawSize
		if size > maxSource {
			return nil, errmsg.Errorf(catalog.ErrNotFound, "source file %.200q is too large: %d bytes, the limit is %d", path, size, maxSource)
		}
		text, err = io.ReadAll(textfile.NewReader(io.NewSectionReader(r, 0, size)))
	}
	if err != nil {
		storage.Suspect(f.Digest, err)
		return nil, unavailable(err)
	}
	return text, nil
}

// findSource finds a source file by a path of symid.CleanSource.
func (m *Module) findSource(ctx context.Context, path string) (file, error) {
	if len(m.parts) == 0 || symid.CheckSource(path) != nil {
		return file{}, catalog.ErrNotFound
	}
	debug := m.parts[0]
	l := symid.Lookup{Source: path, Keys: []symid.Key{symid.SourceKey(symid.BuildID(debug.key.ID), path)}} // a PE image has the id of its PDB
	if debug.Upstream != nil {
		if debug.key.Kind != symid.KindBuildID { // only symkeep has such sources
			return m.s.findAnywhere(ctx, l, ownOnly)
		}
		return m.s.findAnywhere(ctx, l, anyUpstream)
	}
	if m.variant.Package != "" { // the sources of other variants have other lines
		return m.s.sourceOfVariant(ctx, m.variant, path)
	}
	// The file that debuggers get comes first, because the debug file may be a copy from a product that must not add sources to it.
	c, found, err := m.s.cfg.Catalog.FindWithin(access.ScopeOf(ctx), l.Keys)
	if kind := debug.key.Kind; err == nil && !found && kind != symid.KindBuildID && kind != symid.KindMachO {
		c, found, err = m.s.sourceBeside(ctx, debug.key, debug.stored.Package, path) // a PDB may be pushed without its image
	}
	if found || err != nil {
		return file{IndexFile: peerapi.IndexFile{Digest: c.Digest}}, err
	}
	return m.s.findAnywhere(ctx, l, ownOnly)
}

// sourceOfVariant finds a source file in the package of a debug file.
func (s *Service) sourceOfVariant(ctx context.Context, debug catalog.Candidate, path string) (file, error) {
	c, found, err := s.views(ctx).SourceIn(debug.Package, path)
	if err == nil && !found {
		return file{}, catalog.ErrNotFound
	}
	return file{IndexFile: peerapi.IndexFile{Digest: c.Digest}}, err
}

// sourceBeside finds a source file in the packages that have a debug file, and that belong to the product of the package owner.
func (s *Service) sourceBeside(ctx context.Context, debug symid.Key, owner catalog.PackageID, path string) (catalog.Candidate, bool, error) {
	const maxCopies = 32
	fsm := s.views(ctx)
	if c, found, err := fsm.SourceIn(owner, path); found || err != nil {
		return c, found, err
	}
	first, err := fsm.Package(owner)
	if err != nil {
		return catalog.Candidate{}, false, notLocal(err)
	}
	copies, err := fsm.LookupAll(debug.Index(), maxCopies)
	for _, other := range copies {
		if p, err := fsm.Package(other.Package); err != nil || p.Product != first.Product {
			continue
		}
		if c, found, err := fsm.SourceIn(other.Package, path); found || err != nil {
			return c, found, err
		}
	}
	return catalog.Candidate{}, false, err
}
