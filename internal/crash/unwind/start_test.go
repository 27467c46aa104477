package unwind_test

import (
	"testing"
)

func TestStartOfThreadWithoutRules(t *testing.T) {
	const block, kernel32 = stack + 0x600, vdso
	for name, tt := range map[string]struct {
		os    string
		stack words
		want  uint64 // the address of the outermost frame, or 0
	}{
		"pointers above clone":   {"Linux", words{0x38: libc + 0x1234, 0x508: app + 0x1010, 0x600: block, 0x610: block, 0x648: libc + 0x1500}, libc + 0x1234},
		"an empty buffer":        {"Linux", words{0x38: libc + 0x1234, 0x238: libc + 0x1334, 0x600: block, 0x610: block}, libc + 0x1334},
		"no control block":       {"Linux", words{0x38: libc + 0x1234}, 0},
		"overwritten callers":    {"Linux", words{0x38: libc + 0x1234, 0x80: 0x41414141, 0x600: block, 0x610: block}, 0},
		"a remnant on Windows":   {"Windows NT", words{0x38: kernel32 + 0x1010, 0x68: libc + 0x1234, 0x138: kernel32 + 0x1020, 0x168: libc + 0x1334}, libc + 0x1334},
		"ntdll without kernel32": {"Windows NT", words{0x68: libc + 0x1234}, 0},
	} {
		s := scene{os: tt.os, cpu: "amd64", registers: regs{"rip": libc + 0x1010, "rsp": stack}, stack: tt.stack}
		crash := s.crash()
		if tt.os != "Linux" {
			crash.Modules[1].Name, crash.Modules[3].Name = "ntdll.dll", "KERNEL32.DLL"
		}
		stacks, err := walkBothWays(t, crash, s.load)
		if err != nil {
			t.Fatal(err)
		}
		if last := stacks[0][len(stacks[0])-1]; last.Outermost != (tt.want != 0) || last.Outermost && last.Address != tt.want {
			t.Errorf("%s: %s ends with %+v, want the outermost frame %#x", name, describe(stacks[0]), last, tt.want)
		}
	}
}
