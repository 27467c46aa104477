package unwind_test

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/crash/unwind"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

func withCalls(r rules, sites ...calls.Site) unwind.Module {
	return module{unwind.Files{Debug: true, Image: true, Calls: true}, r, sites}
}

func call(end uint64, kind calls.Kind) calls.Site {
	return calls.Site{Callee: calls.Callee{Kind: kind}, End: end}
}

func callOf(end, target uint64) calls.Site {
	return calls.Site{Callee: calls.Callee{Kind: calls.Direct, Target: target}, End: end}
}

// marks writes "?" after a guess, "x" after a damaged frame, and "." after the outermost one.
func marks(frames []unwind.Frame) string {
	var parts []string
	for _, f := range frames {
		mark := func(is bool, text string) string { return map[bool]string{true: text}[is] }
		parts = append(parts, fmt.Sprintf("%x%s%s%s", f.Address, mark(f.Guess != "", "?"), mark(f.Damaged, "x"), mark(f.Outermost, ".")))
	}
	return strings.Join(parts, " ")
}

func TestGuesses(t *testing.T) {
	x64 := cfi.X64
	// The program starts at 0x1300, which calls 0x1200. That calls the others.
	program := withCalls(rules{0x1000: sized(x64, 16), 0x1100: sized(x64, 32), 0x1200: sized(x64, 16), 0x1300: outermost, 0x1400: sized(x64, 16), 0x1500: framed(x64)},
		call(0x1000, calls.Entry), call(0x1010, calls.Import), call(0x1020, calls.Fatal), call(0x1110, calls.Import), call(0x1120, calls.Fatal),
		callOf(0x1210, 0x1000), callOf(0x1220, 0x1100), callOf(0x1230, 0x1400), call(0x1240, calls.Indirect), callOf(0x1250, 0x1500), callOf(0x1310, 0x1200),
		calls.Site{Callee: calls.Callee{Kind: calls.Import}, End: 0x1410, Jump: true}, call(0x1510, calls.Import), call(0x1520, calls.Fatal))
	inLibc := regs{"rip": libc + 0x1010, "rsp": stack}
	inApp := regs{"rip": app + 0x1008, "rsp": stack}
	const smashed = 0x4141414141414141
	for name, tt := range map[string]struct {
		registers regs
		stack     words
		want      string
	}{
		"rules alone":                        {inApp, words{8: app + 0x1210, 24: app + 0x1310}, "401008 401210 401310."},
		"no call before a value":             {inLibc, words{8: app + 0x1018, 24: app + 0x1010, 40: app + 0x1210, 56: app + 0x1310}, "501010 401010? 401210 401310."},
		"the caller has moved on":            {inLibc, words{8: app + 0x1110, 24: app + 0x1010, 40: app + 0x1210, 56: app + 0x1310}, "501010 401010? 401210 401310."},
		"a tail call into the library":       {inLibc, words{8: app + 0x1230, 24: app + 0x1310}, "501010 401230? 401310."},
		"a call that stays in the program":   {inLibc, words{8: app + 0x1210, 24: libc + 0x1110}, "501010 501110?"},
		"a chain that nothing proves":        {inLibc, words{8: app + 0x1010, 24: app + 0x1210, 40: libc + 0x1110}, "501010 401010? 401210? 501110?"},
		"abort proves the callers":           {inLibc, words{8: app + 0x1020, 24: app + 0x1210, 40: libc + 0x1110}, "501010 401020? 401210 501110"},
		"abort beats an earlier callee":      {inLibc, words{8: app + 0x1110, 24: app + 0x1020, 40: app + 0x1240, 56: app + 0x1310}, "501010 401020? 401240 401310."},
		"an import beats a pointer":          {inLibc, words{8: app + 0x1240, 24: app + 0x1310, 40: app + 0x1010, 56: app + 0x1210, 72: app + 0x1310}, "501010 401010? 401210 401310."},
		"an internal function as a callback": {inLibc, words{8: app + 0x1010, 24: libc + 0x1110, 40: app + 0x1110, 72: app + 0x1220, 88: app + 0x1310}, "501010 501110? 401110? 401220 401310."},
		"the protector of a smashed stack":   {inLibc, words{8: app + 0x1120, 40: smashed, 56: app + 0x1310}, "501010 401120?x 401310?."},
		"a copy of the address after abort":  {inLibc, words{1800: app + 0x1120}, "501010"},
		"a smashed stack below a leaf":       {regs{"rip": libc + 0x1010, "rsp": stack + 8}, words{8: app + 0x1110, 40: smashed}, "501010 401110?x"},
		"zeros are no end of the stack":      {inApp, words{24: app + 0x1310}, "401008x 401310?."},
		"a changed byte of a return address": {inApp, words{8: app + 0x1201, 24: app + 0x1310}, "401008 401201? 401310."},
		"a return into another call":         {inApp, words{8: app + 0x1220, 24: app + 0x1310}, "401008 401220? 401310."},
		"a return into no module":            {inApp, words{8: 0x880000}, "401008 880000?"},
		"a call through a null pointer":      {regs{"rip": 0, "rsp": stack + 8}, words{8: app + 0x1240, 24: app + 0x1310}, "0 401240 401310."},
		"a frame pointer that skips": {regs{"rip": libc + 0x1010, "rsp": stack, "rbp": stack + 48},
			words{24: app + 0x1510, 56: app + 0x1250, 72: app + 0x1310}, "501010 401510? 401250? 401310."},
		"abort does not prove a guessed frame pointer": {regs{"rip": libc + 0x1010, "rsp": stack, "rbp": stack + 48},
			words{24: app + 0x1520, 56: app + 0x1250, 72: libc + 0x1110}, "501010 401520? 401250? 501110?"},
	} {
		s := scene{os: "Linux", cpu: "amd64", app: program, registers: tt.registers, stack: tt.stack}
		stacks, err := walkBothWays(t, s.crash(), s.load)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := marks(stacks[0]); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

// TestTailCallProvesNothing finds a frame of 0x1100, which is a remnant if that function has since jumped to another one.
func TestTailCallProvesNothing(t *testing.T) {
	r := rules{0x1000: sized(cfi.X64, 16), 0x1100: sized(cfi.X64, 16), 0x1200: sized(cfi.X64, 16), 0x1300: outermost}
	jump := calls.Site{Callee: calls.Callee{Kind: calls.Import}, End: 0x1120, Jump: true}
	for want, last := range map[string]calls.Site{"501010 401010? 401110 401210 401310.": call(0x1120, calls.Import), "501010 401010? 401110? 401210 401310.": jump} {
		s := scene{os: "Linux", cpu: "amd64", registers: regs{"rip": libc + 0x1010, "rsp": stack},
			app:   withCalls(r, call(0x1010, calls.Import), callOf(0x1110, 0x1000), last, callOf(0x1210, 0x1100), callOf(0x1310, 0x1200)),
			stack: words{8: app + 0x1010, 24: app + 0x1110, 40: app + 0x1210, 56: app + 0x1310}}
		stacks, err := walkBothWays(t, s.crash(), s.load)
		if got := marks(stacks[0]); err != nil || got != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

// TestGuessesOfFramePointers has the same chain of records on systems that require them, and on one that does not.
func TestGuessesOfFramePointers(t *testing.T) {
	for system, want := range map[string]string{"Mac OS X": "401010 401110? 401210 501010.", "Linux": "401010 401110? 401210? 501010?"} {
		s := scene{os: system, cpu: "amd64", app: debugOnly, registers: regs{"rip": app + 0x1010, "rsp": stack, "rbp": stack},
			stack: words{0: stack + 16, 8: app + 0x1110, 16: stack + 32, 24: app + 0x1210, 40: libc + 0x1010}}
		stacks, err := walkBothWays(t, s.crash(), s.load)
		if got := marks(stacks[0]); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", system, got, err, want)
		}
	}
}

// TestLostFramePointerOfWindows finds the frame pointer where the callee has saved it. It points into the frame, and to no record.
func TestLostFramePointerOfWindows(t *testing.T) {
	inside := rule().Restore(cfi.RIP, cfi.RBP, 24).Current(cfi.RBP, 32).Set(cfi.RSP)
	s := scene{os: "Windows NT", cpu: "amd64", registers: regs{"rip": libc + 0x1010, "rsp": stack, "rbp": 1},
		app:   withCalls(rules{0x1000: inside, 0x1100: inside, 0x1200: outermost}, call(0x1010, calls.Import), call(0x1110, calls.Import), callOf(0x1210, 0x1100)),
		stack: words{8: app + 0x1010, 32: stack + 80, 40: app + 0x1110, 104: app + 0x1210}}
	stacks, err := walkBothWays(t, s.crash(), s.load)
	if got, want := marks(stacks[0]), "501010 401110? 401210?."; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// TestPrologueOfApple applies a rule that assumes a frame record, before and after the function has written it.
func TestPrologueOfApple(t *testing.T) {
	for _, tt := range []struct {
		cpu       string
		registers regs
		want      string
	}{
		{"amd64", regs{"rip": app + 0x1000, "rsp": stack, "rbp": stack + 16}, "401000 401210?."},
		{"amd64", regs{"rip": app + 0x1010, "rsp": stack, "rbp": stack + 16}, "401010 401210."},
		{"arm64", regs{"pc": app + 0x1000, "sp": stack, "fp": stack + 16, "lr": app + 0x1110}, "401000 401210?."},
		{"arm64", regs{"pc": app + 0x1020, "sp": stack, "fp": stack + 16, "lr": app + 0x1010}, "401020 401210."},
	} {
		s := scene{os: "Mac OS X", cpu: tt.cpu, app: withRules(rules{0x1000: framed(cfi.ArchOf(tt.cpu)), 0x1200: outermost}), registers: tt.registers, stack: words{24: app + 0x1210}}
		stacks, err := walkBothWays(t, s.crash(), s.load)
		if got := marks(stacks[0]); err != nil || got != tt.want {
			t.Errorf("%v: got %s, %v; want %s", tt.registers, got, err, tt.want)
		}
	}
}
