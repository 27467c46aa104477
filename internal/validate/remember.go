package validate

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A Memory stores the results of the checks of single files, so that known content is not read again. Recall returns the
// latest entry that Keep got for a file with the same SHA256 and Variant, or nil. Other entries are ignored. A Memory is called
// from several goroutines.
type Memory interface {
	Recall(f File) []byte
	Keep(f File, entry []byte)
}

// Bounds of what is remembered: reading less than MinRemembered again is cheaper, and
// entries over MaxRemembered are those of files with hundreds of keys, or many thousands of source files.
const (
	MinRemembered = 4 << 10   // bytes of content
	MaxRemembered = 128 << 10 // bytes of an entry
)

// entryForm is MessagePack without names of fields, since there are many small entries.
var entryForm = &codec.MsgpackHandle{BasicHandle: codec.BasicHandle{EncodeOptions: codec.EncodeOptions{StructToArray: true}}}

// remembered is the form of an entry: strings inside are raw bytes of files.
type remembered struct {
	SHA256   catalog.Digest
	Variant  string
	Identity Identity
	Quality  []catalog.Quality
	Found    []rememberedFinding
	Facts    rememberedFacts
	Programs []program
	Coverage catalog.Coverage
	Notes    []note
	Search   catalog.SourceSearch
}

type rememberedFinding struct {
	Finding catalog.Finding
	Off     int64
	DWARF6  bool
}

// Variant returns everything besides the content on which the checks of a single file depend: the build of this program, the
// name of the file, and its role in a dSYM bundle. It returns "" for a file that is not remembered.
func Variant(f File) string {
	if !f.Explicit || f.Archive != nil || f.SHA256.IsZero() || f.Size < MinRemembered || catalog.CheckPath(f.Path) != nil {
		return ""
	}
	version, err := checksVersion()
	switch {
	case err != nil:
		return ""
	case f.Source != "":
		return fmt.Sprintf("%s source %q", version, symid.BaseName(f.Source))
	}
	return fmt.Sprintf("%s %t %t %q", version, bundleDWARF(f.Path), bundleList(f.Path), ServedName(f.Path, f.SHA256))
}

// check is checkFile, unless the result is remembered. Copies of a file in other folders wait for the check of the first one.
func (p *pkg) check(ctx context.Context, f File) (s *subject, err error) {
	if p.memory == nil || Variant(f) == "" {
		return checkFile(ctx, f)
	}
	_, err, _ = p.checking.Do(f.SHA256.String()+Variant(f), func() (_ any, err error) {
		s, err = p.recallOrCheck(ctx, f)
		return nil, err
	})
	if s == nil && err == nil {
		return p.recallOrCheck(ctx, f)
	}
	return s, err
}

func (p *pkg) recallOrCheck(ctx context.Context, f File) (*subject, error) {
	if r := p.recall(f); r != nil {
		return r.thaw(f), nil
	}
	s, err := checkFile(ctx, f)
	if err != nil {
		return nil, err
	}
	if r := s.freeze(); r != nil {
		p.keep(f, r)
	}
	return s, nil
}

// recall returns the entry of f, or nil.
func (p *pkg) recall(f File) *remembered {
	if p.memory == nil {
		return nil
	}
	variant := Variant(f)
	if variant == "" {
		return nil
	}
	var r remembered
	entry := p.memory.Recall(f)
	if len(entry) == 0 || codec.NewDecoderBytes(entry, entryForm).Decode(&r) != nil || r.SHA256 != f.SHA256 || r.Variant != variant {
		return nil
	}
	return &r
}

func (p *pkg) keep(f File, r *remembered) {
	var entry []byte
	if codec.NewEncoderBytes(&entry, entryForm).Encode(r) == nil && len(entry) <= MaxRemembered {
		p.memory.Keep(f, entry)
	}
}

// freeze returns the entry for a subject as its check left it. It returns nil if the entry would be incomplete, and for more
// findings than are listed.
func (s *subject) freeze() *remembered {
	facts, ok := freezeFacts(s.facts)
	if !ok || len(s.found) > MaxFindings {
		return nil
	}
	r := &remembered{SHA256: s.SHA256, Variant: Variant(s.File), Identity: s.Identity, Quality: s.qualities(), Facts: facts, Programs: s.programs, Coverage: s.coverage}
	r.Search = s.sourceSearch
	for _, l := range s.found {
		r.Found = append(r.Found, rememberedFinding{l.Finding, l.off, l.dwarf6})
	}
	return r
}

// thaw returns the subject that the check of f would return. A remembered file is explicit, so it is not ignored.
func (r *remembered) thaw(f File) *subject {
	s := newSubject(f)
	s.Identity, s.notes, s.sourceSearch = r.Identity, r.Notes, r.Search
	for _, q := range r.Quality {
		s.gives(q)
	}
	for _, l := range r.Found {
		s.found = append(s.found, located{l.Finding, l.Off, l.DWARF6})
	}
	s.facts, s.programs, s.coverage = r.Facts.thaw(), r.Programs, r.Coverage
	return s
}
