package build

import (
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/breakpad"
)

func readBreakpad(in Input, w *addrmap.Writer) error {
	damaged, err := breakpad.Functions(in.File, w)
	if w.Damaged += damaged; err != nil {
		return err
	}
	damaged, err = breakpad.Rules(in.File, w)
	w.Damaged += damaged
	return err
}
