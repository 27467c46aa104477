package cfi

import "encoding/binary"

// The order of the registers in struct sigcontext. CFA stands for a register that rules do not use.
var (
	x86Context = []Reg{CFA, CFA, CFA, CFA, EDI, ESI, EBP, ESP, EBX, EDX, ECX, EAX, CFA, CFA, EIP}
	x64Context = []Reg{8, 9, 10, 11, 12, 13, 14, 15, RDI, RSI, RBP, RBX, RDX, RAX, RCX, RSP, RIP}
)

// SignalFrame recognizes the frame that Linux pushes before it calls a signal handler, and returns the interrupted frame or nil.
// sp is the stack pointer after the handler has returned, and stack has the bytes from there on. It needs no rule, because
// the code that a handler returns to is in the C library or the vDSO, which a cluster often does not have.
//
// Source: struct rt_sigframe and struct sigcontext in Linux, arch/x86 and arch/arm64.
func (a *Arch) SignalFrame(sp uint64, stack []byte) *Frame {
	context := a.signalContext(sp, stack)
	if context == nil {
		return nil
	}
	f := &Frame{Interrupted: true}
	c := cursor{data: context}
	switch a {
	case X86:
		for _, r := range x86Context {
			f.Set(r, c.fixed(4))
		}
	case X64:
		for _, r := range x64Context {
			f.Set(r, c.fixed(8))
		}
	default:
		for r := range PC + 1 {
			f.Set(r, c.fixed(8))
		}
	}
	f.Forget(CFA)
	return f
}

// signalContext returns the bytes from the first saved register on, or nil if the fields with fixed values do not have them.
func (a *Arch) signalContext(sp uint64, b []byte) []byte {
	le := binary.LittleEndian
	switch {
	case a == X64 && len(b) >= 232:
		code, link, floats := le.Uint16(b[184:]), le.Uint64(b[8:]), le.Uint64(b[224:])
		if code == 0x33 && link == 0 && floats > sp && floats-sp < 1024 {
			return b[40:]
		}
	case a == ARM64 && len(b) >= 600:
		const floatsHeader = 0x210<<32 | 0x46508001 // size and FPSIMD_MAGIC
		if le.Uint64(b[592:]) == floatsHeader {
			return b[312:]
		}
	case a == X86:
		const plain, withInfo = 4, 160 // offsets of the context without and with SA_SIGINFO
		const stackFlags = 1<<31 | 3   // SS_AUTODISARM, SS_DISABLE and SS_ONSTACK
		for _, at := range [...]int{plain, withInfo} {
			// Two words before the context, one frame has flags and the other has the return address of the handler.
			if len(b) < at+76 || at == withInfo && le.Uint32(b[at-8:])&^stackFlags != 0 {
				break
			}
			c := b[at:]
			code, data := le.Uint16(c[60:]), le.Uint16(c[72:])
			if (code == 0x23 || code == 0x73) && data == code+8 && le.Uint32(c[28:]) == le.Uint32(c[68:]) {
				return c
			}
		}
	}
	return nil
}

// A Trap is the CPU exception that caused a signal.
type Trap int

// The traps that SignalFault recognizes. On arm64, it recognizes only page faults.
const (
	NoTrap Trap = iota
	PageFault
	DivideError
	InvalidOpcode
	ProtectionFault
)

// x86Traps maps interrupt vectors to traps.
var x86Traps = map[uint64]Trap{0: DivideError, 6: InvalidOpcode, 12: ProtectionFault, 13: ProtectionFault, 14: PageFault}

// SignalFault returns the trap behind a SignalFrame and, for a page fault, the address that could not be accessed.
func (a *Arch) SignalFault(sp uint64, stack []byte) (trap Trap, address uint64) {
	// The number of the last trap stays in later signals, but only a fault sets the resume flag.
	const resume, segv = 1 << 16, 11
	le := binary.LittleEndian
	switch c := a.signalContext(sp, stack); {
	case len(c) < 88:
	case a == X64 && le.Uint64(c[136:])&resume != 0:
		return x86Traps[le.Uint64(c[160:])], le.Uint64(c[176:])
	case a == X86 && le.Uint32(c[64:])&resume != 0:
		return x86Traps[uint64(le.Uint32(c[48:]))], uint64(le.Uint32(c[84:]))
	case a == ARM64:
		address = le.Uint64(stack[304:]) // siginfo_t comes first, but is only filled for a handler with SA_SIGINFO
		if le.Uint32(stack) == segv && int32(le.Uint32(stack[8:])) > 0 && le.Uint64(stack[16:]) == address {
			return PageFault, address
		}
	}
	return NoTrap, 0
}

// FaultSignal returns the signal number for a frame in which SignalFault has found a trap, or 0 if the frame does not record it. Only a
// handler with SA_SIGINFO gets a siginfo_t, so its address has to agree with the saved registers.
func (a *Arch) FaultSignal(sp uint64, stack []byte) uint32 {
	const x64Info, maxSignal = 304, 31
	le := binary.LittleEndian
	trap, address := a.SignalFault(sp, stack)
	switch {
	case trap != NoTrap && a == ARM64:
		return le.Uint32(stack)
	case trap == NoTrap || a != X64 || len(stack) < x64Info+24:
		return 0
	case trap != PageFault:
		address, _ = a.SignalFrame(sp, stack).Value(a.PC)
	}
	info := stack[x64Info:]
	signal, code := le.Uint32(info), int32(le.Uint32(info[8:]))
	if signal > maxSignal || code <= 0 || le.Uint64(info[16:]) != address {
		return 0
	}
	return signal
}
