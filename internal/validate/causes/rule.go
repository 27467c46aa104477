package causes

import (
	"cmp"
	"strings"

	"symkeep/internal/catalog"
)

// A class says what a finding means for other findings. Several classes form a set. Only earlier classes explain later ones, so there
// are no cycles.
type class int

const (
	lost        class = 1 << iota // the content of the file, or a part of it, is not there
	unreadable                    // the ids or lines of the file cannot be read
	blemished                     // another part of the file is damaged
	mismatched                    // a program and its debug file are from different builds
	noDebugFile                   // the debug file of a program is missing or changed
	noProgram                     // the program of a PDB is missing
	noLines                       // the file has no lines
	unmetAlone                    // a policy requires lines, and the debug file is missing
	unmet                         // a policy requires lines, and the files have none
	known                         // another package has a file with the same key

	broken  = lost | unreadable
	lacking = noDebugFile | noProgram | noLines | unmetAlone | unmet
)

// rules has the codes of each class, and the classes that explain it: in the same file, in its debug file, and in its program.
var rules = map[class]struct {
	codes               string
	own, debug, program class
}{
	lost: {codes: "GEN-EMPTY GEN-ZEROS GEN-LFS GEN-HTML GEN-CRLF GEN-UNKNOWN GEN-EXT GEN-COMPRESSED GEN-CONTAINER " +
		"PE-TRUNC PDB-TRUNC PDB-HOLE PPDB-TRUNC ELF-TRUNC MO-TRUNC"},
	unreadable: {own: lost, codes: "PE-HDR PE-RSDS PE-EMBED PE-DWARF PDB-SB PDB-DIR PDB-INFO PDB-DBI PDB-LINES PDB-COMPILER PDB-FASTLINK " +
		"PPDB-ROOT PPDB-STREAMS PPDB-TABLES ELF-HDR ELF-COMP ELF-DWARF MO-HDR MO-FAT MO-DSYM-EMPTY MO-DWARF " +
		"SYM-MODULE SYM-ID SYM-EMPTY SYM-RECORD WASM-HDR WASM-DWARF"},
	blemished:   {own: lost, codes: "PE-SYMS PE-UNWIND PE-TABLES PE-CLR PE-CHECKSUM PDB-TYPES PDB-SYMS PPDB-CHECKSUM WASM-CUSTOM"},
	mismatched:  {codes: "PE-PDB-MISMATCH ELF-PAIR MO-DSYM-MISMATCH"},
	noDebugFile: {debug: broken, codes: "PE-PDB-MISSING ELF-NODEBUG ELF-DLINK-MISSING ELF-DLINK-CRC MO-DSYM-MISSING WASM-NODBG"},
	noProgram:   {program: broken, codes: "PDB-ORPHAN ELF-ORPHAN"},
	noLines:     {own: broken, debug: broken, codes: "PE-NODEBUG-LINK PE-NOLINES PDB-NOLINES PDB-STRIPPED PPDB-NODOC ELF-NOLINES ELF-GO MO-NOLINES WASM-NOLINES"},
	unmetAlone:  {own: noDebugFile, debug: broken},
	unmet:       {own: broken | mismatched | noLines, debug: broken | noLines, codes: "GEN-NOLINES"},
	known:       {own: lost | mismatched, program: mismatched, codes: "GEN-DUP GEN-CONFLICT"},
}

var classByCode = func() map[string]class {
	m := map[string]class{}
	for c, r := range rules {
		for code := range strings.FieldsSeq(r.codes) {
			m[code] = c
		}
	}
	return m
}()

// classOf returns 0 for a finding that neither explains others nor has a cause. Some codes have several meanings, which only severity and
// message tell apart. All released versions wrote these messages.
func classOf(f Finding) class {
	says := func(text string) bool { return strings.Contains(f.Message, text) }
	fault := f.Severity == catalog.Error && f.Policy == "" || f.Policy == catalog.Allowed // an error without any policy
	switch c := classByCode[f.Code]; {
	case f.Severity == catalog.Info, c == known && !says(" package "):
		return 0
	case c&broken != 0 && !fault && f.Code != "GEN-EMPTY":
		return blemished
	case f.Code == "ELF-NODEBUG" && fault: // about the debug file itself
		return unreadable
	case c == unmet && (says(" is not in the package") || says(": no dSYM for ") || says(": found no .debug_info")):
		return unmetAlone
	default:
		return c
	}
}

// explain returns the direct cause of a finding about f, or nil.
func (f *file) explain(n *node) *node {
	r := rules[n.class]
	return cmp.Or(first(r.own&mismatched, f), first(r.debug, f.debug...), first(r.own, f), first(r.program, f.programs...))
}

// first returns the first finding about the files that has one of the classes, or nil.
func first(classes class, files ...*file) *node {
	for _, f := range files {
		for _, n := range f.findings {
			if n.class&classes != 0 {
				return n
			}
		}
	}
	return nil
}
