package build

import (
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/pe"
)

func readPE(in Input, w *addrmap.Writer) error {
	f, err := pe.Open(in.File, in.File.Size())
	if err != nil {
		return err
	}
	w.Base = f.ImageBase
	if err := addDWARF(in, functions.Module{File: f, Code: f.Code()}, w); err != nil {
		return err
	}
	rules, err := addGoOfPE(f, w)
	if err != nil {
		return err
	}
	if err := f.CodeSymbols(w); err != nil {
		return err
	}
	damaged, err := f.Rules(rules)
	if w.Damaged += damaged; err != nil {
		return err
	}
	damaged, err = f.DWARFRules(rules)
	if w.Damaged += damaged; err != nil {
		return err
	}
	return w.AddCalls(f.Calls())
}
