package cause_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/symfile/assembly"
)

// TestCauses in e2e reads the dumps of real programs.

const base = 0x10000

// inMemory returns the cause of an abort in newProcess.
func inMemory(t *testing.T, cpu string, b []byte) api.Cause {
	return readMemory(t, newProcess(cpu, "SIGABRT", b), b, 0).Cause
}

// newProcess returns a process in which the same bytes are the stack, the heap and the libraries.
func newProcess(cpu, reason string, b []byte) api.Crash {
	size := api.Hex(len(b))
	return api.Crash{
		System:  api.SystemInfo{CPU: cpu},
		Info:    api.CrashInfo{Type: reason, Thread: new(0)},
		Modules: []api.CrashModule{{Name: "libc.so.6", Base: base, Size: size}, {Name: "libstdc++.so.6", Base: base, Size: size}},
		Threads: []api.CrashThread{{StackAt: base, Stack: b}},
	}
}

func readMemory(t *testing.T, c api.Crash, b []byte, blocked uint64) api.CrashInfo {
	t.Helper()
	memory := assembly.NewMemory(bytes.NewReader(b), int64(len(b)), []assembly.Range{{Addr: base, Size: uint64(len(b))}})
	if err := cause.InMemory(&c, memory, blocked); err != nil || c.Validate() != nil {
		t.Fatalf("%s: %v, %v", c.System.CPU, err, c.Validate())
	}
	return c.Info
}

func layOut(words map[int]uint64, texts map[int]string) []byte {
	b := make([]byte, 0x1100)
	for at, v := range words {
		binary.LittleEndian.PutUint64(b[at:], v)
	}
	for at, text := range texts {
		copy(b[at:], text)
	}
	return b
}

func exception(references uint64) []byte {
	const header, object, info, name, text = 0x100, 0x170, 0x200, 0x220, 0x300
	return layOut(
		map[int]uint64{0: base + header, header - 16: references, header: base + info, header + 40: 1, object + 8: base + text, info + 8: base + name, text - 24: 6, text - 16: 6},
		map[int]string{header + 80: "\x00++CCUNG", name: "N4shop5EmptyE", text: "no tea"})
}

// libcxxException lays out an exception of libc++ whose vtable has what() at the given address.
func libcxxException(what uint64) []byte {
	const header, object, info, name, text, vtable = 0x100, 0x170, 0x200, 0x220, 0x300, 0x400
	return layOut(
		map[int]uint64{0: base + header, header - 8: 1, header: base + info, header + 40: 1, object: base + vtable, object + 8: base + text,
			info + 8: base + name, text - 24: 6, text - 16: 6, vtable + 16: what},
		map[int]string{header + 80: "\x00++CGNLC", name: "N4shop4FullE", text: "no tea"})
}

// rustPanic lays out a PanicHookInfo whose payload is a String with the given fields.
func rustPanic(first, second, length uint64) []byte {
	const info, payload, vtable, location = 0x10, 0x100, 0x200, 0x240
	return layOut(
		map[int]uint64{info: base + payload, info + 8: base + vtable, info + 16: base + location, payload: first, payload + 8: second, payload + 16: length,
			vtable + 8: 24, vtable + 16: 8, location: base, location + 8: 7, location + 16: 5<<32 | 9},
		map[int]string{0x300: "no card\n4711"})
}

var memories = map[string][]byte{
	`uncaught shop::Full "no tea"`:  libcxxException(base),
	`panic "no card"`:               rustPanic(base+0x300, 16, 7),
	`panic "no card 4711"`:          rustPanic(16, base+0x300, 12),
	`assertion "n > 0"`:             layOut(map[int]uint64{0: base + 0x1000, 0x1000: 0x1000}, map[int]string{0x1004: assertion + "\n"}),
	`uncaught shop::Empty "no tea"`: exception(1),
	"":                              exception(base), // freed
}

func TestInMemory(t *testing.T) {
	for want, b := range memories {
		if got := inMemory(t, "arm64", b).String(); got != want {
			t.Errorf("cause %s, want %s", got, want)
		}
	}
}

func TestOverriddenWhatIsAGuess(t *testing.T) {
	for what, wantGuess := range map[uint64]bool{base: false, 0x400000: true} {
		b := libcxxException(what)
		c := newProcess("amd64", "SIGABRT", b)
		c.Threads[0].Stack = b[:8]
		if got := readMemory(t, c, b, 0).Cause; got.Message != "no tea" || (got.Guess != "") != wantGuess {
			t.Errorf("what() at %#x: cause %s, want a guess: %v", what, got, wantGuess)
		}
	}
}

func TestAbortMessageBeforeAnotherSignalIsAGuess(t *testing.T) {
	b := memories[`assertion "n > 0"`]
	got := readMemory(t, newProcess("amd64", "SIGSEGV / SEGV_MAPERR", b), b, 0).Cause
	if want := `assertion "n > 0" [guess]`; got.String() != want {
		t.Errorf("cause %s, want %s", got, want)
	}
}

func TestJumpIntoStackIsNoOverflow(t *testing.T) {
	const address = base - 8
	for pc, want := range map[api.Hex]api.CauseKind{0x400000: api.CauseStackOverflow, address: ""} {
		b := layOut(nil, nil)
		c := newProcess("amd64", "SIGSEGV / SEGV_ACCERR", b)
		c.Info.Address, c.Threads[0].Registers = new(api.Hex(address)), map[string]api.Hex{"rip": pc, "rsp": base}
		if got := readMemory(t, c, b, 0).Cause; got.Kind != want {
			t.Errorf("pc %s: cause %q, want %q", pc, got, want)
		}
	}
}

func TestAbortAsPID1(t *testing.T) {
	const fault, abort = "SIGSEGV / SI_KERNEL", "SIGABRT / SI_TKILL"
	type registers = map[string]api.Hex
	glibc, musl := layOut(map[int]uint64{0x18: 1<<64 - 1}, nil), layOut(map[int]uint64{0: 0x20}, nil)
	for name, tt := range map[string]struct {
		cpu, reason string
		pid         uint64
		registers   registers
		stack       []byte
		want        string
	}{
		"glibc":            {"amd64", fault, 1, registers{"rip": base, "rsp": base}, glibc, abort},
		"glibc on arm64":   {"arm64", "SIGTRAP / TRAP_BRKPT", 1, registers{"pc": base, "sp": base}, glibc, abort},
		"musl":             {"amd64", fault, 1, registers{"rip": base, "rcx": base, "rdi": 1, "rsi": base}, musl, abort},
		"another PID":      {"amd64", fault, 7, registers{"rip": base, "rsp": base}, glibc, fault},
		"application code": {"amd64", fault, 1, registers{"rip": 0x400000, "rsp": base}, glibc, fault},
		"leaf function":    {"amd64", fault, 1, registers{"rip": base, "rsp": base + 8}, glibc, fault},
		"another frame":    {"amd64", fault, 1, registers{"rip": base, "rsp": base}, musl, fault},
	} {
		c := newProcess(tt.cpu, tt.reason, tt.stack)
		c.Threads[0].ID, c.Threads[0].Registers = tt.pid, tt.registers
		if got := readMemory(t, c, tt.stack, 0).Type; got != tt.want {
			t.Errorf("%s: signal %q, want %q", name, got, tt.want)
		}
	}
}

func TestFaultBehindHandler(t *testing.T) {
	const bus, fpe, segv, resume = 1 << 6, 1 << 7, 1 << 10, 1 << 16
	for _, tt := range []struct {
		trap, flags, blocked uint64
		want, signal         string
	}{
		{0, resume, fpe, "division by zero", "SIGFPE"},
		{0, resume, 0, "", ""},
		{0, 0, 0, "", ""},
		{14, resume, segv, "invalid memory access", "SIGSEGV"},
		{14, resume, bus, "memory-mapped file truncated or unavailable", "SIGBUS"},
		{14, resume, bus | segv, "invalid memory access [guess]", ""},
	} {
		b := layOut(map[int]uint64{176: tt.flags, 184: 0x33, 200: tt.trap, 216: 0x400000, 224: base + 0x200}, nil) // an x64 signal frame
		info := readMemory(t, newProcess("amd64", "SIGABRT", b), b, tt.blocked)
		got := cause.Of(info.Cause, &api.Stacks{Info: info, Threads: []api.Stack{{Frames: []api.Frame{{}, {Interrupted: true}}}}})
		if got.String() != tt.want || got.Signal != tt.signal {
			t.Errorf("%+v: cause %q after %q", tt, got, got.Signal)
		}
	}
}

// goProcess returns a process whose goroutine is at the start of the memory.
func goProcess(cpu, reason string, b []byte) api.Crash {
	c := newProcess(cpu, reason, b)
	c.Threads[0].ID, c.Threads[0].Go = 1, &api.GoThread{G: base}
	c.Threads[0].Registers = map[string]api.Hex{"rip": base, "rsp": base}
	return c
}

func TestGoMessages(t *testing.T) {
	const record, header, text = 0x100, 0x200, 0x300
	withValueAt := func(value int, message string) []byte {
		return layOut(map[int]uint64{32: base + record, value: base, value + 8: base + header, header: base + text, header + 8: 6}, map[int]string{text: message})
	}
	for want, b := range map[string][]byte{
		`panic "no tea"`:                         withValueAt(record, "no tea"),
		`panic "no jam"`:                         withValueAt(record+8, "no jam"), // before Go 1.26
		"":                                       withValueAt(record, "\x01\x02data"),
		`panic "concurrent map writes"`:          layOut(nil, map[int]string{text: "fatal error: concurrent map writes\n"}),
		`out of memory "runtime: out of memory"`: layOut(nil, map[int]string{text: "fatal error: runtime: out of memory\n"}),
		`panic "first" [guess]`:                  layOut(nil, map[int]string{text: "fatal error: first\nfatal error: second\n"}),
	} {
		if got := readMemory(t, goProcess("amd64", "SIGABRT", b), b, 0).Cause; got.String() != want {
			t.Errorf("cause %s, want %s", got, want)
		}
	}
}

func FuzzInMemory(f *testing.F) {
	for _, b := range memories {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, cpu := range []string{"x86", "amd64", "arm64"} {
			inMemory(t, cpu, b)
			readMemory(t, goProcess(cpu, "SIGSEGV / SI_KERNEL", b), b, 0)
		}
	})
}
