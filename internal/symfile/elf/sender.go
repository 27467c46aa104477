package elf

// SignalFromOutside reports whether another process or the terminal has sent the signal of a core dump. Errors are as those of Core.
//
// Source: siginfo_t in sigaction(2), and struct elf_prpsinfo in linux/elfcore.h.
func (f *File) SignalFromOutside() (bool, error) {
	const noteProcess, quit = 3, 3
	const byKill, byQueue, byKernel = 0, -1, 0x80
	var signal, code, sender, self int32
	word, threads := f.wordSize(), 0
	err := f.eachCoreNote(func(n coreNote) error {
		number := func(at uint64) int32 { return int32(f.Order.Uint32(n.start[at:])) }
		switch {
		case len(n.start) < 32:
		case n.kind == noteStatus:
			threads++
		case n.kind == noteProcess:
			self = number(3 * word)
		case n.kind == noteSignal && threads == 1:
			signal, code, sender = number(0), number(8), number(alignUp(12, word))
		}
		return nil
	})
	// A debugger outside a container records a different PID than abort uses, so tgkill does not count.
	isSent := code == byKill || code == byQueue
	fromOtherProcess := isSent && self != 0 && sender != self
	fromTerminal := signal == quit && code == byKernel
	return signal != 0 && (fromOtherProcess || fromTerminal), err
}

// BlockedSignals returns the signal mask of the first thread in a core dump. Bit 0 is signal 1. Errors are as those of Core.
//
// Source: pr_sighold of struct elf_prstatus in linux/elfcore.h.
func (f *File) BlockedSignals() (mask uint64, err error) {
	found := false
	err = f.eachCoreNote(func(n coreNote) error {
		if n.kind == noteStatus && !found && len(n.start) >= 32 {
			mask = f.word(n.start[16+f.wordSize():])
			found = true
		}
		return nil
	})
	return mask, err
}
