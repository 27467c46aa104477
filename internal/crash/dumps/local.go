package dumps

import (
	"crypto/sha256"
	"io"
	"os"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/symid"
)

// ReadToCompare is like Read. If the file is a binary, it also hashes it, so that a node can compare its code with the pushed one.
func ReadToCompare(f *os.File, size int64, path string) (Subject, error) {
	s, err := Read(f, size, path)
	if err != nil || len(s.binaryQueries) == 0 {
		return s, err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, size)); err != nil {
		return Subject{}, err
	}
	code, _ := fingerprint.Read(f, size) // without one, only an identical file matches
	for _, i := range s.binaryQueries {
		s.Queries[i].Local = api.LocalFile{SHA256: catalog.Digest(sum.Sum(nil)), Fingerprint: string(code)}
	}
	return s, nil
}

// isBinaryKey reports whether debuggers request a binary by a key, and not its debug information.
func isBinaryKey(k symid.Key) bool {
	hasArtifacts := k.Kind == symid.KindBuildID || k.Kind == symid.KindMachO
	return k.Kind == symid.KindPE || hasArtifacts && k.Artifact == symid.Executable
}
