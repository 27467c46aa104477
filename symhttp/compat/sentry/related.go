package sentry

import (
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"io"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// Version 4 of the client splits a run into lists of 1,000 files, and nothing tells which lists belong together. Each becomes a
// package. A binary, its debug file and its sources may be in different lists, so a package also takes the files that it needs from
// the other lists with the same token, product and version. The client posts all lists before it sends the first chunk.
//
// Any node may get a list, so it is stored like a chunk, under a name that follows from the ID of its package.

const (
	// longList is the length from which a list may be a full part of a run. It is below 1,000, because the client merges files with
	// the same content. Two shorter lists never belong together.
	longList = 250
	// maxRelated is the number of a version's newest packages whose lists are read.
	maxRelated = 200
)

// A relatedList is another list that may be part of the same run.
type relatedList struct {
	id    catalog.PackageID
	open  bool
	files list
}

func listName(id catalog.PackageID, isLong bool) upload.SHA1 {
	return sha1.Sum(fmt.Append(nil, "list ", id, isLong))
}

func (a *assembly) listName() upload.SHA1 { return listName(a.id, len(a.files) >= longList) }

// relatedLists returns the other lists that the nodes still have.
func (h handler) relatedLists(ctx context.Context, a *assembly) ([]relatedList, error) {
	if !a.maySplit {
		return nil, nil
	}
	query := api.PackagesQuery{Product: a.about.Product, Version: a.about.Version, Limit: maxRelated}
	page, err := h.node.ListPackages(ctx, query)
	if err != nil {
		return nil, err
	}
	var names []upload.SHA1
	owners := map[upload.SHA1]catalog.Package{}
	for _, p := range page.Packages {
		if p.ID == a.id || p.Labels[catalog.LabelClient] != a.about.Client {
			continue
		}
		for _, isLong := range []bool{true, false} {
			if isLong || len(a.files) >= longList {
				name := listName(p.ID, isLong)
				names, owners[name] = append(names, name), p
			}
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	stored, err := h.chunks.FindChunks(ctx, a.id, names)
	if err != nil {
		return nil, err
	}
	var related []relatedList
	for _, name := range names {
		if !stored.Has(name) {
			continue
		}
		files, err := readList(ctx, stored, name)
		if err != nil {
			return nil, errmsg.Errorf(catalog.ErrUnavailable, "file list of package %s: %v", owners[name].ID, err)
		}
		related = append(related, relatedList{owners[name].ID, owners[name].State == catalog.StateOpen, files})
	}
	return related, nil
}

func readList(ctx context.Context, stored upload.Chunks, name upload.SHA1) (list, error) {
	r, err := stored.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	body, err := io.ReadAll(io.LimitReader(r, maxList))
	if err != nil {
		return nil, err
	}
	return parseList(body)
}

// storeOnce stores something other than a chunk for as long as the package is open. It reports whether that was necessary.
func (h handler) storeOnce(ctx context.Context, a *assembly, name upload.SHA1, content []byte) (isNew bool, err error) {
	stored, err := h.chunks.FindChunks(ctx, a.id, []upload.SHA1{name})
	if err != nil || stored.Has(name) {
		return false, err
	}
	return true, h.chunks.PutChunk(ctx, name, bytes.NewReader(content))
}

// sharingIDsWith returns the files of l that have a debug ID of the other list, and are not in it.
func (l list) sharingIDsWith(other list) (shared list) {
	ids, sums := map[string]bool{}, map[upload.SHA1]bool{}
	for _, f := range other {
		ids[f.DebugID], sums[f.Sum] = f.DebugID != "", true
	}
	for _, f := range l {
		if ids[f.DebugID] && !sums[f.Sum] {
			shared = append(shared, f)
		}
	}
	return shared
}

// companions returns the files in related lists that belong to the same binaries as this list.
func (a *assembly) companions() (all list) {
	for _, other := range a.related {
		all = append(all, other.files.sharingIDsWith(a.files)...)
	}
	return all
}

// awaitsCompanions reports whether the client should get another round to send missing companions, as after an interrupted run. They may
// also belong to an abandoned run, so the package waits only while their number changes.
func (h handler) awaitsCompanions(ctx context.Context, a *assembly, chunks upload.Chunks) (bool, error) {
	missing := 0
	for _, f := range a.companions() {
		if !f.hasArrived(chunks) {
			missing++
		}
	}
	if missing == 0 || a.id == "" {
		return false, nil
	}
	return h.storeOnce(ctx, a, sha1.Sum(fmt.Append(nil, "waited ", a.id, missing)), []byte{0})
}

// keepForRelated makes the nodes keep what the open related packages need of this one, whose chunks are removed after its commit.
func (h handler) keepForRelated(ctx context.Context, a *assembly) error {
	for _, other := range a.related {
		shared := a.files.sharingIDsWith(other.files)
		if !other.open || len(shared) == 0 {
			continue
		}
		if _, err := h.chunks.FindChunks(ctx, other.id, append(shared.chunks(), a.listName())); err != nil {
			return err
		}
	}
	return nil
}

// withBuildIDs returns the ELF files that have one of some build IDs. A list has only the debug IDs that follow from them.
func (l list) withBuildIDs(ids []symid.BuildID) (found list) {
	wanted := map[symid.DebugID]bool{}
	for _, id := range ids {
		wanted[id.DebugID(binary.LittleEndian)] = true
		wanted[id.DebugID(binary.BigEndian)] = true
	}
	for _, f := range l {
		if id, ok := parseDebugID(f.DebugID); ok && wanted[id] {
			found = append(found, f)
		}
	}
	return found
}

// addDwzFiles adds the dwz files that the draft needs from related lists. If their chunks are gone, an earlier package has them.
func (h handler) addDwzFiles(ctx context.Context, a *assembly, d upload.Draft) error {
	missing := d.MissingDwzFiles()
	var found list
	for _, other := range a.related {
		found = append(found, other.files.withBuildIDs(missing)...)
	}
	if len(found) == 0 {
		return nil
	}
	chunks, err := h.chunks.FindChunks(ctx, a.id, found.chunks())
	if err != nil {
		return err
	}
	for _, f := range found.arrived(chunks) {
		if err := readFile(ctx, f, chunks, func(_ []byte, r io.Reader) error { return d.Add(ctx, f.Name, r) }); err != nil {
			return err
		}
	}
	return nil
}
