package unwind_test

import (
	"testing"

	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// TestShrinkWrapping faults in the function at 0x1000 while the frame pointer belongs to its caller at 0x1100.
func TestShrinkWrapping(t *testing.T) {
	record := words{16: stack + 48, 24: app + 0x1210, 56: app + 0x1310}
	for name, tt := range map[string]struct {
		cpu       string
		registers regs
		top       uint64 // the word at the stack pointer
		want      string
	}{
		"before the prologue":       {"arm64", regs{"pc": app + 0x1010, "lr": app + 0x1110, "sp": stack, "fp": stack + 16}, 0, "401010 401110 401210 401310."},
		"called through a pointer":  {"arm64", regs{"pc": app + 0x1010, "lr": app + 0x1120, "sp": stack, "fp": stack + 16}, 0, "401010 401120? 401210 401310."},
		"after its own call":        {"arm64", regs{"pc": app + 0x1130, "lr": app + 0x1110, "sp": stack, "fp": stack + 16}, 0, "401130 401210 401310."},
		"data in the link register": {"arm64", regs{"pc": app + 0x1130, "lr": 7, "sp": stack, "fp": stack + 16}, 0, "401130 401210? 401310?."},
		"x64":                       {"amd64", regs{"rip": app + 0x1010, "rsp": stack, "rbp": stack + 16}, app + 0x1110, "401010 401110 401210 401310."},
		"x64 with a remnant":        {"amd64", regs{"rip": app + 0x1130, "rsp": stack, "rbp": stack + 16}, app + 0x1220, "401130 401210 401310."},
	} {
		rule := framed(cfi.ArchOf(tt.cpu))
		program := withCalls(rules{0x1000: rule, 0x1100: rule, 0x1200: rule, 0x1300: outermost},
			callOf(0x1110, 0x1000), call(0x1120, calls.Indirect), callOf(0x1210, 0x1100), callOf(0x1220, 0x1100), callOf(0x1310, 0x1200))
		record[0] = tt.top
		s := scene{os: "Mac OS X", cpu: tt.cpu, app: program, registers: tt.registers, stack: record}
		stacks, err := walkBothWays(t, s.crash(), s.load)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := marks(stacks[0]); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}
