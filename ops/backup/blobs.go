package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

const (
	keepAttempts  = 3 // rounds over the servers, for one blob
	keepPause     = time.Second
	keepVain      = 60 * largeSlots // pauses for blobs that running servers do not have, times their slots; then such a blob gets one round
	progressEvery = 10 * time.Second
	slowDiskRate  = 20 << 20 // bytes per second
)

// A small blob costs mostly a round trip, so many are copied at once. Large ones would only compete for the disks and the network.
const (
	keepSlots  = 64        // an api.Client keeps this many connections open
	largeSlots = 16        // the most that one blob occupies
	slotBytes  = 512 << 10 // of a packed blob
)

// A keeper compares the blobs of a backup with a directory. With clients it brings
// what is missing there.
type keeper struct {
	clients []*api.Client // none: only look
	dir     string
	env     ops.Env
	bySize  bool      // a file with the expected size counts as valid, and is not read
	bucket  *fallback // where else a missing blob may be; only without clients, and may be nil

	gave atomic.Int64 // position of the server that gave the last blob
	vain atomic.Int64 // see keepVain

	mu   sync.Mutex
	out  *result
	told time.Time
}

// all looks after every blob that a backup file needs.
func (k *keeper) all(ctx context.Context, file string) error {
	return k.allOf(ctx, func(visit func(backupfile.Blob) error) error {
		_, err := eachBlob(file, visit)
		return err
	})
}

// allOf looks after the blobs that each visits, several at a time.
func (k *keeper) allOf(ctx context.Context, each func(visit func(backupfile.Blob) error) error) error {
	k.told = k.env.Now()
	g, gctx := errgroup.WithContext(ctx)
	free := semaphore.NewWeighted(keepSlots)
	err := each(func(b backupfile.Blob) error {
		if err := free.Acquire(gctx, k.slots(b)); err != nil {
			return err
		}
		g.Go(func() error {
			defer free.Release(k.slots(b))
			return k.one(gctx, b)
		})
		return nil
	})
	if gerr := g.Wait(); gerr != nil {
		return gerr
	}
	return err
}

// slots returns how many of keepSlots a blob occupies.
func (k *keeper) slots(b backupfile.Blob) int64 {
	if len(k.clients) == 0 { // a verification is limited by the disk
		return largeSlots
	}
	return min(1+b.Packed.Size/slotBytes, largeSlots)
}

func (k *keeper) path(d catalog.Digest) string {
	return blobstore.PathIn(k.dir, d)
}

// one counts a blob as there, brought or lost. Any sound packed form of its bytes
// will do: a cluster may have packed it again since.
func (k *keeper) one(ctx context.Context, b backupfile.Blob) error {
	err := k.check(ctx, b)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	found := err
	size := int64(0)
	if err != nil && len(k.clients) > 0 {
		if size, err = k.bring(ctx, b); ctx.Err() != nil {
			return ctx.Err()
		}
		if _, ok := errors.AsType[*fs.PathError](err); ok { // the next ones would not fit either
			return err
		}
	}
	inBucket := errors.Is(found, fs.ErrNotExist) && k.bucket.has(ctx, b)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case found == nil:
		k.out.There++
	case inBucket:
		k.out.InBucket++
	case err == nil:
		k.out.Fetched++
		k.out.FetchedBytes += size
	case errors.Is(err, api.ErrLost):
		k.out.Gone++
	case errors.Is(found, fs.ErrNotExist):
		k.out.Missing++
		k.out.lose(b.Digest)
	default:
		k.out.Damaged++
		k.out.lose(b.Digest)
	}
	if err != nil && len(k.clients) > 0 && !errors.Is(err, api.ErrLost) {
		k.env.PrintError("", fmt.Errorf("blob %s: %w", b.Digest, err))
	}
	if now := k.env.Now(); now.Sub(k.told) >= progressEvery {
		k.told = now
		fmt.Fprintln(k.env.Stderr, k.progress())
	}
	return nil
}

// progress describes the work so far. The caller holds mu.
func (k *keeper) progress() string {
	if len(k.clients) == 0 {
		return fmt.Sprintf("%d of %d blobs verified", k.out.There+k.out.InBucket, k.out.Blobs)
	}
	return fmt.Sprintf("%d of %d blobs saved, %s copied", k.out.There+k.out.Fetched, k.out.Blobs, render.Size(k.out.FetchedBytes))
}

// check returns nil if the directory has a blob. A file gets its name only after it was verified and synced, so a save can rely on
// the size. A file of another size is either cut or in another packed form, and has to be read.
func (k *keeper) check(ctx context.Context, b backupfile.Blob) error {
	path := k.path(b.Digest)
	if st, err := os.Stat(path); err != nil || k.bySize && localpath.IsFile(st) && st.Size() == b.Packed.Size {
		return err
	}
	_, err := blobstore.VerifyPath(ctx, path, b.Digest)
	return err
}

// bring asks one server after the other for a blob, beginning with the one that gave the last.
func (k *keeper) bring(ctx context.Context, b backupfile.Blob) (size int64, err error) {
	if err := os.MkdirAll(filepath.Dir(k.path(b.Digest)), 0o700); err != nil {
		return 0, err
	}
	for round := range keepAttempts {
		if round > 0 && !sleep.For(ctx, keepPause) {
			return 0, ctx.Err()
		}
		worth, answers := false, 0
		first := k.gave.Load()
		for i := range k.clients {
			no := (int(first) + i) % len(k.clients)
			size, err = k.from(ctx, k.clients[no], b)
			if err == nil {
				k.gave.Store(int64(no))
			}
			if err == nil || ctx.Err() != nil || errors.Is(err, api.ErrLost) {
				return size, err
			}
			worth = worth || errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat)
			if errors.As(err, new(*api.Error)) {
				answers++
			}
		}
		if !worth || answers > 0 && k.vain.Add(k.slots(b)) > keepVain {
			break
		}
	}
	return 0, err
}

func (k *keeper) from(ctx context.Context, c *api.Client, b backupfile.Blob) (size int64, err error) {
	d := b.Digest
	ctx, dog := watchdog.Start(ctx, stallTime+time.Duration(b.Packed.Size/slowDiskRate)*time.Second) // the node verifies its copy first
	defer dog.Stop()
	body, size, err := c.Blob(ctx, d)
	if err != nil {
		return 0, stallAsUnavailable(dog.Explain(err))
	}
	defer body.Close()
	return size, writeWhole(k.path(d), func(f *os.File) error {
		if n, err := io.Copy(f, api.Download{Body: dog.Reader(body, stallTime, nil)}); err != nil || n != size {
			return errors.Join(err, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: received only %d of %d bytes", d, n, size))
		}
		_, err := blobstore.VerifyFile(ctx, f, d)
		return err
	})
}
