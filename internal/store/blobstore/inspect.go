package blobstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/lockfile"
)

// Inspect calls each for every entry in the index of a directory that no store has
// open, and changes nothing. It also checks all other pages of the file. The error is fs.ErrNotExist without an index.
// needsReconcile reports that the index may lack files, which the next Reconcile adopts.
func Inspect(dir string, each func(Entry) error) (needsReconcile bool, err error) {
	path := filepath.Join(dir, "local.db")
	if _, err := os.Stat(path); err != nil {
		return false, err
	}
	var lock lockfile.Holder
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			_ = lockfile.Close(lock.File) // it is still open if bolt.Open has panicked
			err = fmt.Errorf("local index %s: a page cannot be read: %v", path, r)
		}
	}()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, PreLoadFreelist: true, Timeout: time.Second, OpenFile: lock.OpenFile})
	if err != nil {
		return false, fmt.Errorf("local index %s: %w", path, err)
	}
	defer func() {
		lock.Release()
		err = errors.Join(err, db.Close())
	}()
	err = db.View(func(tx *bolt.Tx) error {
		if err := checkPages(tx); err != nil {
			return fmt.Errorf("local index %s: %w", path, err)
		}
		if state := tx.Bucket(storeBucket); state != nil {
			needsReconcile = string(state.Get(cleanKey)) != "1"
		}
		blobs := tx.Bucket(blobsBucket)
		if blobs == nil {
			return fmt.Errorf("local index %s: the entry table is missing: %w", path, fs.ErrInvalid)
		}
		return blobs.ForEach(func(k, v []byte) error {
			if len(k) != len(catalog.Digest{}) {
				return fmt.Errorf("local index %s: invalid key length of %d bytes: %w", path, len(k), fs.ErrInvalid)
			}
			e, err := decodeEntry(catalog.Digest(k), v)
			if err != nil {
				return err
			}
			return each(e)
		})
	})
	return needsReconcile, err
}

// checkPages returns the first fault in the structure of the file. It reads all rows first, because bbolt's own check runs in another
// goroutine, where a memory fault would end the process.
func checkPages(tx *bolt.Tx) (fault error) {
	err := tx.ForEach(func(_ []byte, b *bolt.Bucket) error {
		return b.ForEach(func(k, v []byte) error {
			crc32.Update(crc32.ChecksumIEEE(k), crc32.IEEETable, v) // only to read the bytes
			return nil
		})
	})
	if err != nil {
		return err
	}
	for err := range tx.Check() {
		fault = cmp.Or(fault, err)
	}
	return fault
}

// ForgetIndex makes the next Open read every blob file anew. What others keep in
// local.db stays.
func ForgetIndex(dir string) error {
	if err := os.Remove(filepath.Join(dir, "blobs", "epoch")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Walk calls each with the path and the digest of every file below the blobs of a
// directory that is named like one, in the order of digests. Files that are named
// otherwise go to odd.
func Walk(dir string, each func(d catalog.Digest, path string) error, odd func(path string) error) error {
	root := filepath.Join(dir, "blobs")
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() || path == filepath.Join(root, "epoch"):
			return nil
		}
		d, err := catalog.ParseDigest(e.Name())
		if err != nil || path != PathIn(root, d) {
			return odd(path)
		}
		return each(d, path)
	})
}

// VerifyFile compares every byte of a packed file with its hashes and with the digest
// it should have. The error is cab.ErrCorrupt or cab.ErrFormat where it differs.
func VerifyFile(ctx context.Context, f *os.File, d catalog.Digest) (catalog.Packed, error) {
	st, err := f.Stat()
	if err != nil {
		return catalog.Packed{}, err
	}
	info, err := cab.Verify(ctx, f, st.Size())
	if err != nil {
		return catalog.Packed{}, err
	}
	if info.RawSHA256 != d {
		return catalog.Packed{}, fmt.Errorf("%s: contains blob %x, expected %s: %w", f.Name(), info.RawSHA256, d, cab.ErrCorrupt)
	}
	return entryOf(info).Packed, nil
}

// VerifyPath is VerifyFile of the file there.
func VerifyPath(ctx context.Context, path string, d catalog.Digest) (catalog.Packed, error) {
	f, err := os.Open(path)
	if err != nil {
		return catalog.Packed{}, err
	}
	defer f.Close()
	return VerifyFile(ctx, f, d)
}
