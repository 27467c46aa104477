package validate

import (
	"fmt"

	"symkeep/internal/catalog"
)

// CodeFewLines is the finding for a file in which little of the code has line information.
const CodeFewLines = "GEN-FEWLINES"

// fewLines sets the share below which a file gets CodeFewLines: 1 byte in 50. The share alone cannot decide,
// because a small program that is linked statically has lines for far less. See entry.
const fewLines = 50

// Sizes of code, in bytes.
const (
	maxStartup = 512      // what a linker adds to every library
	minRuntime = 16 << 10 // the least that a runtime library has
)

// A measurement says which code of one program has line information. Sizes are in bytes.
type measurement struct {
	catalog.Coverage // zero if the size of the code is not known

	// own and runtime divide the code with lines between the build and the toolchain's libraries. Measuring
	// may stop when own is large enough. If the size of the code is not known, only 0 has a meaning.
	own, runtime uint64
	bare         uint64 // code without lines, unless it is known to be the toolchain's

	arch  string       // of a slice of a Mach-O file
	entry func() entry // reads the symbols, which is expensive
}

// enough reports whether the build's own lines cover more than a very small share of the code.
func (m *measurement) enough() bool { return m.own > 0 && m.own >= m.bare/(fewLines-1) }

// judgeLines is GEN-FEWLINES. It notes the coverage of a file that has line information, and reports false
// if all of that information belongs to the toolchain's libraries.
func (s *subject) judgeLines(m measurement) bool {
	if !m.enough() {
		e := m.entry()
		switch {
		case e.absent && m.Code > 0 && m.bare <= maxStartup: // a library of data or resources
		case m.own == 0 && m.runtime > 0:
			if !e.lines || m.runtime < minRuntime { // else the build's product is the runtime library
				s.runtime = true
				return false
			}
		case !e.lines && m.bare > 0:
			s.add(CodeFewLines, 0, "%s", m.describe(e))
		}
	}
	s.coverage.Code += m.Code
	s.coverage.Lines += m.Lines
	return true
}

func (m *measurement) describe(e entry) string {
	own := catalog.Coverage{Code: m.own + m.bare, Lines: m.own}
	code := "the code"
	if m.arch != "" {
		code += " for " + m.arch
	}
	if own.Code < m.Code && m.runtime > 0 {
		code += " outside the toolchain's own libraries"
	}
	text := fmt.Sprintf("line information covers %s of %s (%s of %s bytes)", own.Percent(), code, grouped(int64(own.Lines)), grouped(int64(own.Code)))
	if e.name != "" {
		text += ", and does not cover the function " + quote(e.name)
	}
	return text
}
