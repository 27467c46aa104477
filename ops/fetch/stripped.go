package fetch

import (
	"context"
	"io"
	"net/http"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// replaceStripped downloads a debug file again if the local copy is stripped and the server now has a different one. If the server
// is unreachable, the local copy is kept, so that a repeated fetch works offline.
func (f *fetcher) replaceStripped(ctx context.Context, k symid.Key, checksum string) error {
	at, _ := place(k)
	isDebugFile := k.Kind == symid.KindPDB || k.Artifact == symid.Debuginfo
	if !isDebugFile || !isStripped(f.folder.path(at)) {
		return nil
	}
	var served catalog.Digest
	_ = f.source.ask(ctx, call{method: http.MethodHead, route: route(k), read: func(resp *http.Response, _ io.Reader) error {
		served = catalog.DigestOfETag(resp.Header.Get("ETag"))
		return nil
	}})
	if served.IsZero() || served == f.folder.digest(at) {
		return ctx.Err()
	}
	return f.downloadOnce(ctx, k, checksum)
}

// isStripped reports whether a debug file is a public PDB, or an ELF or Mach-O file without DWARF.
func isStripped(path string) bool {
	f, err := inspect(path)
	switch {
	case err != nil:
		return false
	case f.Kind == catalog.KindELF, f.Kind == catalog.KindMachO:
		return !f.dwarf
	}
	return len(f.Keys) > 0 && validate.IsPublicPDB(f.Keys[0].Key, f.Keys[0].Rank)
}
