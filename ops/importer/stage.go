package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"runtime"
	"syscall"

	"golang.org/x/sync/errgroup"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/container"
	"symkeep/internal/spool"
	"symkeep/internal/symid"
	"symkeep/internal/symstore"
	"symkeep/internal/validate"
)

// locate finds the files of a transaction in the store.
func (im *importer) locate(store *symstore.Store, b *batch) []symstore.Item {
	items, seen := make([]symstore.Item, 0, len(b.entries)), map[string]bool{}
	for _, e := range b.entries {
		item := symstore.Item{Path: path.Join(e.Name, e.ID, e.Name), Keyed: true}
		if folded := symid.Lower(item.Path); seen[folded] { // two source files with one key
			continue
		} else {
			seen[folded] = true
		}
		var err error
		if item.Place, err = store.Find(e.Name, e.ID); err != nil {
			im.leaveOut(b, item.Path, catalog.Text(err))
			continue
		}
		items = append(items, item)
	}
	return items
}

// stage returns the files to push: those of the store, and unpacked ones in dir. If the content of a file does not tell
// the key by which the store has it, a symbol index does. Errors are those of this machine.
func (im *importer) stage(ctx context.Context, dir *spool.Dir, b *batch) ([]agent.GivenFile, error) {
	staged, foreign := make([]*agent.GivenFile, len(b.items)), make([]bool, len(b.items))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(2 * runtime.GOMAXPROCS(0))
	for i, item := range b.items {
		g.Go(func() (err error) {
			staged[i], foreign[i], err = im.prepare(gctx, dir, b, item)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	var files []agent.GivenFile
	var index []indexEntry
	for i, f := range staged {
		if f == nil {
			continue
		}
		files = append(files, *f)
		if foreign[i] {
			im.note(b, f.Path, "the file has another id than this key, or none, but debuggers get it by this key")
			index = append(index, indexEntry{f.Path, f.Path})
		}
	}
	if len(index) == 0 {
		return files, nil
	}
	text, err := json.Marshal(index)
	if err != nil {
		return nil, err
	}
	local, _, err := dir.Keep(bytes.NewReader(text))
	return append(files, agent.GivenFile{Path: "symbol_index.json", Local: local, Explicit: true}), err
}

// An indexEntry gives a key to a file: see internal/symfile/symindex.
type indexEntry struct {
	ClientKey string `json:"clientKey"`
	BlobPath  string `json:"blobPath"`
}

// prepare returns a file to push, and whether its content tells another key than that of the store. It returns nil for a
// file that is left out.
func (im *importer) prepare(ctx context.Context, dir *spool.Dir, b *batch, item symstore.Item) (*agent.GivenFile, bool, error) {
	place := item.Place
	if place.Pointer != "" {
		var err error
		if place, err = place.Follow(im.mounts); err != nil {
			if errors.Is(err, symstore.ErrElsewhere) {
				err = fmt.Errorf("%w: mount that folder, and pass --mount FROM=TO", err)
			}
			im.leaveOut(b, item.Path, catalog.Text(err))
			return nil, false, nil
		}
	}
	f := &agent.GivenFile{Path: item.Path, Local: place.Path, Explicit: item.Keyed}
	if place.Packed {
		var err error
		if f.Local, err = unpack(ctx, dir, place.Path); err != nil {
			if errors.Is(err, syscall.ENOSPC) {
				err = fmt.Errorf("no room to unpack %s: %w: set TMPDIR (TEMP on Windows) to a folder with more", place.Path, err)
				return nil, false, err
			}
			if ctx.Err() != nil {
				return nil, false, context.Cause(ctx)
			}
			im.leaveOut(b, item.Path, catalog.Text(err))
			return nil, false, nil
		}
	}
	return f, item.Keyed && hasOtherKey(f), nil
}

// hasOtherKey reports whether f has an id, or none, by which debuggers do not get it at its path.
func hasOtherKey(f *agent.GivenFile) bool {
	file, err := os.Open(f.Local)
	if err != nil {
		return false // the push tells
	}
	defer file.Close()
	fi, err := file.Stat()
	if err != nil || fi.Size() == 0 {
		return false
	}
	id, err := validate.Identify(file, fi.Size(), path.Base(f.Path))
	if err != nil || id.Class != validate.ClassSymbol {
		return false
	}
	lookup, err := symid.ParseLookup(f.Path)
	if err != nil {
		return false
	}
	for _, asked := range lookup.Keys {
		for _, has := range id.Keys {
			if asked.Index() == has.Key.Index() {
				return false
			}
		}
	}
	return true
}

// unpack returns a file in dir with the content of the only member of an archive. A file that is no archive is
// returned as it is.
func unpack(ctx context.Context, dir *spool.Dir, local string) (string, error) {
	file, err := os.Open(local)
	if err != nil {
		return "", err
	}
	defer file.Close()
	fi, err := file.Stat()
	if err != nil {
		return "", err
	}
	id, err := validate.Identify(file, fi.Size(), fi.Name())
	if err != nil || !container.Opens(id.Format) {
		return local, err
	}
	source := container.Source{ReaderAt: file, Size: fi.Size(), Name: fi.Name()}
	var out string
	members := 0
	err = container.Walk(ctx, source, container.NewBudget(container.DefaultLimits(), fi.Size()), func(m container.Member) (err error) {
		if members++; members > 1 || m.Reader == nil {
			return nil
		}
		out, _, err = dir.Keep(m.Reader)
		return err
	})
	if err == nil && members != 1 {
		err = fmt.Errorf("%s: %d files inside, wanted one: %w", fi.Name(), members, container.ErrDamaged)
	}
	return out, err
}
