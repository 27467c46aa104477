package validation

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
	"symkeep/node/internal/cluster/livepeers"
	"symkeep/node/internal/cluster/members"
)

const (
	// knownBytes limits the disk space for stored results. It is enough for 65,536 files, because most entries need one block.
	knownBytes = 256 << 20
	// maxKnown limits the bytes of results that one package loads into memory. Its other files are checked again.
	maxKnown = 64 << 20
	// resultsWait is how long a verdict waits for the results of a member that does not answer.
	resultsWait = 2 * time.Second
)

func checkedFile(f child.File) peerapi.CheckedFile {
	variant := validate.Variant(validate.File{Path: f.Path, Source: f.Source, Size: f.Size, SHA256: f.SHA256, Explicit: true})
	return peerapi.CheckedFile{SHA256: f.SHA256, Variant: variant}
}

// addStoredResults adds the results that this node or another member has stored for the files.
func (v *Validator) addStoredResults(ctx context.Context, files []child.File) {
	room := maxKnown
	add := func(f *child.File, entry []byte) {
		if f.Known == nil && len(entry) > 0 && len(entry) <= room {
			f.Known, room = entry, room-len(entry)
		}
	}
	var unknown []*child.File
	for i := range files {
		if c := checkedFile(files[i]); c.Variant != "" {
			if add(&files[i], v.known.Get(c.SHA256, c.Variant)); files[i].Known == nil {
				unknown = append(unknown, &files[i])
			}
		}
	}
	if v.cfg.Peers == nil {
		return
	}
	peers := livepeers.Of(v.cfg.Self, v.fsm.Members(), v.cluster.Alive)
	for part := range slices.Chunk(unknown, peerapi.MaxResults) {
		peers = v.askResults(ctx, peers, part, add)
	}
}

// askResults calls add with the entries that peers have for the files, and returns the peers that have answered.
func (v *Validator) askResults(ctx context.Context, peers []catalog.Member, files []*child.File, add func(*child.File, []byte)) (answered []catalog.Member) {
	ctx, cancel := context.WithTimeout(ctx, resultsWait)
	defer cancel()
	wanted := make([]peerapi.CheckedFile, len(files))
	for i, f := range files {
		wanted[i] = checkedFile(*f)
	}
	for a := range members.Ask(ctx, peers, func(ctx context.Context, m catalog.Member) ([][]byte, error) {
		return v.cfg.Peers.Results(ctx, v.cluster.PeerAddr(m.ID), wanted)
	}) {
		if a.Err != nil {
			v.log.Debug("cannot get cached validation results from peer", "peer", a.Member.Name, "err", a.Err)
			continue
		}
		answered = append(answered, a.Member)
		for i, entry := range a.Value {
			add(files[i], entry)
		}
	}
	return answered
}

// Results returns the results that this node has stored, for another member.
func (v *Validator) Results(_ context.Context, r peerapi.ResultsRequest) (out peerapi.ResultsResponse, err error) {
	if len(r.Files) > peerapi.MaxResults {
		return out, errmsg.Errorf(catalog.ErrInvalid, "validation results were requested for %d files, but the limit is %d", len(r.Files), peerapi.MaxResults)
	}
	for _, f := range r.Files {
		out.Entries = append(out.Entries, v.known.Get(f.SHA256, f.Variant))
	}
	return out, nil
}

// storeResults returns a function that stores the result of a child for one of the files.
func (v *Validator) storeResults(files []child.File) func(child.Result) {
	return func(l child.Result) {
		if l.No < 0 || l.No >= len(files) || len(l.Entry) > validate.MaxRemembered {
			return
		}
		f := checkedFile(files[l.No])
		if err := v.known.Put(f.SHA256, f.Variant, l.Entry); err != nil {
			v.log.Debug("cannot cache validation result", "err", err)
		}
	}
}

// Erase removes the stored results for the blobs that retired selects. Results contain names and other texts from the files.
func (v *Validator) Erase(retired func(catalog.Digest) bool) { v.known.Erase(retired) }

// Cache returns the stored results. The store shares the disk with them, and later searches for source code add theirs.
func (v *Validator) Cache() *VerdictCache { return v.known }
