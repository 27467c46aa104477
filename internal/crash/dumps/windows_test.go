package dumps_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// Addresses in a winDump.
const (
	ntdllAt    = 1 << 32
	kernel32At = 2 << 32
	appAt      = 3 << 32
	pluginAt   = 4 << 32
	stackAt    = 0x7000
)

// fields has values by offset.
type fields map[int]uint64

func record(size int, f fields) []byte {
	b := make([]byte, size)
	for off, v := range f {
		for ; v != 0; off, v = off+1, v>>8 {
			b[off] = byte(v)
		}
	}
	return b
}

func wide(ascii string) []byte {
	return []byte(strings.Join(strings.Split(ascii, ""), "\x00") + "\x00")
}

// A winDump is a minidump from Windows with one thread.
type winDump []byte

func newWinDump(cpu byte, context, stack fields) *winDump {
	spec := symfiletest.Minidump{Platform: symfiletest.PlatformWindows}
	for _, name := range []string{`C:\Windows\ntdll.dll`, `C:\Windows\kernel32.dll`, `C:\app.exe`} {
		spec.Modules = append(spec.Modules, symfiletest.MinidumpModule{Name: name, Code: symid.CodeID{Timestamp: 1, ImageSize: 0x4000}})
	}
	d := winDump(spec.Bytes())
	d[32+24] = cpu
	return d.stream(3, record(52, fields{0: 1, 28: stackAt, 36: d.add(record(0x800, stack)), 44: d.add(record(272, context))}))
}

func x64Dump(pc uint64, stack fields) *winDump {
	return newWinDump(9, fields{48: 0x10001f, 152: stackAt, 248: pc}, stack)
}

// add appends a record, and returns its MINIDUMP_LOCATION_DESCRIPTOR.
func (d *winDump) add(b []byte) uint64 {
	*d = append(*d, b...)
	return uint64(len(*d)-len(b))<<32 | uint64(len(b))
}

func (d *winDump) stream(kind uint64, b []byte) *winDump {
	le := binary.LittleEndian
	directory := bytes.Clone((*d)[le.Uint32((*d)[12:]):][:12*le.Uint32((*d)[8:])])
	directory = append(directory, record(12, fields{0: kind, 4: d.add(b)})...)
	at := d.add(directory) >> 32
	copy((*d)[8:], record(8, fields{0: uint64(len(directory) / 12), 4: at}))
	return d
}

func (d *winDump) exception(code, pc uint64, params ...uint64) *winDump {
	f := fields{8: code, 24: pc, 32: uint64(len(params))}
	for i, p := range params {
		f[40+8*i] = p
	}
	return d.stream(6, record(168, f))
}

// unloaded adds modules that were all at pluginAt.
func (d *winDump) unloaded(names ...string) *winDump {
	list := record(12, fields{0: 12, 4: 24, 8: uint64(len(names))})
	for _, name := range names {
		at := d.add(append(record(4, fields{0: uint64(2 * len(name))}), wide(name)...))
		list = append(list, record(24, fields{0: pluginAt, 8: 0x2000, 16: 7, 20: at >> 32})...)
	}
	return d.stream(14, list)
}

func (d *winDump) unreal(kind, message string) *winDump {
	return d.stream(0x10000, wide("<FGenericCrashContext><CrashType>"+kind+"</CrashType><ErrorMessage>"+message+"</ErrorMessage>"))
}

func mustRead(t *testing.T, dump []byte) api.Crash {
	t.Helper()
	c, err := readCrash(dump)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// thrownOnX86 has a thrown text and its ThrowInfo on the stack. On x86, that refers to its parts by their addresses.
func thrownOnX86() *winDump {
	return newWinDump(0, fields{0: 0x1003f, 196: stackAt}, fields{0: stackAt + 4, 4: 'n' | 'o'<<8, 0x1c: stackAt + 0x20, 0x20: 1, 0x24: stackAt + 0x30,
		0x34: stackAt + 0x50, 0x58: '.' | 'P'<<8 | 'A'<<16 | 'D'<<24}).exception(0xe06d7363, 1, 0x19930520, stackAt, stackAt+0x10)
}

func TestWindowsCauses(t *testing.T) {
	raise := func(code uint64, params ...uint64) *winDump {
		return x64Dump(appAt, nil).exception(code, appAt, params...)
	}
	for name, tt := range map[string]struct {
		dump *winDump
		want api.Cause
	}{
		"wild pointer":    {raise(0xc0000005, 0, 0x123456), api.Cause{}},
		"cookie":          {raise(0xc0000409, 2), api.Cause{Kind: api.CauseSmashedStack}},
		"abort":           {raise(0xc0000409, 7), api.Cause{}},
		"hang":            {raise(0xcfffffff), api.Cause{Kind: api.CauseHang}},
		"rethrow":         {raise(0xe06d7363, 0x19930520, 0, 0, 0), api.Cause{Kind: api.CauseException}},
		"x86":             {thrownOnX86(), api.Cause{Kind: api.CauseException, Exception: "char *", Message: "no"}},
		"check of Unreal": {raise(1).unreal("Assert", "Assertion failed: a &lt; b \nwhy\n"), api.Cause{Kind: api.CauseAssertion, Message: "a < b why"}},
		"log of Unreal":   {raise(0x4000).unreal("Assert", "Fatal error: no map"), api.Cause{Message: "Fatal error: no map"}},
		"fault in Unreal": {raise(0xc0000005, 0, 8).unreal("Crash", "Unhandled Exception: EXCEPTION_ACCESS_VIOLATION"), api.Cause{Kind: api.CauseNullPointer}},
	} {
		if got := mustRead(t, *tt.dump).Info.Cause; got != tt.want {
			t.Errorf("%s: cause = %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestBreakIn(t *testing.T) {
	start := fields{0: ntdllAt + 9, 0x30: kernel32At + 9, 0x60: ntdllAt + 99}
	for name, tt := range map[string]struct {
		pc      uint64
		stack   fields
		isCrash bool
	}{
		"thread of a debugger":  {ntdllAt + 1, start, false},
		"made up by a tool":     {0, fields{0: appAt + 9}, false},
		"in the program":        {appAt + 1, start, true},
		"called by the program": {ntdllAt + 1, fields{0: appAt + 9, 0x30: kernel32At + 9}, true},
		"deep in the system":    {ntdllAt + 1, fields{0: ntdllAt + 9, 0x400: kernel32At + 9}, true},
	} {
		c := mustRead(t, *x64Dump(tt.pc, tt.stack).exception(0x80000003, tt.pc))
		if (c.Info.Thread != nil) != tt.isCrash || (c.Notes == nil) != tt.isCrash {
			t.Errorf("%s: %+v with the notes %q, want a crash: %v", name, c.Info, c.Notes, tt.isCrash)
		}
	}
}

// filteredOnX64 has the pointers, the context and the record of a division by zero at 0x1234.
func filteredOnX64(flags, pc uint64) *winDump {
	return x64Dump(ntdllAt, fields{8: stackAt + 0x600, 16: stackAt + 0x100, 0x100 + 48: 0x10001f, 0x100 + 152: stackAt + 0x700, 0x100 + 248: pc,
		0x600: 0xc0000094, 0x604: flags, 0x610: 0x1234})
}

func TestExceptionsOnStack(t *testing.T) {
	for name, tt := range map[string]struct {
		dump *winDump
		want int
	}{
		"x64": {filteredOnX64(0, 0x1234), 1},
		"x86": {newWinDump(0, fields{0: 0x1003f, 196: stackAt}, fields{4: stackAt + 0x600, 8: stackAt + 0x100,
			0x100: 0x1003f, 0x100 + 196: stackAt + 0x700, 0x100 + 184: 0x1234, 0x600: 0xc0000094, 0x60c: 0x1234}), 1},
		"arm64": {newWinDump(12, fields{0: 0x400007, 256: stackAt}, fields{8: stackAt + 0x600, 16: stackAt + 0x100,
			0x100: 0x400007, 0x100 + 256: stackAt + 0x700, 0x100 + 264: 0x1234, 0x600: 0xc0000094, 0x610: 0x1234}), 1},
		"reported as a hang":  {filteredOnX64(0, 0x1234).exception(0xcfffffff, 0), 1},
		"already unwound":     {filteredOnX64(2, 0x1234), 0},
		"another instruction": {filteredOnX64(0, 0x2000), 0},
		"another crash":       {filteredOnX64(0, 0x1234).exception(0xc0000005, 1), 0},
	} {
		got := mustRead(t, *tt.dump).Threads[0].Exceptions
		if len(got) != tt.want || len(got) > 0 && (got[0].Type != "EXCEPTION_INT_DIVIDE_BY_ZERO" || got[0].Frame != stackAt+0x700) {
			t.Errorf("%s: exceptions = %+v, want %d divisions by zero", name, got, tt.want)
		}
	}
}

func TestAbortWhileCatching(t *testing.T) {
	for unwinding, wantGuess := range map[uint64]bool{0: false, 0x80000029: true} {
		d := x64Dump(appAt, fields{0x100: unwinding, 0x600: 0xe06d7363, 0x618: 4, 0x620: 0x19930520, 0x630: appAt + 8}).exception(0xc0000409, appAt, 7)
		if got := mustRead(t, *d).Threads[0].Exceptions; len(got) != 1 || got[0].ThrowInfo != appAt+8 || (got[0].Cause.Guess != "") != wantGuess {
			t.Errorf("with the record %#x: exceptions = %+v, want one, as a guess: %v", unwinding, got, wantGuess)
		}
	}
}

func TestUnloadedModules(t *testing.T) {
	for _, tt := range []struct {
		pc         uint64
		names      []string
		note, last string
	}{
		{pluginAt + 16, []string{"a.dll", "a.dll"}, "unloaded: a.dll+0x10", "a.dll"},
		{pluginAt + 16, []string{"a.dll", "b.dll"}, "unloaded: a.dll+0x10 or b.dll+0x10", "app.exe"},
		{appAt, []string{"a.dll"}, "unloaded: a.dll+0x10", "app.exe"},
	} {
		c := mustRead(t, *x64Dump(tt.pc, nil).exception(0xc0000005, tt.pc, 0, pluginAt+16).unloaded(tt.names...))
		m := c.Modules[len(c.Modules)-1]
		if !strings.HasSuffix(strings.Join(c.Notes, ""), tt.note) || m.Name != tt.last || m.Unloaded != (m.Base == pluginAt) || len(m.Keys) == 0 {
			t.Errorf("%+v: notes %q, last module %+v", tt, c.Notes, m)
		}
	}
}

const driverAt, kernelStackAt = 0xfffff804_12340000, 0xffff8504_00001000

// blueScreen returns a dump whose registers are those of the kernel's handler. Its stack has a trap frame of an unloaded driver.
func blueScreen(code uint32, params ...uint64) []byte {
	size := symid.CodeID{Timestamp: 1, ImageSize: 0x1000}
	stack := append([]uint64{0, 0, 0, driverAt + 16, 0x10, 0, kernelStackAt + 72, 0x18}, make([]uint64, 40)...)
	stack[10+6], stack[10+19], stack[10+31] = 0x10001f, kernelStackAt+360, driverAt+32 // a CONTEXT
	return symfiletest.KernelDump{Code: code, Params: [4]uint64(params), PC: driverAt - 16, SP: kernelStackAt, Stack: stack,
		Drivers:  []symfiletest.Driver{{Name: `\SystemRoot\system32\ntoskrnl.exe`, Base: driverAt - 0x1000, Code: size}},
		Unloaded: []symfiletest.Driver{{Name: "old.sys", Base: driverAt, Code: size}}}.Bytes()
}

func TestKernelDumps(t *testing.T) {
	for _, tt := range []struct {
		dump   []byte
		reason string
		kind   api.CauseKind
		pc, sp api.Hex
	}{
		{blueScreen(0xd1, 8, 2, 0, driverAt+16), "0xd1 DRIVER_IRQL_NOT_LESS_OR_EQUAL", api.CauseNullPointer, driverAt + 16, kernelStackAt + 72},
		{blueScreen(0x3b, 0xc0000094, driverAt+32, kernelStackAt+80, 0), "0x3b SYSTEM_SERVICE_EXCEPTION / EXCEPTION_INT_DIVIDE_BY_ZERO", "", driverAt + 32, kernelStackAt + 360},
		{blueScreen(0x1e, 0xc0000094, driverAt+48, 0, 0), "0x1e KMODE_EXCEPTION_NOT_HANDLED / EXCEPTION_INT_DIVIDE_BY_ZERO", "", driverAt - 16, kernelStackAt},
		{blueScreen(0x139, 2, 0, 0, 0), "0x139 KERNEL_SECURITY_CHECK_FAILURE", api.CauseSmashedStack, driverAt - 16, kernelStackAt},
		{blueScreen(0x999, 0, 0, 0, 0), "0x999", "", driverAt - 16, kernelStackAt},
	} {
		c := mustRead(t, tt.dump)
		if regs := c.Threads[0].Registers; c.Info.Type != "bug check "+tt.reason || c.Info.Cause.Kind != tt.kind || regs["rip"] != tt.pc || regs["rsp"] != tt.sp {
			t.Errorf("%s: %+v with %v, want %q at %s, %s", tt.reason, c.Info, regs, tt.kind, tt.pc, tt.sp)
		}
		if m := c.Modules; len(m) != 2 || m[0].Name != "ntoskrnl.exe" || !m[0].Vendor || m[1].Name != "old.sys" || !m[1].Unloaded || m[1].Keys != nil {
			t.Errorf("%s: modules = %+v, want the kernel and an unloaded driver without keys", tt.reason, m)
		}
	}
	good := blueScreen(1, 0, 0, 0, 0)
	for want, dump := range map[string][]byte{
		"unsupported CPU":     slices.Concat([]byte("PAGEDUMP"), good[8:]),
		`C:\Windows\Minidump`: slices.Concat(good[:0xf98], []byte{6}, good[0xf99:]),
		"list of drivers":     good[:len(good)-1],
	} {
		if _, err := readCrash(dump); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("ReadCrash: %v, want %q", err, want)
		}
	}
}

// withImage returns a full dump with some bytes of app.exe, whose one function calls itself.
func withImage(held int) []byte {
	const optional, section = 0x58, 0x58 + 240
	image := record(0x300, fields{0: 'M' | 'Z'<<8, 0x3c: 0x40, 0x40: 'P' | 'E'<<8, 0x44: 0x8664, 0x46: 1, 0x54: 240,
		optional: 0x20b, optional + 56: 0x4000, optional + 108: 16, optional + 136: 0x280, optional + 140: 12,
		section + 8: 0x100, section + 12: 0x200, section + 16: 0x100, section + 20: 0x180, section + 36: 0x20,
		0x204: 0xfffffff7e8, 0x280: 0x200, 0x284: 0x210, 0x288: 0x290, 0x290: 0x4204_00010401})
	return symfiletest.WithMemory(*x64Dump(ntdllAt, fields{0: appAt + 0x209}), true, symfiletest.Mapping{Addr: appAt, Data: image[:held]})
}

func TestLoadedImages(t *testing.T) {
	rules := mustRead(t, withImage(0x300)).Modules[2].Rules
	if len(rules) != 2 || rules[0].Offset != 0x208 || !rules[0].Call || len(rules[0].Rule) == 0 || rules[1].Call {
		t.Errorf("rules = %+v, want those of the call and the next byte", rules)
	}
	if rules := mustRead(t, withImage(0x280)).Modules[2].Rules; rules != nil {
		t.Errorf("rules of an image without its table = %+v, want none", rules)
	}
}

// FuzzWindowsDumps expects that nodes accept every crash.
func FuzzWindowsDumps(f *testing.F) {
	for _, seed := range [][]byte{
		*thrownOnX86(), *filteredOnX64(0, 0x1234), withImage(0x300), blueScreen(0x3b, 0xc0000094, driverAt+16, kernelStackAt+80, 0),
		*x64Dump(pluginAt+1, fields{0: 0xe06d7363}).exception(0xc0000409, pluginAt+1, 7).unloaded("a.dll").unreal("Assert", "a"),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := readCrash(b); err == nil {
			if err := c.Validate(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
