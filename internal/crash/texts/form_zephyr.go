package texts

import (
	"cmp"
	"strings"
)

// The fatal error report of the Zephyr RTOS. Each line starts with what the logging backend adds, such as "[00:00:01.250,000] <err> os: ",
// "E: " or nothing.
//
// Source: Zephyr 4.5, kernel/fatal.c and, below arch, {arm,arm64,riscv,x86,arc}/core/fatal.c, {arm,riscv}/core/stacktrace.c,
// arm/core/cortex_m/fault.c, xtensa/core/vector_handlers.c and xtensa/core/xtensa_backtrace.c.

var _ = register(&form{
	recognize:    containsAny("ZEPHYR FATAL ERROR", "Faulting instruction address", "mepc: ", "ELR_ELn: 0x", " VADDR "),
	rank:         rankVariant, // ESP-IDF prints the same backtrace
	endsAnywhere: true,
	document: func(t *crashText, p pasted) error {
		r := &zephyrReader{faultLog: faultLog{text: t}, isCertain: strings.Contains(p.lines, "ZEPHYR FATAL ERROR")}
		r.read(p.lines, r.line)
		return nil
	},
})

type zephyrReader struct {
	faultLog
	isCertain bool // the text is from Zephyr, so register names that other systems print too can be trusted
	inTrace   bool
	hasEnded  bool // the last line of the current fault was read, except for the name of its thread
}

// zephyrLine returns the form of a line whose expression follows the prefix of the logging backend.
func zephyrLine(mark, expression string) lineForm {
	return newForm(mark, `(?:^|: +|\] +)`+expression)
}

var (
	zephyrPCs = []lineForm{
		newForm("Faulting instruction address", `Faulting instruction address(?: \(r15/pc\))? ?[:=] +0x(HEX)`),
		zephyrLine("mepc: ", `mepc: (HEX)$`),
		zephyrLine("ELR_ELn: ", `ELR_ELn: 0x(HEX)$`),
		newForm(" VADDR ", `\*\* +PC (?:0x(HEX)|\(nil\)|0) VADDR `),
	}
	zephyrLinks = []lineForm{
		newForm("r14/lr: ", `r14/lr: +0x(HEX)`),
		zephyrLine("ra: ", `ra: (HEX)$`),
		newForm("lr: ", `\bx[12]8: 0xHEX +lr: +0x(HEX)`),
		zephyrLine("blink: ", `blink: 0x(HEX)`),
	}
	zephyrOtherPC = newForm("0x", `(?:\b[ER]IP|\br13: 0xHEX +pc): 0x(HEX)$`) // x86 and ARC
	zephyrA0      = newForm(" A0 ", `\*\* +A0 0x(HEX) +SP `)

	//	1: lr: 0x08000341 [main+0x11]
	//	1: fp: 80004c30   ra: 800003d2
	//	1: 0x00100a4c
	zephyrFrame = zephyrLine(": ", `\d{1,3}: (?:([fs]p): (?:0x)?HEX +)?(?:(?:lr|ra): )?(?:0x)?([0-9a-f]{8}|[0-9a-f]{16})(?: \[.*\])?$`)

	zephyrCause = newForm("", `(?:^|\* )((?:HARD|BUS|MPU|USAGE|SECURE) FAULT)[ *]*$|\bmcause: \d+, (.+)|\bEXCCAUSE \d+ \((.+)\)|\bEC: +0x\w+ \((.+)\)|(Page fault) at address `).
			withAny(" FAULT", "mcause: ", "EXCCAUSE ", "EC: ", "Page fault")
	zephyrAddress = newForm("0x", `(?:(?:BFAR|MMFAR) Address:|FAR_ELn:|Page fault at address) 0x(HEX)`)
	zephyrError   = newForm("ZEPHYR FATAL ERROR", `ZEPHYR FATAL ERROR \d+: (.+?)(?: on CPU \d+)?$`)
	zephyrThread  = newForm("Current thread: ", `Current thread: \S+ \((.*)\)`)
)

func (r *zephyrReader) line(line string) {
	if r.traceLine(line) {
		return
	}
	if m := zephyrError.match(line); m != nil {
		r.reason, r.hasEnded = cmp.Or(r.reason, m[1]), true
		return
	}
	if m := zephyrThread.match(line); m != nil {
		if m[1] != "unknown" {
			r.thread = m[1]
		}
		r.startFault()
		return
	}
	if m := zephyrCause.match(line); m != nil {
		r.startFaultIf(r.reason != "" && r.hasFrames())
		r.reason = strings.Join(m[1:], "") // a hard fault is followed by the fault that caused it
	}
	if m := zephyrAddress.match(line); m != nil {
		r.address = m[1]
	}
	r.registers(line)
}

func (r *zephyrReader) registers(line string) {
	m := firstMatch(zephyrPCs, line)
	if m == nil && r.isCertain {
		m = zephyrOtherPC.match(line)
	}
	if m != nil {
		r.startFaultIf(r.pc != nil)
		r.pc = new(parseHex(m[1]))
	}
	if m := firstMatch(zephyrLinks, line); m != nil {
		r.startFaultIf(r.link != 0)
		r.link = parseHex(m[1])
	}
	if m := zephyrA0.match(line); m != nil && r.pc != nil {
		r.link = xtensaLink(parseHex(m[1]), *r.pc)
	}
}

// traceLine reads a line of a backtrace, and reports whether it is one.
func (r *zephyrReader) traceLine(line string) bool {
	if strings.HasSuffix(line, "call trace:") || strings.Contains(line, "Backtrace:") {
		r.inTrace = r.pc != nil || r.isCertain
	}
	if !r.inTrace {
		return false
	}
	r.readEnd(line)
	if r.addPairs(line) {
		r.callers = exact
		return true
	}
	m := zephyrFrame.match(line)
	if m == nil {
		return false
	}
	if m[1] == "sp" {
		r.guess = "the device found this frame by scanning the stack, because it was built without frame pointers"
	}
	r.callers = allReturn
	r.addToTrace(parseHex(m[2]))
	return true
}

// startFaultIf starts the next fault if the current one has ended, or already has what the current line reports.
func (r *zephyrReader) startFaultIf(isRepeated bool) {
	if isRepeated || r.hasEnded {
		r.startFault()
	}
}

func (r *zephyrReader) startFault() {
	r.next()
	r.inTrace, r.hasEnded = false, false
}

// firstMatch returns the match of the first form that matches a line, or nil.
func firstMatch(forms []lineForm, line string) []string {
	for _, f := range forms {
		if m := f.match(line); m != nil {
			return m
		}
	}
	return nil
}
