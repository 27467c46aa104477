package causes

import (
	"cmp"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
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

// rules has the trait of the codes in each class, and the classes that explain it: in the same file, in its debug file, and in its program.
var rules = map[class]struct {
	trait               validate.Trait
	own, debug, program class
}{
	lost:        {trait: validate.Lost},
	unreadable:  {trait: validate.Unreadable, own: lost},
	blemished:   {trait: validate.Blemished, own: lost},
	mismatched:  {trait: validate.Mismatched},
	noDebugFile: {trait: validate.NoDebugFile, debug: broken},
	noProgram:   {trait: validate.Orphan, program: broken},
	noLines:     {trait: validate.NoLines, own: broken, debug: broken},
	unmetAlone:  {own: noDebugFile, debug: broken},
	unmet:       {trait: validate.Unmet, own: broken | mismatched | noLines, debug: broken | noLines},
	known:       {trait: validate.Known, own: lost | mismatched, program: mismatched},
}

var classByCode = func() map[string]class {
	m := map[string]class{}
	for _, code := range validate.Codes {
		for c, r := range rules {
			if code.Traits&r.trait != 0 {
				m[code.ID] |= c
			}
		}
	}
	return m
}()

// classOf returns 0 for a finding that neither explains others nor has a cause. Some codes have several meanings.
func classOf(f Finding) class {
	fault := f.Severity == catalog.Error && f.Policy == "" || f.Policy == catalog.Allowed // an error without any policy
	switch c := classByCode[f.Code]; {
	case f.Severity == catalog.Info, c == known && len(f.OtherPackages()) == 0:
		return 0
	case c&broken != 0 && !fault && f.Code != "GEN-EMPTY":
		return blemished
	case f.Code == "ELF-NODEBUG" && fault: // about the debug file itself
		return unreadable
	case c == unmet && f.Variant() == catalog.VariantNoDebugFile:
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
