package minidump

import (
	"bytes"
	"slices"

	"symkeep/internal/symfile"
)

// A Raised is an exception whose record lies on a stack. Its handlers may still be running, but it may also be the remnant of an
// exception that was handled long ago.
type Raised struct {
	WindowsException
	// Frame is an address in the frame of the function that has raised it.
	Frame uint64
	// Registers are those of that function. They are nil if the stack has only the record.
	Registers map[string]uint64
}

// maxRaised bounds the results for one stack.
const maxRaised = 8

// stackMemory is the content of a stack, starting at the stack pointer.
type stackMemory struct {
	at    uint64
	bytes []byte
}

// from returns the memory that starts at addr, or nil if addr is outside the stack.
func (s stackMemory) from(addr uint64) []byte {
	if addr-s.at >= uint64(len(s.bytes)) {
		return nil
	}
	return s.bytes[addr-s.at:]
}

// FilteredExceptions searches a stack for the EXCEPTION_POINTERS that Windows passes to exception filters, and returns their exceptions,
// innermost first. The two pointers must lead to a record and a CONTEXT for the same instruction, higher up on the stack. at is the
// stack's address.
func FilteredExceptions(arch string, at uint64, stack []byte) (found []Raised) {
	l, s := layouts[arch], stackMemory{at, stack}
	for i := 0; l.width > 0 && i+2*l.width <= len(stack) && len(found) < maxRaised; i += l.width {
		record, context := word(stack[i:], l.width), word(stack[i+l.width:], l.width)
		if min(record, context) <= at+uint64(i) || !l.fits(s.from(context)) {
			continue
		}
		e, ok := pendingException(s.from(record), l.width)
		if !ok {
			continue
		}
		pc, sp := l.register(s.from(context), l.counter()), l.register(s.from(context), l.stack)
		const maxBreakpoint = 4 // bytes by which the context may be ahead
		isConsistent := pc-e.address <= maxBreakpoint && sp > context && s.from(sp) != nil
		isDuplicate := slices.ContainsFunc(found, func(r Raised) bool { return r.Frame == sp })
		if isConsistent && !isDuplicate {
			found = append(found, Raised{e.ofWindows(), sp, l.registers(s.from(context))})
		}
	}
	return found
}

// ThrownExceptions searches a stack for the C++ exception records that RaiseException keeps in its frame, and returns them innermost
// first. This also finds exceptions that leave a noexcept function, for which no filter runs. at is the stack's address.
func ThrownExceptions(arch string, at uint64, stack []byte) (found []Raised) {
	width := layouts[arch].width
	for i := 0; width > 0 && i+width <= len(stack) && len(found) < maxRaised; i += width {
		if le.Uint32(stack[i:]) != cxxException {
			continue
		}
		if e, ok := pendingException(stack[i:], width); ok && e.ofWindows().IsThrow() {
			found = append(found, Raised{WindowsException: e.ofWindows(), Frame: at + uint64(i)})
		}
	}
	return found
}

// MayBeCatching reports whether a thread may run destructors or a catch block, during which the frames of the throw are still on its
// stack. The runtime then has a record with STATUS_UNWIND_CONSOLIDATE, except on x86.
func MayBeCatching(arch string, stack []byte) bool {
	return arch == symfile.ArchX86 || bytes.Contains(stack, []byte{0x29, 0, 0, 0x80})
}

// pendingException decodes b as an EXCEPTION_RECORD, and reports whether it is plausible and not yet handled. Windows sets additional
// flags in the record when a handler accepts the exception.
func pendingException(b []byte, width int) (exception, bool) {
	const pendingFlags = 0x01 | 0x08 | 0x10 | 0x80 // noncontinuable, invalid stack, nested call, raised by software
	if len(b) < 8+(3+maxParams)*width {
		return exception{}, false
	}
	code, flags, paramCount := le.Uint32(b), le.Uint32(b[4:]), le.Uint32(b[8+2*width:])
	if code == 0 || flags&^pendingFlags != 0 || paramCount > maxParams {
		return exception{}, false
	}
	const debuggerMessages, threadName = 0x4001, 0x406d1388 // they are never fatal
	e := decodeException(b, width)
	return e, e.code>>16 != debuggerMessages && e.code != threadName
}

// decodeException decodes a whole EXCEPTION_RECORD whose pointers have width bytes.
func decodeException(b []byte, width int) exception {
	e := exception{code: le.Uint32(b), flags: le.Uint32(b[4:]), address: word(b[8+width:], width)}
	for i := range int(min(le.Uint32(b[8+2*width:]), maxParams)) {
		e.params = append(e.params, word(b[8+(3+i)*width:], width))
	}
	return e
}

// word decodes a little-endian integer of width bytes, which is 4 or 8.
func word(b []byte, width int) uint64 {
	if width == 4 {
		return uint64(le.Uint32(b))
	}
	return le.Uint64(b)
}
