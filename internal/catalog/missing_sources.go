package catalog

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
)

// MissingSources records which source files each debug file of a package lacks. With it, retention keeps another package only if that has
// one of them. The empty value means that this is unknown. It is a string so that findings stay comparable.
//
// The format is the unpadded base64 form of a byte 1, followed by one entry for each file that lacks sources: its number and the count of
// its hashes as varints, and the upper 4 bytes of each SourceHash. A count of 0 means that there were too many.
type MissingSources string

// maxMissingSources limits the hashes and the entries of one package.
const maxMissingSources = 1000

// A SourceHash stands for the path of a source file. A collision of the stored part only makes retention keep more.
type SourceHash uint64

// HashSource returns the hash of a File.Source.
func HashSource(path string) SourceHash {
	sum := sha256.Sum256([]byte(path))
	return SourceHash(binary.BigEndian.Uint64(sum[:]))
}

// Short returns the part of the hash that MissingSources stores.
func (h SourceHash) Short() uint32 { return uint32(h >> 32) }

// A MissingSourceSet collects the missing source files by file number, in bounded memory for each file.
type MissingSourceSet map[int]map[uint32]bool

// Add records that a file refers to a source file that its package does not have.
func (s MissingSourceSet) Add(file int, path string) {
	if s[file] == nil {
		s[file] = map[uint32]bool{}
	}
	if len(s[file]) <= maxMissingSources {
		s[file][HashSource(path).Short()] = true
	}
}

// Encode returns the stored form.
func (s MissingSourceSet) Encode() MissingSources {
	if len(s) > maxMissingSources {
		return ""
	}
	b, room := []byte{1}, maxMissingSources
	for _, file := range slices.Sorted(maps.Keys(s)) {
		hashes := slices.Sorted(maps.Keys(s[file]))
		if len(hashes) > room {
			hashes = nil
		}
		room -= len(hashes)
		b = binary.AppendUvarint(b, uint64(file))
		b = binary.AppendUvarint(b, uint64(len(hashes)))
		for _, h := range hashes {
			b = binary.BigEndian.AppendUint32(b, h)
		}
	}
	return MissingSources(base64.RawStdEncoding.EncodeToString(b))
}

// Decode returns the set, in which a file with too many missing sources has an empty entry. It returns nil if they are unknown.
func (m MissingSources) Decode() MissingSourceSet {
	b, err := base64.RawStdEncoding.DecodeString(string(m))
	if err != nil || len(b) == 0 || b[0] != 1 {
		return nil
	}
	set := MissingSourceSet{}
	for b = b[1:]; len(b) > 0; {
		file, n := binary.Uvarint(b)
		if n <= 0 || file >= MaxFiles {
			return nil
		}
		count, k := binary.Uvarint(b[n:])
		if k <= 0 || count > uint64(len(b)-n-k)/4 {
			return nil
		}
		b = b[n+k:]
		hashes := map[uint32]bool{}
		for ; count > 0; count, b = count-1, b[4:] {
			hashes[binary.BigEndian.Uint32(b)] = true
		}
		set[int(file)] = hashes
	}
	return set
}
