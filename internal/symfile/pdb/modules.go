package pdb

import (
	"bytes"
	"fmt"
	"io"
	"math"

	"symkeep/internal/symfile"
)

// A ModuleCheck reads the streams of modules and sums up what they tell. It keeps its
// buffers between modules and is not for concurrent use.
type ModuleCheck struct {
	Procs  int  // functions with a body
	Vars   int  // variables, each with a type
	Lines  bool // some code has line numbers
	Frames bool // some code has frame data

	// LineBytes is how many bytes of code have line numbers in the module that was checked last. It counts
	// functions twice that the linker merged, and is math.MaxUint64 for line numbers in the old form.
	LineBytes uint64
	// Function, if set, receives the name of each global function. The name is valid only during the call.
	Function func(name []byte)

	f     *File
	names stringTable
	named bool // names is there
	q     *recordReader
	buf   []byte
}

// CheckModules prepares to check modules. Its error says that the table of source file
// names is damaged; it wraps ErrLines or is one of the reader.
func (f *File) CheckModules() (*ModuleCheck, error) {
	c := &ModuleCheck{f: f, q: newRecordReader("symbol record", ErrSymbols), buf: make([]byte, 64<<10)}
	var err error
	if c.names, c.named, err = f.readNames(); err != nil {
		c.names, c.named = stringTable{size: math.MaxInt64}, true // one error is enough
	}
	return c, err
}

// Module signatures: of the records before 2003, and of the present ones.
const (
	sigC7  = 1
	sigC11 = 2
	sigC13 = 4
)

// Check reads the stream of m, which came from Modules: the chain of symbol records
// ends where it should, records hold their fixed fields, scopes are nested and say
// truly where they end, line numbers refer to source files that exist. Errors wrap
// ErrSymbols or ErrLines, with offsets in the stream of m, or are those of the reader.
// Source: LLVM, docs/PDB/ModiStream.rst and CodeViewSymbols.rst.
func (c *ModuleCheck) Check(m Module) error {
	c.LineBytes = 0
	if m.Stream == NoStream || c.f.Nil(int(m.Stream)) {
		return nil
	}
	s := c.f.Stream(int(m.Stream))
	if m.SymBytes > 0 {
		if err := c.checkSymbols(s, int64(m.SymBytes)); err != nil {
			return err
		}
	}
	if m.C11Bytes > 0 {
		c.Lines, c.LineBytes = true, math.MaxUint64
		if m.C13Bytes > 0 {
			return bad(ErrLines, int64(m.SymBytes), "line numbers", "both the C11 and C13 formats", "only one of them")
		}
	}
	return c.checkLines(c.f.streamLines(m, c.buf))
}

// checkLines verifies that the chain of subsections ends where it should, and that line blocks fit and name source files.
func (c *ModuleCheck) checkLines(p *lineParser) error {
	if _, err := p.readFiles(c.names.size); err != nil {
		return err
	}
	if err := p.subsections(subsecFrames, func(subsection) error { c.Frames = true; return nil }); err != nil {
		return err
	}
	if err := p.subsections(subsecInlinees, func(sub subsection) error { return p.inlinees(sub, func(uint32, sourcePlace) {}) }); err != nil {
		return err
	}
	return p.subsections(subsecLines, func(sub subsection) error {
		h, err := p.header(sub)
		if err != nil {
			return err
		}
		total := c.LineBytes + uint64(h.size) // all blocks describe the same code
		return p.blocks(h, func(uint32, int64, int64) { c.Lines, c.LineBytes = true, total })
	})
}

// A scope is an open record: where it is, and where it says that it ends.
type scope struct {
	off int64
	end uint32
}

func (c *ModuleCheck) checkSymbols(s *Stream, n int64) error {
	b, err := symfile.Read(s, n, 0, 4, "module signature", ErrSymbols)
	if err != nil {
		return err
	}
	sig := le.Uint32(b)
	if sig != sigC13 && sig != sigC11 && sig != sigC7 {
		return bad(ErrSymbols, 0, "module signature", fmt.Sprint(sig), fmt.Sprint(sigC13))
	}
	judged := sig == sigC13
	var open []scope
	c.q.start(s, 4, n)
	for {
		r, err := c.q.next()
		if err == io.EOF {
			break
		}
		if err == nil && sig == sigC13 {
			err = checkSymbol(r)
		}
		if err != nil {
			return err
		}
		switch {
		case isProc(r.kind):
			c.Procs++
			c.noteFunction(r)
		case isVar(r.kind):
			c.Vars++
		}
		if judged = judged && !scopesUnknown(r.kind); !judged {
			continue
		}
		if open, err = nest(open, r); err != nil {
			return err
		}
	}
	if judged && len(open) > 0 {
		return bad(ErrSymbols, open[len(open)-1].off, "scope", "no end record", "one before the end of the module")
	}
	return nil
}

func (c *ModuleCheck) noteFunction(r record) {
	const nameAt = 35 // in PROCSYM32 of cvinfo.h, after length and kind
	if c.Function != nil && (r.kind == symGlobalProc || r.kind == symGlobalProcID) && len(r.body) > nameAt {
		name, _, _ := bytes.Cut(r.body[nameAt:], []byte{0})
		c.Function(name)
	}
}

// nest follows the scopes over r. The parent and the end that a scope records may be
// zero: not every linker fills them in.
func nest(open []scope, r record) ([]scope, error) {
	switch {
	case opensScope(r.kind):
		if len(r.body) < 8 {
			return open, bad(ErrSymbols, r.off, "scope", fmt.Sprintf("%d bytes", len(r.body)), "at least 8")
		}
		parent, end := int64(le.Uint32(r.body)), le.Uint32(r.body[4:])
		within := int64(0)
		if len(open) > 0 {
			within = open[len(open)-1].off
		}
		if parent != 0 && parent != within {
			return open, bad(ErrSymbols, r.off, "parent of a scope", fmt.Sprintf("%#x", parent), fmt.Sprintf("%#x", within))
		}
		return append(open, scope{r.off, end}), nil
	case endsScope(r.kind) && len(open) == 0:
		return open, bad(ErrSymbols, r.off, "end of a scope", "no open scope", "a matching start record")
	case endsScope(r.kind):
		last := open[len(open)-1]
		if last.end != 0 && int64(last.end) != r.off {
			return open, bad(ErrSymbols, last.off, "end of a scope", fmt.Sprintf("%#x", last.end), fmt.Sprintf("%#x, the offset of its end record", r.off))
		}
		return open[:len(open)-1], nil
	}
	return open, nil
}
