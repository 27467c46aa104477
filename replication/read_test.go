package replication_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/replication"
)

// gives opens a blob at a node and compares its raw bytes.
func (n *testNode) gives(d catalog.Digest, want []byte) error {
	b, err := n.r.Open(bg, d)
	if err != nil {
		return err
	}
	defer b.Close()
	return rawOf(b, want)
}

// rawOf decodes a packed blob and compares.
func rawOf(b replication.Blob, want []byte) error {
	r, err := cab.Open(b, b.Size())
	if err != nil {
		return err
	}
	got := make([]byte, r.Info().RawSize)
	if _, err := r.ReadAt(got, 0); err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("raw bytes differ")
	}
	return nil
}

// without returns the node that lacks a blob, and those that hold it.
func without(ns []*testNode, d catalog.Digest) (reader *testNode, holders []*testNode) {
	for _, n := range ns {
		if n.store.Has(d) {
			holders = append(holders, n)
		} else {
			reader = n
		}
	}
	return reader, holders
}

func TestOpenLocalAndRemote(t *testing.T) {
	t.Parallel()
	c, ns := idle(t)
	want := raw(1, 4<<20) // packs to about 3 MiB: several blocks
	e := ns[0].push("a", want)
	var remote *testNode
	for _, n := range ns {
		b, err := n.r.Open(bg, e.Digest)
		if err != nil {
			t.Fatal(err)
		}
		if (b.File() == nil) == n.store.Has(e.Digest) {
			t.Errorf("node %s: local file %v, has the blob: %v", n.id, b.File() != nil, n.store.Has(e.Digest))
		}
		if b.File() == nil {
			remote = n
		}
		if err := rawOf(b, want); err != nil {
			t.Errorf("node %s: %v", n.id, err)
		}
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	}
	if remote == nil {
		t.Fatal("every node had a copy: nothing was read from a peer")
	}
	b, err := remote.r.Open(bg, e.Digest)
	if err != nil {
		t.Fatal(err)
	}
	packed, err := os.ReadFile(ns[0].store.Path(e.Digest))
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for i := range 8 {
		rnd := rand.New(rand.NewPCG(uint64(i), 1))
		wg.Go(func() {
			for range 50 {
				off := rnd.Int64N(b.Size() + 10)
				p := make([]byte, rnd.IntN(200_000))
				n, err := b.ReadAt(p, off)
				end := min(off+int64(len(p)), b.Size())
				if n != int(max(0, end-off)) || !bytes.Equal(p[:n], packed[min(off, b.Size()):max(end, min(off, b.Size()))]) {
					t.Errorf("ReadAt(%d bytes, %d) = %d, %v", len(p), off, n, err)
				}
				if (err == io.EOF) != (n < len(p)) {
					t.Errorf("ReadAt(%d bytes, %d) of %d: error = %v", len(p), off, b.Size(), err)
				}
			}
		})
	}
	wg.Wait()
	if _, err := b.ReadAt(make([]byte, 1), -1); err == nil {
		t.Error("ReadAt before the start succeeded")
	}
	b.Close()
	if _, err := b.ReadAt(make([]byte, 1<<20), 1<<20); err == nil {
		// Blocks that are here may still be given; a new one may not.
		t.Log("read of a kept block after Close")
	}
	_ = c
}

func TestOpenFailsOver(t *testing.T) {
	t.Parallel()
	c, ns := idle(t)
	want := raw(1, 4<<20)
	e := ns[0].push("a", want)
	reader, holders := without(ns, e.Digest)
	b, err := reader.r.Open(bg, e.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	holders[0].off.Store(true) // dies while the blob is read
	if err := rawOf(b, want); err != nil {
		t.Errorf("one holder left: %v", err)
	}
	holders[0].off.Store(false)
	holders[0].dieAt.Store(1) // gossip still has it alive
	if err := reader.gives(e.Digest, want); err != nil {
		t.Fatalf("one holder broken: %v", err)
	}
	holders[1].off.Store(true)
	if _, err := reader.r.Open(bg, e.Digest); !errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Open with no holder = %v, want ErrUnavailable", err)
	}
	if _, err := reader.r.Open(bg, catalog.Digest{1}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Open of an unknown blob = %v, want ErrNotFound", err)
	}
	ctx, cancel := context.WithCancel(bg)
	cancel()
	if _, err := reader.r.Open(ctx, e.Digest); err == nil {
		t.Error("Open with an ended context succeeded")
	}
	c.honest(e.Digest)
}

// TestOpenLost: a blob whose holders were removed is lost, and no retry helps. A copy that is not recorded is
// found.
func TestOpenLost(t *testing.T) {
	c, ns := idle(t)
	want := raw(1, 100_000)
	e := ns[0].push("a", want)
	reader, holders := without(ns, e.Digest)
	c.change(func() {
		row := c.rows[e.Digest]
		row.Holders = nil
		c.rows[e.Digest] = row
	})
	if err := reader.gives(e.Digest, want); err != nil {
		t.Errorf("a copy that is not recorded: %v", err)
	}
	reader.r.Suspect(e.Digest, errors.New("forget it"))
	for _, n := range holders {
		n.store.Remove(e.Digest)
	}
	if _, err := reader.r.Open(bg, e.Digest); !errors.Is(err, api.ErrLost) || errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Open of a lost blob = %v, want ErrLost", err)
	}
}

// TestOpenBehind: a node whose catalog does not have a blob yet, of which it was told, gives it.
func TestOpenBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	ns := []*testNode{c.add(0, options{}), c.add(1, options{}), c.add(2, options{})}
	want := raw(1, 100_000)
	for _, n := range ns {
		n.lag()
	}
	e := ns[0].push("a", want)
	for _, n := range ns {
		if err := n.gives(e.Digest, want); err != nil {
			t.Errorf("a node that is behind: %v", err)
		}
	}
}

// TestOpenRefusesAnotherForm: a local copy or a peer's with other packed bytes
// would contradict the entity tag.
func TestOpenRefusesAnotherForm(t *testing.T) {
	t.Parallel()
	_, ns := idle(t)
	b := raw(1, 2<<20) // too large to be remembered
	e := ns[0].push("a", b)
	for _, n := range ns[1:] {
		n.store.Remove(e.Digest)
		n.stage("b", b) // same size
	}
	blob, err := ns[2].r.Open(bg, e.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer blob.Close()
	r, err := cab.Open(blob, blob.Size())
	if err != nil || catalog.Digest(r.Info().PackedSHA256) != e.Packed.SHA256 {
		t.Errorf("Open gave %+v, %v, want the established form", r.Info(), err)
	}
	ns[0].off.Store(true)
	if _, err := ns[2].r.Open(bg, e.Digest); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Open with only other forms = %v, want ErrUnavailable", err)
	}
}

func TestMaterialize(t *testing.T) {
	t.Parallel()
	c, ns := idle(t)
	want := raw(1, 100_000)
	e := ns[0].push("a", want)
	for _, n := range ns {
		path, release, err := n.r.Materialize(bg, e.Digest)
		if err != nil {
			t.Fatal(err)
		}
		had := n.store.Has(e.Digest)
		if had {
			if err := n.store.Remove(e.Digest); err != nil { // the file must stay
				t.Fatal(err)
			}
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		info, err := cab.VerifyRaw(bg, f, e.Packed.Size)
		f.Close()
		if err != nil || info.RawSHA256 != e.Digest {
			t.Errorf("materialized %+v, %v", info, err)
		}
		if had {
			n.stage("a", want)
		}
		release()
		if len(n.tmp()) > 0 {
			t.Errorf("tmp holds %q after the release", n.tmp())
		}
		if !n.store.Has(e.Digest) {
			t.Error("an owner has not kept the blob, so repair downloads it again")
		}
	}
	c.honest(e.Digest)
	c.change(func() { c.set.Replicas = 2 })
	other := ns[0].push("b", raw(2, 1000))
	n, _ := without(ns, other.Digest)
	if _, release, err := n.r.Materialize(bg, other.Digest); err != nil || n.store.Has(other.Digest) {
		t.Errorf("Materialize of a blob with enough copies = %v, want no new copy", err)
	} else {
		release()
	}
	if _, _, err := ns[0].r.Materialize(bg, catalog.Digest{9}); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Materialize of an unknown blob = %v, want ErrNotFound", err)
	}
}

// TestMaterializeTrustsNoOldCopy: a verdict may rest on what is remembered of a file, so its
// copy has to be verified lately.
func TestMaterializeTrustsNoOldCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	var ahead atomic.Int64
	n := c.add(0, options{cfg: func(r *replication.Config) {
		r.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}})
	e := n.push("a", raw(1, 100_000))
	n.damage(e.Digest)
	_, release, err := n.r.Materialize(bg, e.Digest)
	if err != nil {
		t.Fatalf("Materialize of a copy that was just verified: %v", err)
	}
	release()
	ahead.Store(int64(25 * time.Hour))
	if _, _, err := n.r.Materialize(bg, e.Digest); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Materialize of a copy that was damaged since = %v, want ErrUnavailable", err)
	}
	if n.store.Has(e.Digest) {
		t.Error("the damaged copy is still in use")
	}
}

// TestDamagedRemote: after a copy of another member that did not decode, the others are asked
// first, however many readers say so; a small copy is checked before anybody gets it.
func TestDamagedRemote(t *testing.T) {
	t.Parallel()
	_, ns := idle(t)
	failed := 0
	for i := range 2 { // one of both holders is asked first
		for _, size := range []int{4 << 20, 100_000} {
			want := raw(i, size)
			e := ns[0].push("a", want)
			reader, holders := without(ns, e.Digest)
			holders[i].damage(e.Digest)
			var blobs []replication.Blob
			for range 4 {
				b, err := reader.r.Open(bg, e.Digest)
				if err != nil {
					t.Fatal(err)
				}
				defer b.Close()
				blobs = append(blobs, b)
			}
			for _, b := range blobs {
				if err := rawOf(b, want); err != nil {
					failed++
					reader.r.Suspect(e.Digest, err)
					b.(interface{ Distrust() }).Distrust()
				}
				if err := reader.gives(e.Digest, want); err != nil {
					t.Errorf("%d bytes, after doubts about the copy of one member: %v", size, err)
				}
			}
		}
	}
	if failed != 4 {
		t.Errorf("%d readers met the damaged copy, want those of one large blob, 4", failed)
	}
}

// TestSmallBlobsAreRemembered: a small blob that a member gave is asked for once, and
// is forgotten once there is doubt about it.
func TestSmallBlobsAreRemembered(t *testing.T) {
	t.Parallel()
	_, ns := idle(t)
	want := raw(1, 100_000)
	e := ns[0].push("a", want)
	reader, _ := without(ns, e.Digest)
	silence := func(off bool) {
		for _, n := range ns {
			n.off.Store(off && n != reader)
		}
	}
	silence(true)
	if err := reader.gives(e.Digest, want); !errors.Is(err, catalog.ErrUnavailable) {
		t.Fatalf("Open with no holder = %v, want ErrUnavailable", err)
	}
	silence(false)
	if err := reader.gives(e.Digest, want); err != nil {
		t.Fatal(err)
	}
	silence(true)
	for range 3 {
		if err := reader.gives(e.Digest, want); err != nil {
			t.Errorf("the second time: %v", err)
		}
	}
	reader.r.Suspect(e.Digest, errors.New("did not decode"))
	if err := reader.gives(e.Digest, want); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Open after a doubt = %v, want ErrUnavailable", err)
	}
	silence(false)
	if err := reader.gives(e.Digest, want); err != nil {
		t.Error(err)
	}
}
