package schema

import (
	"cmp"

	"symkeep/raftfsm/internal/filefacts"
)

// These functions return the same bytes for a compact row that the Peek functions find in its JSON form. Retention compares them
// across packages, which may have been pushed at different feature levels.

// peekCompactReport implements PeekReport for a file row in the compact encoding.
func peekCompactReport(v []byte) (kind, debugID, quality []byte) {
	r, err := filefacts.Summary(v[FileHeadLen:])
	panicIfMalformed(err)
	firstID := ""
	for _, ids := range r.IDs {
		firstID = cmp.Or(firstID, ids.DebugID)
	}
	for i, q := range r.Quality {
		if i > 0 {
			quality = append(quality, ',')
		}
		quality = append(quality, '"')
		quality = append(quality, q...)
		quality = append(quality, '"')
	}
	return []byte(r.Kind), []byte(firstID), quality
}

// peekCompactPlatform implements PeekPlatform for a file row in the compact encoding.
func peekCompactPlatform(v []byte) (kind, arch []byte) {
	r, err := filefacts.Summary(v[FileHeadLen:])
	panicIfMalformed(err)
	firstArch := r.Arch
	for _, ids := range r.IDs {
		firstArch = cmp.Or(firstArch, ids.Arch)
	}
	return []byte(r.Kind), []byte(firstArch)
}

// peekCompactSource returns the source path in a compact file row, JSON-escaped but without the quotes.
func peekCompactSource(v []byte) []byte {
	_, source, err := filefacts.Paths(v[FileHeadLen:])
	panicIfMalformed(err)
	quoted := MustJSON(source)
	return quoted[1 : len(quoted)-1]
}
