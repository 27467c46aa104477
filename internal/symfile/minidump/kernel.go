package minidump

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// Field offsets in a Windows kernel minidump. Instead of streams, it contains a DUMP_HEADER64 followed by a TRIAGE_DUMP64. Microsoft does
// not document the latter, so the offsets were checked against dumps from Windows 10 and 11.
const (
	kernelBuild    = 0xc
	kernelMachine  = 0x30
	kernelCode     = 0x38
	kernelParams   = 0x40
	kernelContext  = 0x348
	kernelType     = 0xf98
	kernelTime     = 0xfa8
	kernelUnloaded = 0x2018 // offset in the file
	kernelStack    = 0x2028 // offset in the file, and size
	kernelDrivers  = 0x2030 // offset in the file, and count
	kernelStackAt  = 0x2048
	kernelHeadLen  = 0x2050
)

const (
	typeTriage        = 4
	driverLen         = 0x90
	unloadedDriverLen = 56
	maxKernelStack    = 1 << 20 // real ones have less than 100 KiB
)

// ErrKernelKind means that a kernel dump is intact, but has an unsupported type or architecture.
var ErrKernelKind = errors.New("expected an x64 or arm64 minidump")

// A Kernel is the dump that Windows writes to C:\Windows\Minidump after a bug check. Its modules are the drivers, without PDB IDs.
type Kernel struct {
	Dump
	Unloaded []Module // without timestamps, and with only the first 12 characters of their names
	Build    uint32   // of Windows
	Time     time.Time
	BugCheck BugCheck
	// Registers are those of the faulting instruction if the stack has them, or else those of the bug check.
	Registers map[string]uint64
	StackAt   uint64
	Stack     []byte
}

// IsKernel reports whether a file starts like a dump of the Windows kernel.
func IsKernel(r io.ReaderAt) bool {
	var magic [8]byte
	_, _ = r.ReadAt(magic[:], 0) // the next read reports any I/O error
	return string(magic[:]) == "PAGEDU64" || string(magic[:]) == "PAGEDUMP"
}

// ParseKernel parses a Windows kernel minidump of size bytes. Errors wrap ErrHeader or ErrKernelKind, or come from r.
func ParseKernel(r io.ReaderAt, size int64) (*Kernel, error) {
	head, err := symfile.Read(r, size, 0, kernelHeadLen, "header", ErrHeader)
	if err != nil {
		return nil, err
	}
	arch := map[uint32]string{0x8664: symfile.ArchX64, 0xaa64: symfile.ArchARM64}[le.Uint32(head[kernelMachine:])]
	switch {
	case string(head[:8]) != "PAGEDU64" || arch == "":
		return nil, errmsg.New(nil, remedy.Say("open it in WinDbg"), "a Windows kernel dump for an unsupported CPU architecture, %w", ErrKernelKind)
	case le.Uint32(head[kernelType:]) != typeTriage:
		return nil, errmsg.New(nil, remedy.Say(`use the minidump of the same crash in C:\Windows\Minidump`), "a Windows kernel memory dump, %w", ErrKernelKind)
	}
	k := &Kernel{Dump: Dump{OS: Windows, Arch: arch}, Build: le.Uint32(head[kernelBuild:]), Time: fileTime(le.Uint64(head[kernelTime:])),
		BugCheck: BugCheck{Code: le.Uint32(head[kernelCode:])}, StackAt: le.Uint64(head[kernelStackAt:])}
	for i := range k.BugCheck.Params {
		k.BugCheck.Params[i] = le.Uint64(head[kernelParams+8*i:])
	}
	field := func(at int) int64 { return int64(le.Uint32(head[at:])) }
	stackSize := min(uint64(field(kernelStack+4)), maxKernelStack, ^k.StackAt)
	k.Stack, err = symfile.Read(r, size, field(kernelStack), int64(stackSize), "stack", ErrHeader)
	if err != nil {
		return nil, err
	}
	k.Registers = k.faultRegisters(layouts[arch].registers(head[kernelContext:]))
	k.Modules, err = readDrivers(r, size, field(kernelDrivers), field(kernelDrivers+4))
	if err != nil {
		return nil, err
	}
	k.Unloaded, err = readUnloadedDrivers(r, size, field(kernelUnloaded))
	return k, ignoreDamage(err)
}

// Exception returns the exception that the bug check names, if the stack has its record.
func (k *Kernel) Exception() (WindowsException, bool) {
	kind := k.BugCheck.kind()
	code := uint32(k.BugCheck.param(kind.exception))
	for at := 0; code != 0 && at < len(k.Stack); at += 8 {
		if e, ok := pendingException(k.Stack[at:], 8); ok && e.code == code && e.address == k.BugCheck.param(kind.instruction) {
			return e.ofWindows(), true
		}
	}
	return WindowsException{}, false
}

// fileTime decodes a FILETIME. It returns the zero value for a field that the kernel has not filled.
func fileTime(ticks uint64) time.Time {
	const perSecond, before1970 = 10_000_000, 11_644_473_600
	if seconds := ticks/perSecond - before1970; seconds < 1<<32 {
		return time.Unix(int64(seconds), 0).UTC()
	}
	return time.Time{}
}

// readDrivers reads count entries of the loaded driver list at off. A corrupt name is recorded in that module's Damage field.
func readDrivers(r io.ReaderAt, size, off, count int64) (drivers []Module, _ error) {
	if count == 0 || count > maxModules {
		return nil, damaged(kernelDrivers+4, "number of drivers", fmt.Sprint(count), fmt.Sprintf("1 to %d", maxModules))
	}
	rows, err := symfile.Read(r, size, off, driverLen*count, "list of drivers", ErrHeader)
	if err != nil {
		return nil, err
	}
	text := &texts{r: r, size: size, left: maxText}
	for row := range slices.Chunk(rows, driverLen) {
		m := Module{Base: le.Uint64(row[0x38:]), Code: symid.CodeID{Timestamp: le.Uint32(row[0x88:]), ImageSize: le.Uint32(row[0x48:])}}
		m.Name, m.Damage = text.counted(int64(le.Uint32(row)), 2)
		if ignoreDamage(m.Damage) != nil {
			return nil, m.Damage
		}
		drivers = append(drivers, m)
	}
	return drivers, nil
}

// readUnloadedDrivers reads the unloaded driver list at off. It starts with an 8-byte count, and each entry holds a UNICODE_STRING, its
// characters, and the start and end address.
func readUnloadedDrivers(r io.ReaderAt, size, off int64) (drivers []Module, _ error) {
	count, err := symfile.Read(r, size, off, 8, "list of unloaded drivers", ErrHeader)
	if err != nil || le.Uint32(count) > maxUnloaded {
		return nil, err
	}
	rows, err := symfile.Read(r, size, off+8, unloadedDriverLen*int64(le.Uint32(count)), "list of unloaded drivers", ErrHeader)
	if err != nil {
		return nil, err
	}
	for row := range slices.Chunk(rows, unloadedDriverLen) {
		start, end := le.Uint64(row[40:]), le.Uint64(row[48:])
		drivers = append(drivers, Module{Name: wideText(row[16:][:min(le.Uint16(row), 24)]), Base: start, Code: symid.CodeID{ImageSize: uint32(end - start)}})
	}
	return drivers, nil
}

// faultRegisters searches the stack for the registers at the faulting instruction. Unwinding from there needs no rules for the kernel's
// exception handlers. If they are not found, it returns own, the registers of the bug check itself.
func (k *Kernel) faultRegisters(own map[string]uint64) map[string]uint64 {
	l, kind := layouts[k.Arch], k.BugCheck.kind()
	pc := k.BugCheck.param(kind.instruction)
	if pc == 0 || own[l.counter()] == pc {
		return own
	}
	context := stackMemory{k.StackAt, k.Stack}.from(k.BugCheck.param(kind.context))
	if regs := l.registers(context); regs[l.counter()] == pc {
		return regs
	}
	// A KTRAP_FRAME of x64 ends with rbp, the error code, and the words that the processor has pushed: rip, cs, rflags, rsp and ss.
	const endLen, kernelSegment = 56, 0x10
	for at := 0; k.Arch == symfile.ArchX64 && at+endLen <= len(k.Stack); at += 8 {
		b := k.Stack[at:]
		sp := le.Uint64(b[40:])
		returnsToFault := le.Uint64(b[16:]) == pc && le.Uint16(b[24:]) == kernelSegment
		endsAtSavedSP := sp&^15 == k.StackAt+uint64(at)+endLen
		if returnsToFault && endsAtSavedSP {
			return map[string]uint64{"rip": pc, "rsp": sp, "rbp": le.Uint64(b)}
		}
	}
	return own
}
