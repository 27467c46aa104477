package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
)

// Firmware runs at the addresses that the linker assigned, and prints neither module names nor IDs. This file turns its fault reports into
// stacks. The node finds the file that contains the addresses.

// A fault is what firmware has printed about one processor core.
type fault struct {
	reason, address string // as for setReason; both may be empty
	thread          string
	isOtherCore     bool // it belongs to the crash of the previous fault

	pc    *api.Hex // the faulting instruction
	link  api.Hex  // the register with the return address of the last call, or 0
	abort api.Hex  // the call of abort, or 0

	trace   []api.Hex // may start with pc
	callers meaning   // of the addresses in trace
	guess   string    // why they may be wrong
	cut     string    // why the trace is incomplete
}

// A faultLog collects the faults of a text.
type faultLog struct {
	fault // the current fault
	text  *crashText
}

const (
	guessLinkRegister = "taken from the link register, which holds the caller only if the function has not called another one"
	noBacktrace       = "the log contains registers, but no backtrace"
	// xtensaCall is the size of a call instruction, which the firmware subtracts from each address in a backtrace.
	xtensaCall = 3
)

// read passes each line of a text to a form, and adds the faults to the crash.
func (l *faultLog) read(lines string, readLine func(string)) {
	l.text.rest = lines
	for line := range strings.SplitSeq(lines, "\n") {
		if l.text.tooLarge() != nil {
			return
		}
		if line != "" && len(line) <= maxLine {
			readLine(line)
		}
	}
	l.next()
}

func (f *fault) hasFrames() bool { return f.pc != nil || len(f.trace) > 0 || f.abort != 0 }

// next adds the current fault to the crash, and starts another one.
func (l *faultLog) next() {
	f, t := l.fault, l.text
	l.fault = fault{}
	if !f.hasFrames() {
		return
	}
	if !f.isOtherCore {
		t.setReason(f.reason, f.address)
	}
	t.start(f.thread, 0)
	callers := f.trace
	switch {
	case f.pc != nil:
		t.addAbsolute(exact, *f.pc, "")
		if len(callers) > 0 && (callers[0] == *f.pc || uint32(callers[0]) == uint32(*f.pc-xtensaCall) && f.callers == exact) {
			callers = callers[1:]
		}
	case len(callers) > 0:
		t.addAbsolute(exact, callers[0], "")
		callers = callers[1:]
	}
	traceHasLink := len(f.trace) > len(callers) || slices.Contains(callers, f.link)
	if f.callers == exact && slices.Contains(callers, f.link) { // the ESP8266 subtracts nothing
		f.callers = allReturn
	}
	switch {
	case f.abort != 0 && len(f.trace) == 0:
		t.addAbsolute(exact, f.abort, "")
	case isCallerAddress(f.link) && !traceHasLink:
		t.addAbsolute(allReturn, f.link, guessLinkRegister)
	}
	for _, address := range callers {
		if isCallerAddress(address) {
			t.addAbsolute(f.callers, address, f.guess)
		}
	}
	if len(f.trace) == 0 {
		f.cut = cmp.Or(f.cut, noBacktrace)
	}
	if f.cut != "" {
		t.cutOff(f.cut)
	}
}

// isCallerAddress is false for the values that end a backtrace, and for those with which a Cortex-M returns from an exception.
func isCallerAddress(address api.Hex) bool {
	return address != 0 && (address < 0xffffff00 || address > 0xffffffff)
}

// addAbsolute adds a frame at an address that the linker has assigned.
func (t *crashText) addAbsolute(kind meaning, address api.Hex, guess string) {
	module := t.moduleIndex(loaded.Module{Name: api.UnnamedProgram, Path: api.UnnamedProgram}, 0, 0)
	t.crash.Modules[module].Absolute = true
	t.addAs(kind, noNumber, api.CrashFrame{Module: module, Offset: address, Linked: true, Guess: guess})
}

// stackPair matches a frame in a backtrace of ESP-IDF, or of Zephyr on Xtensa: the program counter and the stack pointer. Some versions
// print no space between two frames.
var stackPair = newForm(":0x", `0x([0-9a-fA-F]{8}):0x[0-9a-fA-F]{8}`)

// addPairs adds the frames in a line to the trace, and reports whether there are any.
func (f *fault) addPairs(line string) bool {
	if !stackPair.mayMatch(line) {
		return false
	}
	pairs := stackPair.form().FindAllStringSubmatch(line, -1)
	for _, m := range pairs {
		f.addToTrace(parseHex(m[1]))
	}
	return len(pairs) > 0
}

func (f *fault) addToTrace(address api.Hex) {
	if len(f.trace) <= api.MaxThreadFrames { // the node reports that a longer stack is truncated
		f.trace = append(f.trace, address)
	}
}

// readEnd reads the mark that ends an incomplete backtrace of pairs.
func (f *fault) readEnd(line string) {
	switch {
	case len(f.trace) == 0:
	case strings.HasSuffix(line, "CORRUPTED"):
		f.cut = "the device reported that the stack is corrupt"
	case strings.HasSuffix(line, "CONTINUES"):
		f.cut = "the device printed only the top of the stack"
	}
}

// xtensaLink returns the address in register A0, whose top two bits contain the size of the register window instead. They are taken
// from another address of code.
func xtensaLink(a0, code api.Hex) api.Hex {
	const window = 0xc0000000
	if a0 == 0 {
		return 0
	}
	return a0&^window | code&window
}
