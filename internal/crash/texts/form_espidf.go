package texts

import (
	"cmp"
	"slices"
	"strings"
)

// The panic handler and the task watchdog of ESP-IDF, which Arduino and ESPHome use too. On Xtensa, a backtrace has the addresses of call
// instructions. On RISC-V, it has return addresses, or IDF Monitor appends the output of gdb.
//
// Source: ESP-IDF's guide "Fatal Errors" and, in components/esp_system, panic.c, fp_unwind.c, eh_frame_parser.c and
// port/arch/xtensa/{debug_helpers,panic_arch}.c.

var _ = register(&form{
	recognize:    hasLine(espBacktrace, espRegisters, espAbort),
	endsAnywhere: true,
	document: func(t *crashText, p pasted) error {
		r := &espReader{faultLog: faultLog{text: t}}
		r.read(p.lines, r.line)
		return nil
	},
})

// espCode is where the code of all Xtensa chips from Espressif starts. The program counter may be invalid.
const espCode = 0x40000000

type espReader struct {
	faultLog
	inBacktrace bool // the last line was a part of one, which a terminal may have wrapped
}

var (
	espBacktrace = newForm("Backtrace:", `Backtrace: ?0x[0-9a-fA-F]{8}:0x`)
	espRegisters = newForm("PC ", `\b(ME)?PC +: 0x(HEX) +(?:PS +: 0xHEX +A0|RA) +: 0x(HEX)`)
	espAbort     = newForm("abort() was called at PC ", `abort\(\) was called at PC 0x(HEX)`)
	espAddress   = newForm(": 0x", `\b(?:EXCVADDR|MTVAL) *: 0x(HEX)`)
	espCore      = newForm("", `\bCore +(\d) register dump:|\bPrint CPU (\d) .*(?:backtrace|registers)`).withAny(" register dump:", "Print CPU ")
	espReason    = newForm("", `Guru Meditation Error: Core +\d panic'ed \((.+?)\)(?:\.|$)|(assert failed): |\*{3} A (stack overflow in task .+) has been detected|`+
		`(Task watchdog got triggered)`).withAny("Guru Meditation", "assert failed: ", "A stack overflow", "Task watchdog")

	// espMemoryFaults are the reasons for which the register dump contains the accessed address.
	espMemoryFaults = []string{"LoadProhibited", "StoreProhibited", "LoadStoreError", "LoadStoreAlignment", "Load access fault", "Store access fault"}
)

func (r *espReader) line(line string) {
	if r.backtrace(line) {
		return
	}
	if m := espReason.match(line); m != nil {
		r.next()
		r.reason = strings.Join(m[1:], "")
	} else if m := espAbort.match(line); m != nil {
		r.nextIf(r.hasFrames())
		r.reason, r.abort = cmp.Or(r.reason, "abort() was called"), parseHex(m[1])
	} else if m := espCore.match(line); m != nil {
		isSecond := r.thread != "" && r.hasFrames()
		isOtherCore := isSecond && r.thread != "core "+m[1]+m[2]
		r.nextIf(isSecond)
		r.thread, r.isOtherCore = "core "+m[1]+m[2], isOtherCore
	} else if m := espRegisters.match(line); m != nil {
		r.nextIf(r.pc != nil || len(r.trace) > 0)
		r.pc, r.link, r.callers = new(parseHex(m[2])), parseHex(m[3]), allReturn
		if isXtensa := m[1] == ""; isXtensa {
			r.link, r.callers = xtensaLink(r.link, espCode), exact
		}
	} else if m := espAddress.match(line); m != nil && slices.Contains(espMemoryFaults, r.reason) {
		r.address = m[1]
	}
}

// backtrace reads a line of a backtrace, and reports whether it is one.
func (r *espReader) backtrace(line string) bool {
	starts := espBacktrace.match(line) != nil
	r.nextIf(starts && len(r.trace) > 0)
	r.inBacktrace = (starts || r.inBacktrace) && r.addPairs(line)
	r.readEnd(line)
	if r.inBacktrace && r.pc == nil {
		r.callers = likelyReturn // the node knows the processor
	}
	if len(r.trace) > 0 && (strings.Contains(line, "Backtrace ended abruptly") || strings.HasPrefix(line, "Backtrace stopped: ")) {
		r.cut = "the backtrace could not be continued"
	}
	if m := gdbFrame.match(line); m != nil && r.pc != nil && r.callers == allReturn {
		switch {
		case m[1] == "0":
			r.trace = append(r.trace[:0], *r.pc)
		case m[3] != "": // an inlined call has no address
			r.addToTrace(parseHex(m[3]))
		}
		return true
	}
	return r.inBacktrace
}

func (r *espReader) nextIf(hasEnded bool) {
	if hasEnded {
		r.next()
	}
}
