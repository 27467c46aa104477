package share

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

// errNoRoom says that files of later packages need the space.
var errNoRoom = errors.New("the available space is used by newer packages")

// largeFile is a size below which every file fits into a cabinet. Tests lower it.
var largeFile int64 = 1 << 30

// oldestMost is how many files one look at the tree can remove.
const oldestMost = 4096

// A budget bounds the space of an unpacked tree. The files of the latest packages stay.
type budget struct {
	most  int64     // bytes
	used  int64     // at most; removed files count until the next look at the tree
	floor time.Time // of packages up to that time nothing is written: their files would go first
}

// holdsUnpacked reports whether the file at pl has the bytes of c. The time of a file is that of its package,
// which also tells whether the file is the right one.
func (s *Share) holdsUnpacked(pl place, c catalog.Candidate) bool {
	there, err := s.tree.root.Lstat(pl.file())
	return err == nil && there.Mode().IsRegular() && there.ModTime().Equal(c.Package.Time()) && there.Size() == s.rawSize(c.Digest, there.Size())
}

// putUnpacked writes the bytes of c to pl.
func (s *Share) putUnpacked(ctx context.Context, pl place, c catalog.Candidate) error {
	at := c.Package.Time()
	if !at.After(s.budget.floor) {
		return errNoRoom
	}
	blob, err := s.openBlob(c.Digest)
	if errors.Is(err, fs.ErrNotExist) {
		if err := s.deps.Blobs.Fetch(ctx, c.Digest); err != nil {
			return fmt.Errorf("fetch: %w", err)
		}
		blob, err = s.openBlob(c.Digest)
	}
	if err != nil {
		return err
	}
	defer blob.f.Close()
	size := blob.r.Info().RawSize
	if err := s.makeRoom(size, at); err != nil {
		return err
	}
	if err := s.unpack(ctx, blob.r, pl, at); err != nil {
		return err
	}
	s.budget.used += size
	return nil
}

// rawSize returns the size of a blob, unpacked, or other if this node does not have it.
func (s *Share) rawSize(d catalog.Digest, other int64) int64 {
	b, err := s.openBlob(d)
	if err != nil {
		return other
	}
	defer b.f.Close()
	return b.r.Info().RawSize
}

func (s *Share) unpack(ctx context.Context, r *cab.Reader, pl place, at time.Time) error {
	src := r.Range(0, r.Info().RawSize)
	defer src.Close()
	tmp := tmpPath()
	if err := s.tree.write(ctx, tmp, src); err != nil {
		return err
	}
	if err := s.tree.root.Chtimes(tmp, at, at); err != nil {
		_ = s.tree.root.Remove(tmp)
		return err
	}
	return s.tree.install(tmp, pl)
}

// An oldFile is a file of an unpacked tree.
type oldFile struct {
	place place
	at    time.Time
	size  int64
}

// makeRoom removes the files of the earliest packages until n more bytes fit. Only files from before
// at may go, else the error is errNoRoom.
func (s *Share) makeRoom(n int64, at time.Time) error {
	b := &s.budget
	if s.tree.form == packed { // it evicts nothing, but a large file must not take the space that pushes need
		if n < largeFile {
			return nil
		}
		if excess := s.deps.excess() + n; excess > 0 {
			return fmt.Errorf("not enough disk space for the uncompressed file; free %d MiB", excess>>20+1)
		}
		return nil
	}
	if n > b.most {
		return errNoRoom
	}
	excess := max(b.used+n-b.most, s.deps.excess()+n)
	if excess <= 0 {
		return nil
	}
	used, oldest, err := s.oldest()
	if err != nil {
		return err
	}
	b.used = used
	if excess = max(b.used+n-b.most, s.deps.excess()+n); excess <= 0 {
		return nil
	}
	wanted := excess
	if n > 0 {
		if free := bytesBefore(oldest, at); free < wanted && len(oldest) < oldestMost {
			if free == 0 && wanted <= used { // files of later packages have the space
				b.floor = at
			}
			return errNoRoom // and nothing is removed in vain
		}
		excess += min(b.most, used) / 16 // so that the next files need no look at the tree
	}
	for _, f := range oldest {
		if excess <= 0 || !f.at.Before(at) {
			break
		}
		if err := s.tree.root.Remove(f.place.file()); err != nil {
			return err
		}
		s.tree.prune(f.place)
		b.used, b.floor = b.used-f.size, f.at
		excess, wanted = excess-f.size, wanted-f.size
	}
	if wanted > 0 {
		b.floor = at
		return errNoRoom
	}
	return nil
}

// bytesBefore returns the size of all files of packages before a time.
func bytesBefore(files []oldFile, at time.Time) (sum int64) {
	for _, f := range files {
		if f.at.Before(at) {
			sum += f.size
		}
	}
	return sum
}

// relieve removes files while the disk is too full for them.
func (s *Share) relieve() {
	if s.deps.excess() <= 0 {
		return
	}
	if err := s.makeRoom(0, s.deps.Now()); err != nil && !errors.Is(err, errNoRoom) {
		s.deps.Log.Warn("cannot free space in the uncompressed file share", "err", err)
	}
}

// oldest returns the bytes of all files, and the files of the earliest packages, the first one first.
func (s *Share) oldest() (used int64, files []oldFile, err error) {
	trim := func(most int) {
		slices.SortFunc(files, func(a, b oldFile) int { return a.at.Compare(b.at) })
		files = files[:min(most, len(files))]
	}
	err = s.tree.each(".", func(name fs.DirEntry) error {
		if !name.IsDir() || name.Name() == tmpName {
			return nil
		}
		return s.tree.each(name.Name(), func(id fs.DirEntry) error {
			_, pl, ok := unpacked.keyOf(name.Name(), id.Name())
			if !ok {
				return nil
			}
			st, err := s.tree.root.Lstat(pl.file())
			if err != nil || !st.Mode().IsRegular() {
				return nil
			}
			used += st.Size()
			if files = append(files, oldFile{pl, st.ModTime(), st.Size()}); len(files) == 2*oldestMost {
				trim(oldestMost)
			}
			return nil
		})
	})
	trim(oldestMost)
	return used, files, err
}

// measure begins a full pass over an unpacked tree: a tree that is nearly full takes nothing from
// before its oldest file.
func (s *Share) measure() error {
	used, oldest, err := s.oldest()
	s.budget.used, s.budget.floor = used, time.Time{}
	if len(oldest) > 0 && used > s.budget.most/8*7 {
		s.budget.floor = oldest[0].at.Add(-1)
	}
	return err
}

// write writes a new file and brings it to the disk. After a failure there is none.
func (t *tree) write(ctx context.Context, name string, src io.Reader) error {
	dst, err := t.root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, readerFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		return src.Read(p)
	}))
	if err := errors.Join(err, dst.Sync(), dst.Close()); err != nil {
		_ = t.root.Remove(name)
		return fmt.Errorf("write %s: %w", path.Base(name), err)
	}
	return nil
}
