package elf_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
)

// A machine has the places of fields in its struct elf_prstatus and siginfo_t, as pahole prints them.
type machine struct {
	class                          byte
	number                         uint16
	size, id, pc, sp, faultAddress int
	pcName                         string
}

var (
	machineX86   = machine{1, 3, 144, 24, 120, 132, 12, "eip"}
	machineX64   = machine{2, 62, 336, 32, 240, 264, 16, "rip"}
	machineARM64 = machine{2, 183, 392, 32, 368, 360, 16, "pc"}
)

// filled returns size bytes with numbers of 32 bits at some offsets.
func filled(size int, numbers map[int]uint32) []byte {
	b := make([]byte, size)
	for at, v := range numbers {
		binary.LittleEndian.PutUint32(b[at:], v)
	}
	return b
}

func coreNote(kind uint32, desc []byte) []byte {
	return note(binary.LittleEndian, "CORE\x00", kind, desc, 4)
}

func (m machine) thread(id, signal, pc, sp uint32) []byte {
	return coreNote(1, filled(m.size, map[int]uint32{12: signal, m.id: id, m.pc: pc, m.sp: sp}))
}

func (m machine) signal(signal, code, addr uint32) []byte {
	return coreNote(0x53494749, filled(128, map[int]uint32{0: signal, 8: code, m.faultAddress: addr}))
}

// core returns a core dump with the notes.
func (m machine) core(notes []byte, pieces ...piece) []byte {
	return coreWithNotes(m.class, binary.LittleEndian, m.number, 1, notes, pieces...)
}

func TestProcess(t *testing.T) {
	for _, m := range []machine{machineX86, machineX64, machineARM64} {
		notes := slices.Concat(m.thread(7, 11, 0x1234, 0x10800), m.signal(11, 1, 0x45), note(binary.LittleEndian, "LINUX\x00", 1, nil, 4),
			m.thread(8, 11, 0x5678, 0x1ff00), m.signal(19, 0, 0), m.thread(9, 11, 0, 0x90000))
		p, err := parse(t, m.core(notes, piece{addr: 0x10000, data: make([]byte, 4096)}, piece{addr: 0x20000, data: make([]byte, 512)})).Process()
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%d %s %x", p.Crashing, p.Reason, p.Address)
		for _, thread := range p.Threads {
			got += fmt.Sprintf(", %d %x %x", thread.ID, thread.Registers[m.pcName], thread.Stack)
		}
		// The second thread has overflowed its stack, and the stack of the third was not dumped.
		if want := "0 SIGSEGV / SEGV_MAPERR 45, 7 1234 {10780 11000}, 8 5678 {20000 20200}, 9 0 {0 0}"; got != want {
			t.Errorf("%s: Process() = %s, want %s", p.Arch, got, want)
		}
	}
}

func TestProcessWithoutFault(t *testing.T) {
	m := machineX64
	for want, notes := range map[string][]byte{
		"0 SIGABRT / SI_TKILL 1234": append(m.thread(7, 6, 0x1234, 0), m.signal(6, 0xfffffffa, 4711)...),
		"0 SIGSEGV 1234":            m.thread(7, 11, 0x1234, 0),
		"-1  0":                     append(m.thread(7, 0, 0x1234, 0), m.signal(19, 0x80, 0)...),
	} {
		p, err := parse(t, m.core(notes)).Process()
		if got := fmt.Sprintf("%d %s %x", p.Crashing, p.Reason, p.Address); err != nil || got != want {
			t.Errorf("Process() = %s, %v; want %s", got, err, want)
		}
	}
	if _, err := parse(t, m.core(coreNote(1, make([]byte, 200)))).Process(); !errors.Is(err, elf.ErrCore) {
		t.Errorf("Process() of a short thread: error = %v, want %v", err, elf.ErrCore)
	}
}

func coreWithAlternateStack() []byte {
	const context = 0x200
	alternate := filled(0x9000, map[int]uint32{context + 160: 0x10100, context + 184: 0x33, context + 224: 0x80400})
	return machineX64.core(machineX64.thread(7, 6, 1, 0x80100), piece{addr: 0x10000, data: make([]byte, 512)}, piece{addr: 0x80000, data: alternate})
}

func TestProcessFindsInterruptedStack(t *testing.T) {
	p, err := parse(t, coreWithAlternateStack()).Process()
	if err != nil {
		t.Fatal(err)
	}
	// An alternate stack is often in the heap, whose rest must stay in the dump.
	if got, want := fmt.Sprintf("%x %x", p.Threads[0].Stack, p.Threads[0].Interrupted), "{80080 88200} {10080 10200}"; got != want {
		t.Errorf("stacks = %s, want %s", got, want)
	}
}

func TestProcessJoinsSplitStacks(t *testing.T) {
	m := machineX64
	thread := func(sp, pointer uint32) []byte {
		return coreNote(1, filled(m.size, map[int]uint32{m.sp: sp, 280: pointer}))
	}
	var pieces []piece
	for _, addr := range []uint64{0x10000, 0x10100, 0x10200, 0x20000, 0x20100, 0x30000, 0x30100} {
		pieces = append(pieces, piece{addr: addr, data: make([]byte, 0x100)})
	}
	auxv := coreNote(6, filled(16, map[int]uint32{0: 25, 8: 0x301f0}))
	p, err := parse(t, m.core(slices.Concat(thread(0x10080, 0x101f0), auxv, thread(0x20080, 0x200f0), thread(0x30080, 0x10200)), pieces...)).Process()
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%x %x %x", p.Threads[0].Stack, p.Threads[1].Stack, p.Threads[2].Stack)
	if want := "{10000 10200} {20000 20100} {30000 30200}"; got != want {
		t.Errorf("stacks = %s, want %s", got, want)
	}
}

func TestProcessOfCutDump(t *testing.T) {
	const context = 0x200
	alternate := filled(0x400, map[int]uint32{context + 160: 0x80100, context + 184: 0x33, context + 224: 0x10400})
	whole := machineX64.core(machineX64.thread(7, 6, 1, 0x10100), piece{addr: 0x10000, data: alternate}, piece{addr: 0x80000, data: make([]byte, 0x200)})
	for lost, want := range map[int]string{0: "1024 384 false", 0x80: "1024 256 true", 0x280: "896 0 true"} {
		p, err := parse(t, whole[:len(whole)-lost]).Process()
		if err != nil {
			t.Fatal(err)
		}
		thread := p.Threads[0]
		if got := fmt.Sprint(thread.Stack.End-0x10000, thread.Interrupted.Size(), thread.Cut); got != want {
			t.Errorf("without %#x bytes: stacks = %s, want %s", lost, got, want)
		}
	}
}

func coreWithImages() []byte {
	// The file has the layout of lld: two segments in its first page, one with code and one with data.
	file := filled(0x200, map[int]uint32{0: 0x464c457f, 4: 0x010102, 16: 62<<16 | 3, 20: 1, 32: 64, 52: 56<<16 | 64, 56: 2,
		64: 1, 68: 5, 96: 0x180, 104: 0x180,
		120: 1, 124: 6, 128: 0x180, 136: 0x1180, 152: 0x80, 160: 0x2000})
	vdso := slices.Clone(file)
	vdso[56] = 1
	return machineX64.core(coreNote(6, filled(32, map[int]uint32{0: 33, 8: 0x70000})),
		piece{path: "/lib/a.so", addr: 0xf000, data: file, size: 0x1000}, // read for a backtrace
		piece{path: "/data", addr: 0x10000, off: 0x1000, size: 0x1000},
		piece{path: "/lib/a.so", addr: 0x20000, data: file, size: 0x1000, code: true},
		piece{path: "/lib/a.so", addr: 0x21000, data: file, size: 0x1000},
		piece{path: "/lib/a.so", addr: 0x30000, data: file, size: 0x1000, code: true},
		piece{path: "/lib/a.so", addr: 0x31000, size: 0x1000},
		piece{path: "/lib/cut.so", addr: 0x60000, size: 0x1000},
		piece{path: "/lib/cut.so", addr: 0x61000, off: 0x1000, size: 0x1000, code: true},
		piece{path: "/lib/lld.so", addr: 0x64000, size: 0x1000},
		piece{path: "/lib/lld.so", addr: 0x65000, size: 0x2000, code: true},
		piece{path: "/lib/lld.so", addr: 0x67000, off: 0x1000, size: 0x1000},
		piece{addr: 0x70000, data: vdso})
}

func TestCoreImages(t *testing.T) {
	got, err := parse(t, coreWithImages()).CoreImages()
	code := symfile.Range{End: 0x180}
	want := []elf.Loaded{
		{Mapped: elf.Mapped{Path: "/lib/a.so", Start: 0x20000}, Size: 0x3180, Code: code},
		{Mapped: elf.Mapped{Path: "/lib/a.so", Start: 0x30000}, Size: 0x3180, Code: code},
		{Mapped: elf.Mapped{Path: "/lib/cut.so", Start: 0x60000, Absent: true}, Size: 0x2000, Code: symfile.RangeAt(0x1000, 0x1000)},
		{Mapped: elf.Mapped{Path: "/lib/lld.so", Start: 0x64000, Absent: true}, Size: 0x4000, Code: symfile.RangeAt(0x1000, 0x2000)},
		{Mapped: elf.Mapped{Path: "[vdso]", Start: 0x70000}, Size: 0x180, Code: code},
	}
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("CoreImages() = %v, %v; want %v", got, err, want)
	}
}

func FuzzProcess(f *testing.F) {
	f.Add(coreWithImages())
	f.Add(machineX86.core(append(machineX86.thread(7, 11, 1, 0x1010), machineX86.signal(11, 1, 0)...), piece{addr: 0x1000, data: make([]byte, 256)}))
	f.Add(goCore(0x103e00, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		file, err := elf.Parse(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		file.CoreImages()
		file.SignalFromOutside()
		p, err := file.Process()
		if err != nil {
			return
		}
		for _, thread := range p.Threads {
			if max(thread.Stack.Size(), thread.Interrupted.Size()) > uint64(len(b)) {
				t.Errorf("stacks %x and %x in a dump of %#x bytes", thread.Stack, thread.Interrupted, len(b))
			}
		}
	})
}
