package replication

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// MaxHave bounds one Have.
const MaxHave = 4096

// askFor is the patience with a peer's short answer.
const askFor = 5 * time.Second

// stragglerWait is how long a survey waits for the remaining members once enough replicas are confirmed.
const stragglerWait = 250 * time.Millisecond

// maxSpread bounds the blobs that one Confirm has copies made of at the same time.
const maxSpread = 16

// Have returns what this node holds, in the order of the digests; nil where it
// has no copy. A file that has vanished does not count, and is looked after.
func (r *Replicator) Have(digests []catalog.Digest) ([]*catalog.Packed, error) {
	if len(digests) > MaxHave {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the request lists %d digests, but the limit is %d", len(digests), MaxHave)
	}
	out := make([]*catalog.Packed, len(digests))
	for i, d := range digests {
		had := r.store.Has(d)
		if e, ok := r.local(d); ok {
			out[i] = &e.Packed
		} else if had {
			r.Notify(d)
		}
	}
	return out, nil
}

// Confirm finds out which members hold the blobs now, all in one packed form, and
// has copies made until as many hold each as a commit asks for. There is one
// receipt per blob that succeeded, in the order of the digests. The error joins
// those of the others: catalog.ErrNotFound if every member answered and none has
// the blob, catalog.ErrUnavailable otherwise.
func (r *Replicator) Confirm(ctx context.Context, digests []catalog.Digest) ([]catalog.Receipt, error) {
	// Rows of packages that were opened through other nodes must be here.
	if err := r.cfg.ConfirmApplied(ctx); err != nil {
		return nil, fmt.Errorf("confirm: %w", err)
	}
	var receipts []catalog.Receipt
	var errs []error
	for part := range slices.Chunk(digests, MaxHave) {
		rs, err := r.confirmPart(ctx, part)
		receipts = append(receipts, rs...)
		if err != nil {
			errs = append(errs, err)
		}
	}
	return receipts, errors.Join(errs...)
}

// holdings is what members said of some digests.
type holdings struct {
	mu     sync.Mutex
	copies []map[catalog.Packed][]catalog.NodeID // by position of the digest
	silent []error                               // of members that did not answer
}

func (r *Replicator) confirmPart(ctx context.Context, digests []catalog.Digest) ([]catalog.Receipt, error) {
	want := r.quorum()
	h := r.surveyUntil(ctx, digests, want)
	receipts := make([]*catalog.Receipt, len(digests))
	failed := make([]error, len(digests))
	var g errgroup.Group
	g.SetLimit(maxSpread)
	for i, d := range digests {
		rc, err := r.choose(d, h.copies[i], h.silent, want)
		if err != nil {
			failed[i] = err
			continue
		}
		if len(rc.Holders) >= want {
			receipts[i] = &rc
			continue
		}
		g.Go(func() error {
			rc, err := r.spread(ctx, rc, want)
			if errors.Is(err, catalog.ErrConflict) { // nodes are still agreeing on a form
				err = errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
			}
			if err != nil {
				failed[i] = err
			} else {
				receipts[i] = &rc
			}
			return nil
		})
	}
	g.Wait()
	var out []catalog.Receipt
	for _, rc := range receipts {
		if rc != nil {
			out = append(out, *rc)
		}
	}
	return out, joinSome(failed)
}

// joinSome joins the first ten errors and counts the others. Those that wrap
// catalog.ErrUnavailable come first: callers ask for it.
func joinSome(errs []error) error {
	var some, others []error
	for _, e := range errs {
		if errors.Is(e, catalog.ErrUnavailable) {
			some = append(some, e)
		} else if e != nil {
			others = append(others, e)
		}
	}
	if some = append(some, others...); len(some) > 10 {
		some = append(some[:10:10], fmt.Errorf("and %d more blobs", len(some)-10))
	}
	return errors.Join(some...)
}

// quorum is how many members have to hold a blob.
func (r *Replicator) quorum() int {
	return catalog.WriteQuorum(r.cfg.Catalog.Settings().Replicas, len(r.members()))
}

// survey asks every member at the same time.
func (r *Replicator) survey(ctx context.Context, digests []catalog.Digest) *holdings {
	return r.surveyUntil(ctx, digests, math.MaxInt)
}

// surveyUntil is survey, but once want members hold each blob, it gives up on the others after stragglerWait. So a hung member
// doesn't delay a push that doesn't need it. Members that don't work are only awaited for a blob that no other member has.
func (r *Replicator) surveyUntil(ctx context.Context, digests []catalog.Digest, want int) *holdings {
	h := &holdings{copies: make([]map[catalog.Packed][]catalog.NodeID, len(digests))}
	for i := range h.copies {
		h.copies[i] = make(map[catalog.Packed][]catalog.NodeID)
	}
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	established := r.establishedForms(digests)
	working, others := r.splitWorking(r.members())
	var giveUp *time.Timer  // guarded by h.mu
	awaited := len(working) // guarded by h.mu
	var g errgroup.Group
	g.SetLimit(16)
	for _, m := range slices.Concat(working, others) {
		g.Go(func() error {
			have, err := r.have(ctx, m, digests)
			h.mu.Lock()
			defer h.mu.Unlock()
			h.add(m, have, err)
			if slices.Contains(working, m) {
				awaited--
			}
			if awaited == 0 && h.suffice(established, 1) {
				cancel()
			}
			if giveUp == nil && h.suffice(established, want) {
				giveUp = time.AfterFunc(stragglerWait, cancel)
			}
			return nil
		})
	}
	g.Wait()
	if giveUp != nil {
		giveUp.Stop()
	}
	return h
}

// add records the response of a member. The caller holds h.mu.
func (h *holdings) add(member catalog.NodeID, have []*catalog.Packed, err error) {
	if err != nil {
		h.silent = append(h.silent, fmt.Errorf("member %s: %w", member, err))
		return
	}
	for i, p := range have {
		if p != nil {
			h.copies[i][*p] = append(h.copies[i][*p], member)
		}
	}
}

// establishedForms returns the packed form that the catalog requires for each blob, or the zero value if any form will do.
func (r *Replicator) establishedForms(digests []catalog.Digest) []catalog.Packed {
	forms := make([]catalog.Packed, len(digests))
	for i, d := range digests {
		if row, err := r.cfg.Catalog.Blob(d); err == nil && settled(row) {
			forms[i] = row.Packed
		}
	}
	return forms
}

// suffice reports whether want members hold each blob in a form that choose would accept. The caller holds h.mu.
func (h *holdings) suffice(established []catalog.Packed, want int) bool {
	for i, copies := range h.copies {
		form := established[i]
		if form == (catalog.Packed{}) && len(copies) > 0 {
			form = preferred(copies, want)
		}
		if len(copies[form]) < want {
			return false
		}
	}
	return true
}

func (r *Replicator) have(ctx context.Context, node catalog.NodeID, digests []catalog.Digest) ([]*catalog.Packed, error) {
	if node == r.cfg.Self {
		return r.Have(digests)
	}
	if !r.cfg.Alive(node) {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "gossip reports it as unreachable")
	}
	have, err := r.cfg.Peers.Have(ctx, r.cfg.PeerAddr(node), digests)
	if err == nil && len(have) != len(digests) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "got %d results for %d digests", len(have), len(digests))
	}
	return have, err
}

// preferred picks one of the packed forms that members hold: of those that enough of them do,
// or of all if there is none, the one with the smallest digest. Every node picks alike.
func preferred(copies map[catalog.Packed][]catalog.NodeID, want int) catalog.Packed {
	enough := func(p catalog.Packed) int { return min(len(copies[p]), want) / want }
	return slices.MinFunc(slices.Collect(maps.Keys(copies)), func(a, b catalog.Packed) int {
		return cmp.Or(cmp.Compare(enough(b), enough(a)), bytes.Compare(a.SHA256[:], b.SHA256[:]))
	})
}

// choose picks the packed form a receipt is made for: the one of the row, else the preferred.
func (r *Replicator) choose(d catalog.Digest, copies map[catalog.Packed][]catalog.NodeID, silent []error, want int) (catalog.Receipt, error) {
	row, err := r.cfg.Catalog.Blob(d)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return catalog.Receipt{}, err
	}
	rc := catalog.Receipt{Digest: d, RawSize: row.RawSize}
	if e, serr := r.store.Stat(d); serr == nil {
		rc.RawSize = e.RawSize
	}
	if len(copies) == 0 {
		return rc, noCopy(d, silent)
	}
	rc.Packed = preferred(copies, want)
	if err == nil && settled(row) {
		if len(copies[row.Packed]) == 0 {
			return rc, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: no reachable member has a replica with the expected compressed hash %s: %v",
				d, row.Packed.SHA256, errors.Join(silent...))
		}
		rc.Packed = row.Packed
	}
	if rc.RawSize <= 0 {
		return rc, errmsg.Errorf(catalog.ErrNotFound, "blob %s: neither the catalog nor this node knows its size", d)
	}
	rc.Holders = slices.Sorted(slices.Values(copies[rc.Packed]))
	return rc, nil
}

func noCopy(d catalog.Digest, silent []error) error {
	if len(silent) > 0 {
		return errmsg.Errorf(catalog.ErrUnavailable, "blob %s: no reachable member holds a copy: %v", d, errors.Join(silent...))
	}
	return errmsg.New(catalog.ErrNotFound, remedy.Say("upload it again"), "no member holds a copy of blob %s", d)
}
