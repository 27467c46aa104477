package minidump

import (
	"slices"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// A layout says where a CONTEXT of winnt.h has the general registers.
type layout struct {
	arch  string
	flags int    // offset of ContextFlags
	bits  uint32 // one of them is set in ContextFlags
	first int    // offset of the first register
	width int
	names []string // "-" for a field that is no general register
	stack string
}

// contextLen is enough bytes for the general registers of every layout.
const contextLen = 272

var (
	x86Layout = layout{symfile.ArchX86, 0, 0x10000, 156, 4, strings.Fields("edi esi ebx edx ecx eax ebp eip - - esp"), "esp"}
	x64Layout = layout{symfile.ArchX64, 48, 0x100000, 120, 8,
		strings.Fields("rax rcx rdx rbx rsp rbp rsi rdi r8 r9 r10 r11 r12 r13 r14 r15 rip"), "rsp"}
	// Breakpad's older layout for arm64 has another flag, and the general registers at the same offsets.
	arm64Layout = layout{symfile.ArchARM64, 0, 0x400000 | 0x80000000, 8, 8, strings.Fields(`x0 x1 x2 x3 x4 x5 x6 x7 x8 x9 x10 x11 x12 x13 x14
		x15 x16 x17 x18 x19 x20 x21 x22 x23 x24 x25 x26 x27 x28 fp lr sp pc`), "sp"}

	layouts = map[string]layout{symfile.ArchX86: x86Layout, symfile.ArchX64: x64Layout, symfile.ArchARM64: arm64Layout}
)

// fits reports whether the context has this layout.
func (l layout) fits(context []byte) bool {
	return len(context) >= max(l.flags+4, l.first+l.width*len(l.names)) && le.Uint32(context[l.flags:])&l.bits != 0
}

// registers returns nil if the context has another layout.
func (l layout) registers(context []byte) map[string]uint64 {
	if !l.fits(context) {
		return nil
	}
	regs := make(map[string]uint64, len(l.names))
	for i, name := range l.names {
		switch field := context[l.first+l.width*i:]; {
		case name == "-":
		case l.width == 4:
			regs[name] = uint64(le.Uint32(field))
		default:
			regs[name] = le.Uint64(field)
		}
	}
	return regs
}

// register returns one register of a context that fits.
func (l layout) register(context []byte, name string) uint64 {
	return word(context[l.first+l.width*slices.Index(l.names, name):], l.width)
}

// counter returns the name of the program counter.
func (l layout) counter() string {
	arch := cfi.ArchOf(l.arch)
	return arch.Name(arch.PC)
}

// Facts of WOW64, which runs x86 programs on 64-bit Windows.
const (
	wow64Slot    = 0x1488 // offset of TlsSlots[1] in the 64-bit TEB. It points to 4 bytes of flags, which an x86 CONTEXT follows
	wow64TEB     = 0x2000 // distance from the 64-bit TEB to the 32-bit TEB
	wow64Segment = 0x23   // the code segment of x86 code
	segmentField = 56     // offset of SegCs in an x64 CONTEXT
)

// wow64Registers returns the x86 registers of a thread whose 64-bit context is in the dump, or nil.
func (p *process) wow64Registers(t thread) (map[string]uint64, error) {
	// While a thread runs x86 code, the processor has its registers, and the saved context is outdated.
	if p.dump.Arch == symfile.ArchX64 && x64Layout.fits(t.context) && le.Uint16(t.context[segmentField:]) == wow64Segment {
		wide, regs := x64Layout.registers(t.context), map[string]uint64{}
		for _, name := range x86Layout.names {
			if name != "-" {
				regs[name] = uint64(uint32(wide["r"+name[1:]]))
			}
		}
		return regs, nil
	}
	saved := make([]byte, contextLen)
	if _, err := p.memory.ReadAt(saved[:8], int64(t.teb+wow64Slot)); err != nil || le.Uint64(saved) == 0 {
		return nil, err
	}
	_, err := p.memory.ReadAt(saved, int64(le.Uint64(saved)+4))
	return x86Layout.registers(saved), err
}

// wow64Stack returns the x86 stack of a thread, or an empty range. Its limits are in the NT_TIB that starts the 32-bit TEB.
func (p *process) wow64Stack(t thread) (symfile.Range, error) {
	var tib [12]byte
	_, err := p.memory.ReadAt(tib[:], int64(t.teb+wow64TEB))
	return symfile.Range{Start: uint64(le.Uint32(tib[8:])), End: uint64(le.Uint32(tib[4:]))}, err
}

// isWOW64 reports whether a 64-bit tool, such as the Task Manager, wrote the dump of an x86 process.
func (d *Dump) isWOW64() bool {
	for _, m := range d.Modules {
		if strings.HasSuffix(strings.ToLower(m.Name), `\wow64.dll`) {
			return d.OS == Windows && d.Arch != symfile.ArchX86
		}
	}
	return false
}
