package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/durable"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// maxLost limits the number of missing and damaged blobs that a result lists.
const maxLost = 1000

// blobPage is the number of blobs that a restore holds in memory.
const blobPage = 10_000

// addBlobs adds every blob that it finds in the directories.
func (r *restore) addBlobs(ctx context.Context, fsm *raftfsm.FSM) error {
	for after := (catalog.Digest{}); ; {
		page, err := fsm.Blobs(after, blobPage)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return nil
		}
		if err := r.addPage(ctx, fsm, page); err != nil {
			return err
		}
		after = page[len(page)-1].Digest
	}
}

// checkBlobDirs returns an error if the request names directories, but no blob was found at all. They are probably the wrong ones.
func (r *restore) checkBlobDirs() error {
	if b := r.result.Blobs; len(r.cfg.Blobs) > 0 && b.Wanted > 0 && b.Missing+b.Damaged == b.Wanted {
		return errmsg.New(catalog.ErrNotFound, remedy.Say("restore again with the directory that contains the blobs, or omit the directory to restore only the catalog"),
			"%s: no usable copy of the %d blobs that the catalog needs was found (%d corrupt copies)", strings.Join(r.cfg.Blobs, ", "), b.Wanted, b.Damaged)
	}
	return nil
}

// addPage adds blobs, several at a time, and records the copies in the catalog. Otherwise the blobs would count as lost until the
// node has read all of them again.
func (r *restore) addPage(ctx context.Context, fsm *raftfsm.FSM, page []catalog.Blob) error {
	r.copies = r.copies[:0]
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(max(2, runtime.NumCPU()))
	for _, b := range page {
		if b.Refs > 0 && b.Packed.Size > 0 && gctx.Err() == nil {
			g.Go(func() error { return r.addBlob(gctx, b) })
		}
	}
	if err := cmp.Or(g.Wait(), ctx.Err()); err != nil || len(r.copies) == 0 {
		return err
	}
	return fsm.AssignToFounder(r.copies)
}

// countPackages counts the packages that can be served, and names the others.
func (r *restore) countPackages(ctx context.Context, fsm *raftfsm.FSM) error {
	r.report("checking the files of all packages")
	tx, _, err := fsm.Begin()
	if err != nil {
		return err
	}
	sum, err := fsm.Servable(ctx, func(d catalog.Digest) bool {
		row := schema.BlobByDigest(tx, d)
		return row != nil && (len(row.Holders) > 0 || r.bucket != nil && row.Bucket == fsm.Bucket().Number && !r.unusable[d])
	})
	if err = errors.Join(err, tx.Rollback()); err != nil {
		return err
	}
	r.result.Packages, r.result.Servable, r.result.Lacking = sum.Good, sum.Whole, sum.Lacking
	r.result.Bucket = fsm.Bucket().URL
	for _, id := range sum.Lacking {
		p, err := fsm.Package(id)
		if err != nil {
			return err
		}
		r.result.Incomplete = append(r.result.Incomplete, catalog.PackageName{ID: id, Product: p.Product, Version: p.Version})
	}
	return nil
}

// addBlob finds a valid copy of one blob and adds it to the data directory. It prefers the packed form that the old cluster
// used. Another form works too, because no member of the new cluster has the old form. The error wraps fs.ErrPermission if
// the user may not read the only copy.
func (r *restore) addBlob(ctx context.Context, b catalog.Blob) error {
	target := blobstore.PathIn(filepath.Join(r.cfg.DataDir, "blobs"), b.Digest)
	var other, damaged string
	var otherForm catalog.Packed
	var denied error
	for _, path := range append([]string{target}, r.candidates(b.Digest)...) {
		packed, err := blobstore.VerifyPath(ctx, path, b.Digest)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, fs.ErrPermission):
			denied = err
		case err != nil:
			r.log.Warn("blob is unusable", "blob", b.Digest, "path", path, "err", err)
			damaged = path
		case packed == b.Packed:
			return r.useFile(b, path, target)
		case other == "":
			other, otherForm = path, packed
		}
	}
	inBucket := r.bucket != nil && b.InBucket && !r.unusable[b.Digest]
	if other != "" && !inBucket {
		b.Packed = otherForm
		return r.useFile(b, other, target)
	}
	if denied != nil {
		return errmsg.New(nil, remedy.Say("give this user read access to all files in that directory, then restore again"),
			"blob %s: %w for user %s", b.Digest, denied, userName())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.reportBlobs()
	if inBucket {
		r.result.Blobs.InBucket++
		r.result.Blobs.Bytes += b.Packed.Size
		return removeFile(target)
	}
	if damaged != "" {
		r.corrupt[b.Digest] = true
	}
	r.countLost(b.Digest)
	return removeFile(target)
}

// countLost counts a blob that is missing or damaged.
func (r *restore) countLost(d catalog.Digest) {
	if r.corrupt[d] {
		r.result.Blobs.Damaged++
	} else {
		r.result.Blobs.Missing++
	}
	if len(r.result.Blobs.Lost) < maxLost {
		r.result.Blobs.Lost = append(r.result.Blobs.Lost, d)
	}
}

// hasCopy reports whether addBlob has put a blob into the data directory.
func (r *restore) hasCopy(d catalog.Digest) bool {
	_, err := os.Stat(blobstore.PathIn(filepath.Join(r.cfg.DataDir, "blobs"), d))
	return err == nil
}

// userName returns the name of the user of this process, or the user id if there is no name.
func userName() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return strconv.Itoa(os.Getuid())
}

// candidates returns the paths at which the configured directories may have a blob. Each directory can be a backup, a data
// directory, or the blobs directory in one.
func (r *restore) candidates(d catalog.Digest) (paths []string) {
	if len(r.cfg.Blobs) == 0 && r.result.Object == "" {
		return []string{blobstore.PathIn(api.BlobsNextTo(r.cfg.Source), d)}
	}
	for _, dir := range r.cfg.Blobs {
		paths = append(paths, blobstore.PathIn(dir, d), blobstore.PathIn(filepath.Join(dir, "blobs"), d))
	}
	return paths
}

// useFile copies a verified file to its place in the data directory, unless it is there already, and counts it.
func (r *restore) useFile(b catalog.Blob, from, target string) error {
	count := &r.result.Blobs.There
	if from != target {
		var err error
		if count, err = r.linkOrCopy(from, target); err != nil {
			return fmt.Errorf("blob %s: %w", b.Digest, err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	*count++
	r.result.Blobs.Bytes += b.Packed.Size
	r.copies = append(r.copies, b)
	r.reportBlobs()
	return nil
}

// reportBlobs reports how many blobs are done. The caller holds mu.
func (r *restore) reportBlobs() {
	b := r.result.Blobs
	r.report("restoring blobs: %s of %s, %s of %s", render.Number(b.Linked+b.Copied+b.There+b.InBucket+b.Missing+b.Damaged),
		render.Number(b.Wanted), render.Size(b.Bytes), render.Size(r.info.BlobBytes))
}

// linkOrCopy makes a hard link to the file, which is safe because packed files never change. If that is not possible, it
// copies the file. It returns the counter for what it did.
func (r *restore) linkOrCopy(from, target string) (count *int64, err error) {
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return nil, err
	}
	if err := removeFile(target); err != nil { // damaged, or in another packed form
		return nil, err
	}
	if runtime.GOOS != "windows" && os.Link(from, target) == nil { // on Windows, a link keeps the access rights of the backup
		return &r.result.Blobs.Linked, durable.Sync(target)
	}
	return &r.result.Blobs.Copied, copyFile(from, target)
}

// copyFile copies a file and syncs the copy. buildIndex syncs its directory.
func copyFile(from, to string) (err error) {
	src, err := durable.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	tmp := to + ".tmp"
	dst, err := os.Create(tmp)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	if err = errors.Join(err, dst.Sync(), dst.Close()); err != nil {
		return errors.Join(err, durable.Remove(tmp))
	}
	return durable.Rename(tmp, to)
}

func removeFile(path string) error {
	if err := durable.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// buildIndex syncs the directories of the blobs, and has the blob store build its index.
func (r *restore) buildIndex() error {
	r.report("indexing the blobs")
	blobs := filepath.Join(r.cfg.DataDir, "blobs")
	err := filepath.WalkDir(blobs, func(path string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && path == blobs:
			return nil
		case err != nil:
			return err
		case e.IsDir():
			return durable.Sync(path)
		case strings.HasSuffix(path, ".tmp"): // from an interrupted restore
			return durable.Remove(path)
		}
		return nil
	})
	if err != nil {
		return err
	}
	s, err := blobstore.Open(blobstore.Config{Dir: r.cfg.DataDir, Logger: r.log})
	if err != nil {
		return err
	}
	return s.Close()
}
