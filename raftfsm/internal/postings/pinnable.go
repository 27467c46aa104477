package postings

import (
	"bytes"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// Whether a package is pinned depends on the settings and on the other packages of its version. So the index only lists the packages
// that may be: those that a user has pinned, and all packages of a version with a Git tag or a pin. They stay in the list after an unpin.
var pinnableList = []byte{kindPinnable}

// markKey returns the key of the row which says that all packages of a version are in the list.
func markKey(product, versionKey string) []byte {
	return append([]byte{kindPinnableVersion}, versionPrefix(product, versionKey)[1:]...)
}

// hasPinnableVersion reports whether a package that is new to the index belongs in the list because of its version.
func (w *Writer) hasPinnableVersion(p *schema.PackageRow) bool {
	versionKey := catalog.VersionKey(p.Product, p.Version)
	releases := w.r.tx.Bucket(schema.BucketReleases)
	if releases == nil { // it belongs to a higher feature level
		return false
	}
	for _, kind := range []string{schema.ReleasePin, schema.ReleaseTagged} { // Build doesn't visit these rows
		prefix := schema.ReleaseKey(kind, p.Product, versionKey)
		if k, _ := releases.Cursor().Seek(prefix); bytes.HasPrefix(k, prefix) {
			return true
		}
	}
	return w.r.get(markKey(p.Product, versionKey)) != nil
}

// releaseRowWritten lists the packages of a version when it gets its first tag or pin.
func (w *Writer) releaseRowWritten(key []byte) {
	fields := strings.Split(string(key), "\x00")
	if fields[0] != schema.ReleasePin && fields[0] != schema.ReleaseTagged {
		return
	}
	product, versionKey := fields[1], fields[2]
	if w.r.get(markKey(product, versionKey)) != nil {
		return
	}
	var packages []position
	for id := range w.r.PackagesOfVersion(product, versionKey) {
		if at, hasFiles := w.r.findPosition([]byte(id)); hasFiles {
			packages = append(packages, at)
		}
	}
	w.addTo(pinnableList, packages...)
	w.put(markKey(product, versionKey), []byte{1})
}

// unmarkIfEmpty removes the mark of a version that has no packages left.
func (w *Writer) unmarkIfEmpty(product, versionKey string) {
	if mark := markKey(product, versionKey); !w.r.exists(versionPrefix(product, versionKey)) && w.r.get(mark) != nil {
		w.delete(mark)
	}
}

// Pinnable returns the part of a series that may be pinned.
func (s Series) Pinnable() Series {
	var numbers bitset
	for start := s.start - s.start%chunkSize; start < s.end; start += chunkSize {
		numbers.addAll(s.r.chunk(chunkKey(pinnableList, position{s.Product, start})), start)
	}
	s.numbers = s.numbers.and(numbers)
	return s.slice(s.start, s.end)
}
