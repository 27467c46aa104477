package ingest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
)

// maxKeysOfID limits the keys of one kind that AddStored examines.
const maxKeysOfID = 100

// AddStored implements upload.Draft.
func (d *draft) AddStored(ctx context.Context, product string, id symid.DebugID) (hasLines bool, err error) {
	keys, err := d.g.keysWith(id.GUID)
	if err != nil {
		return false, err
	}
	for _, key := range keys {
		f, err := d.g.bestFile(key, product)
		if err != nil {
			return false, err
		}
		if f.Kind != catalog.KindWasm && !slices.ContainsFunc(f.IDs, func(ids catalog.IDs) bool { return ids.DebugID == id.String() }) {
			continue // the product has no such file, or it has another age
		}
		if err := d.addCopy(ctx, f); err != nil {
			return false, err
		}
		hasLines = hasLines || slices.Contains(f.Quality, catalog.QualityLines)
	}
	return hasLines, nil
}

// keysWith returns the keys of the files whose debug id may have a GUID.
func (g *Ingester) keysWith(guid symid.GUID) (keys []symid.IndexKey, err error) {
	for _, kind := range []symid.Kind{symid.KindPDB, symid.KindBuildID, symid.KindMachO, symid.KindWasm, symid.KindBreakpad} {
		// The GUID of an ELF file is its build id, cut or padded with zeros, in the byte order of the file.
		for _, id := range []symid.GUID{guid, symid.GUIDFromLE(guid[:])} {
			found, err := g.fsm.WithID(kind, strings.TrimRight(string(id[:]), "\x00"), maxKeysOfID)
			if err != nil {
				return nil, err
			}
			keys = append(keys, found...)
		}
	}
	return keys, nil
}

// bestFile returns the best file with a key in the good packages of a product, or the zero value.
func (g *Ingester) bestFile(key symid.IndexKey, product string) (catalog.File, error) {
	candidates, err := g.fsm.Within(catalog.Scope{Products: catalog.Limit{product}}).Lookup(key)
	if len(candidates) == 0 {
		return catalog.File{}, err
	}
	return g.fsm.File(candidates[0].Package, candidates[0].File)
}

// addCopy adds a file of another package, unless the draft has it.
func (d *draft) addCopy(ctx context.Context, f catalog.File) error {
	if d.digests[f.Path] == f.SHA256 {
		return nil
	}
	blob, err := d.g.repl.Open(ctx, f.SHA256)
	if err != nil {
		return fmt.Errorf("stored file %q: %w", f.Path, err)
	}
	defer blob.Close()
	packed, err := cab.Open(blob, blob.Size())
	if err != nil {
		return errmsg.Errorf(catalog.ErrUnavailable, "stored file %q: %v", f.Path, err)
	}
	content := packed.Range(0, f.Size)
	defer content.Close()
	return d.Add(ctx, f.Path, content)
}
