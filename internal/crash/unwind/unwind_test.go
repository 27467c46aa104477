package unwind_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/unwind"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// Each module of the tests has code from offset 0x1000 to 0x2000, with a function at each multiple of 0x100.
const (
	app   = 0x400000
	libc  = 0x500000
	other = 0x600000
	vdso  = 0x700000
	stack = 0x7000000
	alt   = 0x900000
)

type module struct {
	files unwind.Files
	rules map[uint64]*cfi.Builder // by the start of the function
	sites []calls.Site
}

func (m module) Has() unwind.Files { return m.files }

func (m module) Rule(offset uint64) (cfi.Rule, error) {
	if b := m.rules[offset&^0xff]; b != nil {
		return b.Rule(), nil
	}
	return nil, nil
}

// Lookup leaves out the function at 0x1e00.
func (m module) Lookup(offset uint64) (l addrmap.Location, _ error) {
	if start := offset &^ 0xff; start != 0x1e00 {
		l = addrmap.Location{Function: fmt.Sprintf("f%x", start), File: "a.c", Entry: start, Size: 0x100}
	}
	return l, nil
}

func (m module) Sites(ends symfile.Range) ([]calls.Site, error) {
	return slices.DeleteFunc(slices.Clone(m.sites), func(s calls.Site) bool { return s.End < ends.Start || s.End >= ends.End }), nil
}

func rule() *cfi.Builder { return new(cfi.Builder) }

// sized is the rule of a function whose frame has size bytes, and ends with the return address.
func sized(a *cfi.Arch, size int64) *cfi.Builder {
	return rule().Restore(a.PC, a.SP, size-int64(a.Word)).Current(a.SP, size).Set(a.SP)
}

func framed(a *cfi.Arch) *cfi.Builder {
	return rule().Current(a.FP, 2*int64(a.Word)).Set(a.SP).Restore(a.PC, a.FP, int64(a.Word)).Restore(a.FP, a.FP, 0)
}

func withRules(rules map[uint64]*cfi.Builder) unwind.Module {
	return module{files: unwind.Files{Debug: true, Image: true}, rules: rules}
}

var (
	debugOnly = module{files: unwind.Files{Debug: true}}
	outermost = rule().Op(cfi.Outermost)
)

type (
	regs  = map[string]api.Hex
	rules = map[uint64]*cfi.Builder
	words = map[uint64]uint64 // by the offset in the stack
)

type scene struct {
	os, cpu    string
	app, libc  unwind.Module
	registers  regs
	stack, alt words
}

func memory(w words, size int, word uint64) []byte {
	b := make([]byte, size+8)
	for _, at := range slices.Sorted(maps.Keys(w)) {
		copy(b[at:at+word], binary.LittleEndian.AppendUint64(nil, w[at]))
	}
	return b[:size]
}

func (s scene) crash() *api.Crash {
	c := &api.Crash{System: api.SystemInfo{OS: s.os, CPU: s.cpu}}
	for _, base := range []api.Hex{app, libc, other, vdso} {
		c.Modules = append(c.Modules, api.CrashModule{Base: base, Size: 0x3000, CodeStart: 0x1000, CodeEnd: 0x2000})
	}
	c.Modules[1].Name, c.Modules[3].Name = "libc.so.6", "[vdso]"
	word := cfi.ArchOf(s.cpu).Word
	t := api.CrashThread{Registers: s.registers, StackAt: stack, Stack: memory(s.stack, 2048, word)}
	if s.alt != nil {
		t.InterruptedAt, t.Interrupted, t.StackAt, t.Stack = t.StackAt, t.Stack, alt, memory(s.alt, 2048, word)
	}
	c.Threads = []api.CrashThread{t}
	return c
}

func (s scene) load(i int) (unwind.Module, error) {
	if i == 2 {
		return nil, errors.New("loaded a module that no frame is in")
	}
	return []unwind.Module{s.app, s.libc, nil, nil}[i], nil
}

// describe marks the addresses that do not follow a call with "!".
func describe(frames []unwind.Frame) string {
	var parts []string
	for _, f := range frames {
		parts = append(parts, fmt.Sprintf("%x%s %s", f.Address, map[bool]string{false: "!"}[f.Return], f.Trust))
	}
	return strings.Join(parts, ", ")
}

func TestWalk(t *testing.T) {
	x86, x64, arm64 := cfi.X86, cfi.X64, cfi.ARM64
	const linux, windows, mac = "Linux", "Windows NT", "Mac OS X"
	// The frame of gcc on arm64 has its record at the bottom.
	bottomRecord := rule().Restore(cfi.FP, cfi.SP, 0).Restore(cfi.PC, cfi.SP, 8).Current(cfi.SP, 48).Set(cfi.SP)
	for name, tt := range map[string]struct {
		scene
		want string
	}{
		"rules, and a call that ends its function": {scene{os: linux, cpu: "amd64",
			app:       withRules(rules{0x1000: sized(x64, 32), 0x1100: framed(x64), 0x1300: outermost}),
			registers: regs{"rip": app + 0x1000, "rsp": stack, "rbp": stack + 64},
			stack:     words{8: other + 0x1010, 24: app + 0x1200, 72: app + 0x1310, 88: app + 0x1010}},
			"401000! context, 401200 cfi, 401310 cfi"},
		"a fault in the first instruction of a function of Go": {scene{os: linux, cpu: "amd64",
			app:       withRules(rules{0x1000: sized(x64, 16), 0x1f00: sized(x64, 8), 0x1100: outermost}),
			registers: regs{"rip": app + 0x1010, "rsp": stack}, stack: words{8: app + 0x1f00, 16: app + 0x1110}},
			"401010! context, 401f00! cfi, 401110 cfi"},
		"a return address of zero": {scene{os: windows, cpu: "amd64", libc: withRules(rules{0x1000: sized(x64, 16)}),
			registers: regs{"rip": libc + 0x1010, "rsp": stack}, stack: words{24: app + 0x1110}},
			"501010! context"},
		"a rule that does not move the stack pointer": {scene{os: linux, cpu: "amd64",
			app:       withRules(rules{0x1000: rule().Const(app+0x1020).Set(cfi.RIP).Current(cfi.RSP, 0).Set(cfi.RSP)}),
			registers: regs{"rip": app + 0x1010, "rsp": stack}},
			"401010! context, 401020 cfi"},
		"a leaf of Windows": {scene{os: windows, cpu: "amd64", app: withRules(rules{0x1100: outermost}),
			registers: regs{"rip": app + 0x1010, "rsp": stack}, stack: words{0: app + 0x1110}},
			"401010! context, 401110 cfi"},
		"the start of a thread on Windows": {scene{os: windows, cpu: "x86",
			registers: regs{"eip": app + 0x1010, "esp": stack, "ebp": stack + 8},
			stack:     words{8: stack + 32, 12: libc + 0x1010, 40: libc + 0x1110}},
			"401010! context, 501010 frame_pointer"},
		"an object that looks like the last record on Windows": {scene{os: windows, cpu: "x86",
			registers: regs{"eip": app + 0x1010, "esp": stack, "ebp": stack + 8}, stack: words{12: app + 0x1200, 200: libc + 0x1110}},
			"401010! context, 401200 scan, 501110 scan"},
		"a pointer to a function on Windows": {scene{os: windows, cpu: "x86", app: debugOnly,
			registers: regs{"eip": libc + 0x1010, "esp": stack}, stack: words{8: app + 0x1200, 16: app + 0x1110}},
			"501010! context, 401110 scan"},
		"the parameters of the callee": {scene{os: windows, cpu: "x86",
			app: withRules(rules{0x1000: sized(x86, 4).Params(8), 0x1200: outermost,
				0x1100: rule().Current(cfi.ESP, 0).Op(cfi.CalleeParams).Op(cfi.Add).Set(cfi.ESP).Append(sized(x86, 4).Rule())}),
			registers: regs{"eip": app + 0x1010, "esp": stack}, stack: words{0: app + 0x1110, 4: app + 0x1310, 12: app + 0x1210}},
			"401010! context, 401110 cfi, 401210 cfi"},
		"a call through a null pointer": {scene{os: linux, cpu: "amd64", app: withRules(rules{0x1100: framed(x64), 0x1200: outermost}),
			registers: regs{"rip": 0, "rsp": stack, "rbp": stack + 16}, stack: words{0: app + 0x1110, 24: app + 0x1210}},
			"0! context, 401110 scan, 401210 cfi"},
		"a call through a null pointer on arm64": {scene{os: linux, cpu: "arm64", app: withRules(rules{0x1100: sized(arm64, 16), 0x1200: outermost}),
			registers: regs{"pc": 0, "sp": stack, "lr": app + 0x1110}, stack: words{8: app + 0x1210}},
			"0! context, 401110 frame_pointer, 401210 cfi"},
		"frame pointers through generated code": {scene{os: linux, cpu: "x86", app: debugOnly,
			registers: regs{"eip": app + 0x1010, "esp": stack, "ebp": stack + 24},
			stack:     words{12: app + 0x1510, 24: stack + 40, 28: 0x880000, 44: app + 0x1110}},
			"401010! context, 880000 frame_pointer, 401110 frame_pointer"},
		"a leaf without a frame pointer": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": stack + 8, "rbp": stack + 32}, stack: words{8: app + 0x1110, 40: app + 0x1210}},
			"401010! context, 401110 scan, 401210 frame_pointer"},
		"a scan skips data, gaps, pointers to functions and misaligned values": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": stack},
			stack:     words{8: other + 0x2100, 24: app + 0x1e10, 40: app + 0x1300, 48: other + 0x1010, 1800: app + 0x1110}},
			"401010! context, 401110 scan"},
		"rules refute a remnant": {scene{os: linux, cpu: "amd64", app: withRules(rules{0x1100: sized(x64, 16), 0x1200: outermost}),
			registers: regs{"rip": libc + 0x1010, "rsp": stack},
			stack:     words{8: app + 0x1120, 24: app + 0x1130, 40: 5, 56: app + 0x1110, 72: app + 0x1210}},
			"501010! context, 401110 scan, 401210 cfi"},
		"a library leaves the frame pointer alone": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": libc + 0x1010, "rsp": stack, "rbp": stack + 48}, stack: words{24: app + 0x1100, 56: app + 0x1210}},
			"501010! context, 401100 scan, 401210 frame_pointer"},
		"a library saves the frame pointer": {scene{os: linux, cpu: "amd64", app: withRules(rules{0x1100: framed(x64), 0x1200: outermost}),
			registers: regs{"rip": libc + 0x1010, "rsp": stack, "rbp": 6},
			stack:     words{0: stack + 96, 24: libc + 0x1110, 56: app + 0x1110, 104: app + 0x1210}},
			"501010! context, 501110 scan, 401110 scan, 401210 frame_pointer"},
		"remnants that join the real frames": {scene{os: linux, cpu: "amd64",
			app:       withRules(rules{0x1000: sized(x64, 16), 0x1100: sized(x64, 32), 0x1200: outermost}),
			registers: regs{"rip": libc + 0x1010, "rsp": stack},
			stack:     words{8: app + 0x1110, 40: app + 0x1120, 56: app + 0x1020, 72: app + 0x1210}},
			"501010! context, 401110 scan, 401120 cfi, 401020 scan, 401210 cfi"},
		"only an outer function has a frame pointer": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": stack, "rbp": stack + 48}, stack: words{24: app + 0x1110, 56: app + 0x1210}},
			"401010! context, 401110 scan, 401210 frame_pointer"},
		"a system call of x86": {scene{os: linux, cpu: "x86", app: withRules(rules{0x1100: framed(x86), 0x1200: outermost}),
			registers: regs{"eip": vdso + 0x1010, "esp": stack, "ebp": stack}, stack: words{0: stack + 32, 12: app + 0x1110, 36: app + 0x1210}},
			"701010! context, 401110 cfi, 401210 cfi"},
		"an overflow of the stack": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": stack - 4096}, stack: words{8: app + 0x1020}},
			"401010! context, 401020 scan"},
		"a signal by a rule": {scene{os: linux, cpu: "amd64", app: withRules(rules{0x1000: sized(x64, 8), 0x1100: outermost}),
			libc:      withRules(rules{0x1000: sized(x64, 64).Op(cfi.Interrupted)}),
			registers: regs{"rip": app + 0x1010, "rsp": stack}, stack: words{0: libc + 0x1010, 64: app + 0x1100}},
			"401010! context, 501010! cfi, 401100! cfi"},
		"a signal on an alternate stack, without the library": {scene{os: linux, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": alt},
			alt:       words{24: libc + 0x1010, 32 + 160: stack + 8, 32 + 168: app + 0x1100, 32 + 184: 0x33, 32 + 224: alt + 512},
			stack:     words{8: app + 0x1210}},
			"401010! context, 501010! scan, 401100! cfi, 401210 scan"},
		"a signal on x86, through the vDSO": {scene{os: linux, cpu: "x86", app: withRules(rules{0x1000: sized(x86, 4), 0x1100: outermost}),
			registers: regs{"eip": app + 0x1010, "esp": stack},
			stack:     words{0: 0x880000, 8 + 28: stack + 900, 8 + 56: app + 0x1100, 8 + 60: 0x23, 8 + 68: stack + 900, 8 + 72: 0x2b}},
			"401010! context, 880000! cfi, 401100! cfi"},
		"a scan on x86 does not mistake the size of a signal frame": {scene{os: linux, cpu: "x86", app: withRules(rules{0x1000: sized(x86, 4), 0x1100: outermost}),
			registers: regs{"eip": libc + 0x1010, "esp": stack},
			stack: words{48: 0x990000, 200: app + 0x1010, 204: vdso + 0x1010,
				212 + 28: stack + 900, 212 + 56: app + 0x1100, 212 + 60: 0x23, 212 + 68: stack + 900, 212 + 72: 0x2b}},
			"501010! context, 701010! scan, 401100! cfi"},
		"a signal on arm64, by frame pointers": {scene{os: linux, cpu: "arm64", app: debugOnly,
			registers: regs{"pc": app + 0x1010, "sp": stack, "fp": stack, "lr": app + 0x1008},
			stack: words{0: stack + 1024, 8: 0x880000, 32 + 552: app + 0x1210, 32 + 560: stack + 1040, 32 + 568: app + 0x1100,
				32 + 592: 0x210_46508001, 1032: app + 0x1210}},
			"401010! context, 880000! frame_pointer, 401100! cfi, 401210 frame_pointer"},
		"the end of the frame pointers": {scene{os: mac, cpu: "amd64", app: debugOnly,
			registers: regs{"rip": app + 0x1010, "rsp": stack, "rbp": stack}, stack: words{8: app + 0x1110, 24: app + 0x1210}},
			"401010! context, 401110 frame_pointer"},
		"signed pointers": {scene{os: mac, cpu: "arm64", app: withRules(rules{0x1100: framed(arm64), 0x1200: outermost}),
			registers: regs{"pc": libc + 0x1010, "sp": stack, "fp": stack + 16, "lr": 0x7a4d<<48 | libc + 0x1110},
			stack:     words{16: 1<<60 | stack + 48, 24: 0x1234<<48 | app + 0x1110, 56: 0xabcd8<<44 | app + 0x1210}},
			"501010! context, 501110 frame_pointer, 401110 frame_pointer, 401210 cfi"},
		"rules after a frame record of arm64": {scene{os: linux, cpu: "arm64",
			app:       withRules(rules{0x1100: bottomRecord, 0x1200: sized(arm64, 32), 0x1300: outermost}),
			registers: regs{"pc": libc + 0x1010, "sp": stack, "fp": stack, "lr": app + 0x1110},
			stack:     words{0: stack + 64, 8: app + 0x1110, 24: app + 0x1510, 72: app + 0x1210, 136: app + 0x1310}},
			"501010! context, 401110 frame_pointer, 401210 cfi, 401310 cfi"},
		"a function of arm64 without a record": {scene{os: linux, cpu: "arm64", app: withRules(rules{0x1200: sized(arm64, 32), 0x1300: outermost}),
			registers: regs{"pc": libc + 0x1010, "sp": stack, "fp": stack, "lr": app + 0x1210},
			stack:     words{0: stack + 512, 8: app + 0x1210, 88: app + 0x1310, 520: libc + 0x1110}},
			"501010! context, 401210 frame_pointer, 401310 scan"},
	} {
		stacks, err := walkBothWays(t, tt.crash(), tt.load)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := describe(stacks[0]); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestRecursionEndsAtTheLimit(t *testing.T) {
	s := scene{os: "Linux", cpu: "amd64", app: withRules(rules{0x1000: sized(cfi.X64, 8)}), registers: regs{"rip": app + 0x1010, "rsp": stack}}
	crash := s.crash()
	crash.Threads[0].Stack = slices.Repeat(binary.LittleEndian.AppendUint64(nil, app+0x1020), 2*unwind.MaxFrames)
	loads := 0
	stacks, err := unwind.Walk(t.Context(), crash, func(i int) (unwind.Module, error) { loads++; return s.load(i) })
	if err != nil || len(stacks[0]) != unwind.MaxFrames || loads != 1 {
		t.Fatalf("Walk() = %d frames after %d loads, %v; want %d after 1", len(stacks[0]), loads, err, unwind.MaxFrames)
	}
}

func TestLoopOfSignalFramesEnds(t *testing.T) {
	s := scene{os: "Linux", cpu: "amd64", app: debugOnly, registers: regs{"rip": app + 0x1010, "rsp": stack},
		stack: words{24: libc + 0x1010, 32 + 160: stack, 32 + 168: app + 0x1010, 32 + 184: 0x33, 32 + 224: stack + 512}}
	if stacks, err := unwind.Walk(t.Context(), s.crash(), s.load); err != nil || len(stacks[0]) > 20 {
		t.Errorf("Walk() = %d frames, %v; want a few", len(stacks[0]), err)
	}
}

func TestWalkFails(t *testing.T) {
	s := scene{os: "Linux", cpu: "amd64", registers: regs{"rip": other + 0x1010, "rsp": stack}}
	if _, err := unwind.Walk(t.Context(), s.crash(), s.load); err == nil {
		t.Error("Walk() hides the error of a module")
	}
	crash := s.crash()
	crash.System.CPU = "mips"
	if _, err := unwind.Walk(t.Context(), crash, s.load); err == nil || !strings.Contains(err.Error(), `"mips"`) {
		t.Errorf("Walk(mips) error = %v, want one that names the processor", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := unwind.Walk(ctx, s.crash(), s.load); !errors.Is(err, context.Canceled) {
		t.Errorf("Walk(canceled) error = %v", err)
	}
}

func FuzzWalk(f *testing.F) {
	f.Add(uint8(1), uint64(stack), uint64(stack+16), memory(words{8: app + 0x1110, 16: stack + 32, 24: libc + 0x1010}, 64, 8), []byte(sized(cfi.X64, 16).Rule()))
	f.Add(uint8(2), ^uint64(0)-31, ^uint64(0)-15, memory(words{8: app + 0x1110}, 64, 8), []byte(framed(cfi.ARM64).Rule()))
	f.Fuzz(func(t *testing.T, system uint8, sp, fp uint64, data, code []byte) {
		s := scene{os: []string{"Linux", "Windows NT", "iOS"}[system/3%3], cpu: []string{"x86", "amd64", "arm64"}[system%3]}
		a := cfi.ArchOf(s.cpu)
		s.registers = regs{a.Name(a.PC): libc + 0x1010, a.Name(a.SP): api.Hex(sp), a.Name(a.FP): api.Hex(fp)}
		crash := s.crash()
		crash.Threads[0].StackAt, crash.Threads[0].Stack = api.Hex(sp&^0xff), data
		modules := []unwind.Module{withRules(rules{0x1100: rule().Append(code), 0x1200: framed(a)}), nil, debugOnly,
			withCalls(rules{0x1000: rule().Append(code), 0x1100: framed(a)}, call(0x1010, calls.Fatal), callOf(0x1110, 0x1000), call(0x1120, calls.Import))}
		stacks, err := unwind.Walk(t.Context(), crash, func(i int) (unwind.Module, error) { return modules[i], nil })
		if err != nil || len(stacks[0]) == 0 || len(stacks[0]) > unwind.MaxFrames {
			t.Errorf("Walk() = %d frames, %v", len(stacks[0]), err)
		}
	})
}
