package importer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/symstore"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
)

// A file is one file of the store, or a member of an archive there.
type file struct {
	path  string // in its package
	keyed bool   // path is name/id/name
	local string // on this machine
	err   error  // why the store has no bytes for it

	fromRoot string // the slash-separated path of the file in the imported directory, as a flat package has it
	spare    string // see symstore.Place

	source string // as in catalog.File; only exported packages have source files

	packed  bool // local is an archive with the file in it
	size    int64
	changed time.Time      // of the archive, for a member
	digest  catalog.Digest // zero until it is needed

	superseded bool // a later transaction lists the same key, and may have replaced the content
	foreign    bool // the content has another key than path, or none
	lacksID    bool // it is a member of an archive, and has no key
	unreadable bool // the importer could not open or unpack it
}

// inspect finds the bytes of an item, and does not open them. err is the error of the search for the item.
func (im *importer) inspect(item symstore.Item, err error) *file {
	place := item.Place
	if err == nil && place.Pointer != "" {
		place, err = place.Follow(im.mounts)
	}
	var fi os.FileInfo
	if err == nil {
		fi, err = os.Stat(place.Path)
	}
	f := &file{path: item.Path, keyed: item.Keyed, local: place.Path, packed: place.Packed, spare: place.Spare, err: err}
	if fromRoot, err := filepath.Rel(im.root, place.Path); err == nil {
		f.fromRoot = container.UTF8Name(filepath.ToSlash(fromRoot))
	}
	switch {
	case errors.Is(err, symstore.ErrElsewhere):
		f.err = errmsg.New(nil, remedy.Say("mount that directory and pass --mount FROM=TO"), "%w", err)
	case errors.Is(err, symstore.ErrRelative):
		f.err = errmsg.New(nil, remedy.Say("pass --mount .=DIR, where DIR is the directory in which symstore.exe ran"), "%w", err)
	case err != nil:
	case !localpath.IsFile(fi):
		f.err = fmt.Errorf("%s: not a regular file", place.Path)
	default:
		f.size, f.changed = fi.Size(), fi.ModTime()
	}
	return f
}

// stamp returns a hash that changes if somebody changes, moves or repairs the file.
func (f *file) stamp(series string) uint64 {
	return hash(fmt.Sprintln(series, f.path, f.local, f.spare, f.size, f.changed.UnixNano(), f.err))
}

// hasID matches paths that have the id of a build in them.
var hasID = regexp.MustCompile(`[0-9a-fA-F]{9}`)

// unchangedSince reports, without reading the file, that it still is what a package got at a time. Only a path with an id
// allows that, because a copy of another build may have the same size and an old date.
func (f *file) unchangedSince(imported time.Time, size int64) bool {
	return f.changed.Before(imported) && (f.packed || f.size == size) && hasID.MatchString(f.path)
}

// existedAt reports whether the store probably had the file at a time. A copy keeps the date of a file, but the folder of
// its key is new.
func (f *file) existedAt(t time.Time) bool {
	if f.keyed {
		if fi, err := os.Stat(filepath.Dir(f.local)); err == nil && fi.ModTime().After(t) {
			return false
		}
	}
	return !f.changed.After(t)
}

// sha256 returns the digest of the content. It is zero if the file is still packed or cannot be read.
func (f *file) sha256() catalog.Digest {
	if !f.digest.IsZero() || f.packed {
		return f.digest
	}
	in, err := os.Open(f.local)
	if err != nil {
		return f.digest
	}
	defer in.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, in); err == nil {
		f.digest = catalog.Digest(sum.Sum(nil))
	}
	return f.digest
}

var seed = maphash.MakeSeed()

// hash is short, because there are millions of paths.
func hash(text string) uint64 { return maphash.String(seed, text) }

// hashPath returns the same hash for all letter cases of a path, with or without a tier.
func hashPath(file string) uint64 { return hash(symstore.Canonical(file)) }
