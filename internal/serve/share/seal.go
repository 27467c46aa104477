package share

import (
	"crypto/sha256"
	"encoding/binary"
	"io/fs"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// SymStore's formats have no room for an author. So the share marks refs.ptr and the records of transactions with a seal: a modification
// time that is derived from the cluster ID and the path. FORMAT.md has the formula.

// firstSeal is the earliest seal. The latest one is in 1999, so files that are written today never look sealed.
var firstSeal = time.Date(1982, 1, 1, 0, 0, 0, 0, time.UTC)

// seal returns the seal of a path. It is an even second, which archives and coarse file systems preserve.
func (t *tree) seal(name string) time.Time {
	sum := sha256.Sum256([]byte(string(t.cluster) + "\x00" + symid.Lower(name)))
	steps := binary.BigEndian.Uint32(sum[:]) >> 4
	return firstSeal.Add(2 * time.Duration(steps) * time.Second)
}

// sealFor returns the seal of a folder's refs.ptr. Its fraction identifies the file that the share has put there, in the steps of NTFS.
func (t *tree) sealFor(r request, d catalog.Digest) time.Time {
	const step = 100 * time.Nanosecond
	steps := binary.BigEndian.Uint32(d[:]) % uint32(time.Second/step)
	return t.seal(r.refs()).Add(time.Duration(steps) * step)
}

func (t *tree) isSealed(name string, st fs.FileInfo) bool {
	return st.ModTime().Unix() == t.seal(name).Unix()
}

// sealNewFolder creates an empty refs.ptr for a file that is about to arrive, unless the folder has one. Otherwise nothing would prove who
// wrote the file if the node is killed before it has written refs.ptr, and the package is then purged.
func (t *tree) sealNewFolder(r request, d catalog.Digest) error {
	if t.exists(r.refs()) {
		return nil
	}
	if err := t.root.WriteFile(r.refs(), nil, 0o644); err != nil {
		return err
	}
	return t.setTime(r.refs(), t.sealFor(r, d))
}
