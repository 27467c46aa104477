package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// The stacks of glog and Abseil. They have addresses in the process, and neither modules nor ids. After a signal, a line of its own has
// the instruction that the signal has interrupted.
//
// Sources: google/glog, src/signalhandler.cc; abseil/abseil-cpp, absl/debugging/internal/examine_stack.cc.

var _ = register(&form{
	recognize: hasLine(glogFrame),
	reader:    func(t *crashText) reader { return &glogReader{crashText: t} },
	address:   allReturn,
	damaged:   lazyre.New(`(?:^|\s)@(?:\s+0|$)`),
	lineBreak: newForm("@ ", `( +|^)(?:(?:PC: )?@ +0x|\*\*\* SIG)`),
})

type glogReader struct {
	*crashText
	checked int             // the number of stacks up to the last failed check. The stack of its abort may follow
	top     *api.CrashFrame // from the line PC, until it is in the stack
	// before is the number of frames that precede top, if the stack does not list it. Otherwise it is listed.
	before int
	// search is the number of next frames of which one is the interrupted one, if glog could not print it.
	search int
}

const listed = -1

var (
	//	PC: @           0x401106 (unknown)
	//	    @     0x7f000003c050  (unknown)  (unknown)
	//	    @           0x401234         32  cart_total()
	glogFrame  = newForm("@ ", `(?:\b(PC: )|^|\s)@ +(?:0x(HEX)|\(nil\)|0{8,16})(?: +(?:\(unknown\)|\d+) )?(?: +(\S.*))?$`)
	glogMore   = newForm(" more frames", `@ \.\.\. and at least \d+ more frames`)
	glogSignal = newForm(" received ", `\b(SIG\w+) (?:\(@0x(HEX)\) )?received (?:by PID|at time)`)
	// glogModule matches the place of a function without a name, in recent versions of glog.
	glogModule = newForm("+0x", `^\((.+)\+0x(HEX)\)$`)
)

func (t *glogReader) frame(line string) bool {
	m := glogFrame.match(line)
	if m == nil || m[3] == "" && !t.within() && m[1] == "" && !t.ended {
		return false
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[2]), Function: strings.TrimPrefix(m[3], "(unknown)")}
	if strings.HasPrefix("(unknown)", f.Function) { // the line is cut
		f.Function = ""
	}
	switch {
	case m[1] != "" && f.Offset == 0: // the build of glog cannot read the registers
		t.top = nil
	case m[1] != "":
		if t.endStack(); t.checked != len(t.stacks) {
			t.announce("", "")
		}
		t.top, t.before, t.search = &f, t.placeOfTop(f.Offset), 0
	case t.top != nil && t.before == listed && f.Offset == t.top.Offset:
		t.addAddress(exact, f)
		t.top = nil
	default:
		t.addAddress(t.nextMeaning(), f)
		if t.before > 0 {
			t.before--
		}
	}
	if t.top != nil && t.before == 0 {
		t.addAddress(exact, *t.top)
		t.cutOff("the program unwound its stack with frame pointers, which skips functions that do not use them")
		t.top = nil
	}
	return true
}

// nextMeaning returns the meaning of the next address. glog lists at most one frame of its handler, and then the trampoline, which
// starts at a multiple of 16 on x64.
func (t *glogReader) nextMeaning() meaning {
	if t.search == 0 || !t.within() {
		return allReturn
	}
	t.search--
	frames := t.lastThread().Frames
	last := frames[len(frames)-1]
	isTrampoline := last.Text == "" && last.Function == "" && last.Offset%16 == 0 && !isFixed(last.Offset)
	switch {
	case isTrampoline && last.Return:
		return exact
	case isTrampoline:
		return likelyExact
	case last.Return || last.Text != "":
		return likelyReturn
	}
	return allReturn
}

// placeOfTop returns how many of the next frames belong to the signal handler, or listed. An unwinder that follows frame pointers skips
// the interrupted instruction.
func (t *glogReader) placeOfTop(top api.Hex) int {
	var next [][]string
	for line := range strings.SplitSeq(t.peek(), "\n") {
		m := glogFrame.match(line)
		if m != nil && m[1] != "" || len(next) == 2*maxHandlerFrames {
			break
		}
		if m != nil {
			next = append(next, m)
		}
	}
	handler := slices.IndexFunc(next, func(m []string) bool { return strings.Contains(m[3], "SignalHandler") })
	switch {
	case slices.ContainsFunc(next, func(m []string) bool { return parseHex(m[2]) == top }):
		return listed
	case handler >= 0:
		return min(handler+2, len(next)) // the trampoline follows
	case len(next) > 0 && !isFixed(parseHex(next[0][2])) && (next[0][3] == "(unknown)" || trampolineName().MatchString(next[0][3])):
		return 1
	}
	return 0
}

func (t *glogReader) addAddress(address meaning, f api.CrashFrame) {
	if m := glogModule.match(f.Function); m != nil {
		f.Function = ""
		if offset := parseHex(m[2]); offset < f.Offset {
			// glog has subtracted 1 from the offset of a caller, and a base is a multiple of a page
			base := (f.Offset - offset) &^ 0xfff
			f.Module, f.Offset, f.Linked = t.moduleIndex(elfModule(m[1], ""), base, 0), f.Offset-base, true
		}
	}
	t.addAs(address, noNumber, f)
	if f.Module < 0 {
		t.locateLater("", addMaps)
	}
}

func (t *glogReader) context(line string) bool {
	if m := glogSignal.match(line); m != nil {
		if t.within() && len(t.lastThread().Frames) == 1 { // the line PC has started the stack
			t.crash.Info.Type = cmp.Or(t.crash.Info.Type, api.Shorten(m[1]))
			t.announce(m[1], "")
			t.continueCrash()
			return true
		}
		if t.setReason(m[1], m[2]); t.checked == len(t.stacks) && m[1] == "SIGABRT" {
			t.continueCrash()
		}
		t.nextProcess()
		if t.top == nil {
			t.search = 2
		}
	} else if strings.Contains(line, "Check failure stack trace:") {
		t.endStack()
		t.announce("", "")
		t.checked = len(t.stacks) + 1
	} else if glogMore.match(line) != nil && t.within() {
		t.cutOff("the program printed only the top frames")
	} else {
		return false
	}
	return true
}
