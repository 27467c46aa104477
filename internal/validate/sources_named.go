package validate

import (
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
)

// maxNotedSources limits the bytes of the paths that are collected for a note. More would not fit into an entry.
const maxNotedSources = 16 * MaxRemembered

// A namedSource is a source file that debug information names.
type namedSource struct {
	Path      string // of symid.CleanSource
	Toolchain bool   // see IsToolchainSource
}

// namedSources calls visit at least once for each source file that s names. common is what dwz moved out of s, or nil. Names
// from a common file are not remembered, because a purge of that file would not erase them.
func (p *pkg) namedSources(s *subject, common *Common, visit func(namedSource)) error {
	const question = "sources"
	if common != nil || p.memory == nil {
		return p.readSources(s, common, visit)
	}
	var all []namedSource
	if answer, ok := s.recallNote(question); ok {
		if err := codec.NewDecoderBytes(answer, entryForm).Decode(&all); err != nil {
			return fmt.Errorf("check %q: read the cached list of source files: %w", s.Path, err)
		}
		for _, f := range all {
			visit(f)
		}
		return nil
	}
	seen, size := map[namedSource]bool{}, 0
	err := p.readSources(s, nil, func(f namedSource) {
		if size <= maxNotedSources && !seen[f] {
			seen[f], all, size = true, append(all, f), size+len(f.Path)
		}
		visit(f)
	})
	var answer []byte
	if err == nil && size <= maxNotedSources && codec.NewEncoderBytes(&answer, entryForm).Encode(all) == nil {
		p.keepNote(s, question, answer)
	}
	return err
}

func (p *pkg) readSources(s *subject, common *Common, visit func(namedSource)) error {
	in, c, err := p.open(s)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := sourceFiles(in, common, s.Format, func(f functions.SourceFile) error {
		visit(namedSource{symid.CleanSource(f.Path), IsToolchainSource(f)})
		return nil
	}); err != nil {
		return fmt.Errorf("check %q: %w", s.Path, err)
	}
	return nil
}
