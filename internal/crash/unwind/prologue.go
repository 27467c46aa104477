package unwind

import (
	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// beforePrologue returns the caller of an interrupted function that has no frame record yet, or no longer. Apple's compact rules assume
// that record everywhere, so they skip the caller and lead to byRule instead. Compilers move checks and loads in front of the prologue,
// where they can fault. beforePrologue returns nil unless the module's calls confirm the result.
func (w *walker) beforePrologue(f, byRule *frame) *frame {
	if !w.apple || !f.Interrupted || byRule == nil || w.functionAt(w.pc(f)) == 0 {
		return nil
	}
	caller := w.leafCaller(f)
	if _, isCall := w.callAt(w.pc(caller)); !isCall {
		return nil
	}
	if w.arch == cfi.ARM64 {
		if !w.lacksRecord(f, byRule) || w.fit(f, caller) == impossible {
			return nil
		}
		caller.looseSP = true // the prologue may have reserved a part of the frame
		return caller
	}
	// The top of the stack may be a remnant, so the call that the rule leads to must be ruled out as well.
	if w.fit(f, caller) != exact || w.fit(f, byRule) != impossible {
		return nil
	}
	caller.trust = api.TrustCFI
	return caller
}
