package validate

import (
	"fmt"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
)

// maxNotedSources limits the total length of the source paths that are cached for a file. More would not fit in a cache entry.
const maxNotedSources = 16 * MaxRemembered

// A namedSource is a source file that debug info references.
type namedSource struct {
	Path      string // normalized by symid.CleanSource
	Toolchain bool   // see IsToolchainSource
}

// namedSources calls visit at least once for each source file that the debug info of s references, and caches the list. common is the dwz
// file that s depends on, or nil. A list that depends on a dwz file is not cached, because purging that file would not erase it.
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
			seen[f] = true
			all = append(all, f)
			size += len(f.Path)
		}
		visit(f)
	})
	if err != nil || size > maxNotedSources {
		return err
	}
	var answer []byte
	err = codec.NewEncoderBytes(&answer, entryForm).Encode(all)
	if err == nil { // caching is optional
		p.keepNote(s, question, answer)
	}
	return nil
}

// readSources parses the debug info of s, and calls visit for each source file that it references. It does not use the cache.
func (p *pkg) readSources(s *subject, common *Common, visit func(namedSource)) error {
	in, c, err := p.open(s)
	if err != nil {
		return err
	}
	defer c.Close()
	err = sourceFiles(in, common, s.Format, func(f functions.SourceFile) error {
		visit(namedSource{symid.CleanSource(f.Path), IsToolchainSource(f)})
		return nil
	})
	if err != nil {
		return fmt.Errorf("check %q: %w", s.Path, err)
	}
	return nil
}
