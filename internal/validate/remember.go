package validate

import (
	"context"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"symkeep/internal/catalog"
)

// A Memory keeps what the checks of single files came to, so that content which is
// known under its path need not be read again: only the checks across the package
// are. What comes back must be what was kept, or nothing; entries of another build
// are passed over. It is called from several goroutines.
type Memory interface {
	Recall(f File) []byte
	Keep(f File, entry []byte)
}

// Bounds of what is remembered: reading less than MinRemembered again is cheaper, and
// entries over MaxRemembered are those of files with hundreds of keys.
const (
	MinRemembered = 4 << 10  // bytes of content
	MaxRemembered = 64 << 10 // bytes of an entry
)

// entryForm is MessagePack without names of fields, since there are many small entries.
var entryForm = &codec.MsgpackHandle{BasicHandle: codec.BasicHandle{EncodeOptions: codec.EncodeOptions{StructToArray: true}}}

// remembered is the form of an entry: strings inside are raw bytes of files.
type remembered struct {
	Version  string // of the checks, see checksVersion
	SHA256   catalog.Digest
	Path     string // some checks judge it
	Identity Identity
	Quality  []catalog.Quality
	Found    []rememberedFinding
	Facts    rememberedFacts
	Programs []program
	Coverage catalog.Coverage
}

type rememberedFinding struct {
	Finding catalog.Finding
	Off     int64
}

// check is checkFile, or what m remembers of it.
func check(ctx context.Context, f File, m Memory) (*subject, error) {
	if f.Source != "" {
		return sourceSubject(ctx, f)
	}
	if m == nil || !f.Explicit || f.Archive != nil || f.SHA256.IsZero() || f.Size < MinRemembered {
		return checkFile(ctx, f)
	}
	if s := thaw(f, m.Recall(f)); s != nil {
		return s, nil
	}
	s, err := checkFile(ctx, f)
	if err != nil {
		return nil, err
	}
	if entry, ok := s.freeze(); ok && len(entry) <= MaxRemembered {
		m.Keep(f, entry)
	}
	return s, nil
}

// freeze encodes a subject as its check left it. It reports false where that cannot
// be told in full, and for more findings than are listed.
func (s *subject) freeze() ([]byte, bool) {
	version, err := checksVersion()
	facts, ok := freezeFacts(s.facts)
	if err != nil || !ok || len(s.found) > MaxFindings {
		return nil, false
	}
	r := remembered{Version: version, SHA256: s.SHA256, Path: s.Path, Identity: s.Identity, Quality: s.qualities(), Facts: facts, Programs: s.programs, Coverage: s.coverage}
	for _, l := range s.found {
		r.Found = append(r.Found, rememberedFinding{l.Finding, l.off})
	}
	var entry []byte
	err = codec.NewEncoderBytes(&entry, entryForm).Encode(r)
	return entry, err == nil
}

// thaw returns the subject of an entry of f, nil if it is none of this build.
func thaw(f File, entry []byte) *subject {
	var r remembered
	version, err := checksVersion()
	if len(entry) == 0 || err != nil || codec.NewDecoderBytes(entry, entryForm).Decode(&r) != nil {
		return nil
	}
	if r.Version != version || r.SHA256 != f.SHA256 || r.Path != f.Path {
		return nil
	}
	s := newSubject(f)
	s.Identity = r.Identity
	s.ignored = Ignored(f, s.Identity)
	for _, q := range r.Quality {
		s.gives(q)
	}
	for _, l := range r.Found {
		s.found = append(s.found, located{l.Finding, l.Off})
	}
	s.facts, s.programs, s.coverage = r.Facts.thaw(), r.Programs, r.Coverage
	return s
}
