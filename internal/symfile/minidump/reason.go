package minidump

import (
	"fmt"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// An exception is a MINIDUMP_EXCEPTION. On other systems than Windows, code and flags are the signal and its si_code, or the
// Mach exception and its first code.
type exception struct {
	code, flags uint32
	address     uint64
	params      []uint64
}

const (
	accessViolation = 0xc0000005
	inPageError     = 0xc0000006
	fastFail        = 0xc0000409
	cxxException    = 0xe06d7363
	dumpRequested   = 0xffffffff // Breakpad on Linux
	macSimulated    = 0x43507378 // Crashpad
	macUncaught     = 0x43506e78 // Crashpad on iOS
)

// reason describes the exception in the words of rust-minidump. Rare codes are given as numbers.
func (e exception) reason(os OS, arch string) string {
	switch os {
	case Windows:
		return e.windowsReason()
	case MacOS, IOS:
		return e.machReason(arch)
	case Linux, Android:
		if e.code == dumpRequested {
			return "DUMP_REQUESTED"
		}
		return cfi.SignalReason(e.code, int32(e.flags))
	}
	return e.unknownReason()
}

func (e exception) unknownReason() string { return "unknown " + hex(e.code) + " / " + hex(e.flags) }

// faultAddress returns the address that could not be accessed, or else the address of the instruction.
func (e exception) faultAddress(os OS) uint64 {
	if os == Windows && (e.code == accessViolation || e.code == inPageError) && len(e.params) >= 2 {
		return e.params[1]
	}
	return e.address
}

func (e exception) windowsReason() string {
	name, known := windowsCodes[e.code]
	switch {
	case !known:
		return "unknown " + hex(e.code)
	case len(e.params) == 0:
		return name
	}
	access := map[uint64]string{0: "_READ", 1: "_WRITE", 8: "_EXEC"}[e.params[0]]
	switch {
	case e.code == accessViolation:
		return name + access
	case e.code == inPageError && len(e.params) >= 3:
		return name + access + " / " + nameOrHex(windowsCodes, uint32(e.params[2]))
	case e.code == fastFail:
		return "EXCEPTION_STACK_BUFFER_OVERRUN / " + nameOrHex(fastFailCodes, uint32(e.params[0]))
	}
	return name
}

func (e exception) machReason(arch string) string {
	switch e.code {
	case macSimulated:
		return "Simulated Exception"
	case macUncaught:
		return "EXC_SOFTWARE / UNCAUGHT_NS_EXCEPTION"
	}
	kind, known := machExceptions[e.code]
	if !known {
		return e.unknownReason()
	}
	code, ofCPU := e.flags, kind.x86
	if kind.typed {
		code >>= 29
	}
	if strings.HasPrefix(arch, symfile.ArchARM) {
		ofCPU = kind.arm
	}
	if name, ok := kind.common[code]; ok {
		return kind.name + " / " + name
	}
	return kind.name + " / " + nameOrHex(ofCPU, e.flags)
}

func hex(code uint32) string { return fmt.Sprintf("0x%08x", code) }

func nameOrHex(names map[uint32]string, code uint32) string {
	if name, ok := names[code]; ok {
		return name
	}
	return hex(code)
}

// Sources: winnt.h, ntstatus.h and delayimp.h.
var windowsCodes = map[uint32]string{
	0x0517a7ed: "Simulated Exception",
	0x4000001e: "STATUS_WX86_SINGLE_STEP",
	0x4000001f: "STATUS_WX86_BREAKPOINT",
	0x40000015: "STATUS_FATAL_APP_EXIT",
	0x40010005: "DBG_CONTROL_C",
	0x80000001: "EXCEPTION_GUARD_PAGE",
	0x80000002: "EXCEPTION_DATATYPE_MISALIGNMENT",
	0x80000003: "EXCEPTION_BREAKPOINT",
	0x80000004: "EXCEPTION_SINGLE_STEP",
	0x80000007: "STATUS_WAKE_SYSTEM_DEBUGGER",
	0xc0000005: "EXCEPTION_ACCESS_VIOLATION",
	0xc0000006: "EXCEPTION_IN_PAGE_ERROR",
	0xc0000008: "EXCEPTION_INVALID_HANDLE",
	0xc000000d: "STATUS_INVALID_PARAMETER",
	0xc000000e: "STATUS_NO_SUCH_DEVICE",
	0xc0000017: "STATUS_NO_MEMORY",
	0xc000001d: "EXCEPTION_ILLEGAL_INSTRUCTION",
	0xc0000022: "STATUS_ACCESS_DENIED",
	0xc0000025: "EXCEPTION_NONCONTINUABLE_EXCEPTION",
	0xc0000026: "EXCEPTION_INVALID_DISPOSITION",
	0xc0000028: "STATUS_BAD_STACK",
	0xc000007b: "STATUS_INVALID_IMAGE_FORMAT",
	0xc000007f: "STATUS_DISK_FULL",
	0xc000008c: "EXCEPTION_BOUNDS_EXCEEDED",
	0xc000008d: "EXCEPTION_FLT_DENORMAL_OPERAND",
	0xc000008e: "EXCEPTION_FLT_DIVIDE_BY_ZERO",
	0xc000008f: "EXCEPTION_FLT_INEXACT_RESULT",
	0xc0000090: "EXCEPTION_FLT_INVALID_OPERATION",
	0xc0000091: "EXCEPTION_FLT_OVERFLOW",
	0xc0000092: "EXCEPTION_FLT_STACK_CHECK",
	0xc0000093: "EXCEPTION_FLT_UNDERFLOW",
	0xc0000094: "EXCEPTION_INT_DIVIDE_BY_ZERO",
	0xc0000095: "EXCEPTION_INT_OVERFLOW",
	0xc0000096: "EXCEPTION_PRIV_INSTRUCTION",
	0xc000009a: "STATUS_INSUFFICIENT_RESOURCES",
	0xc000009c: "STATUS_DEVICE_DATA_ERROR",
	0xc00000c4: "STATUS_UNEXPECTED_NETWORK_ERROR",
	0xc00000fd: "EXCEPTION_STACK_OVERFLOW",
	0xc0000135: "STATUS_DLL_NOT_FOUND",
	0xc0000139: "STATUS_ENTRYPOINT_NOT_FOUND",
	0xc0000142: "STATUS_DLL_INIT_FAILED",
	0xc0000185: "STATUS_IO_DEVICE_ERROR",
	0xc0000194: "EXCEPTION_POSSIBLE_DEADLOCK",
	0xc00001a5: "STATUS_INVALID_EXCEPTION_HANDLER",
	0xc000020c: "STATUS_CONNECTION_DISCONNECTED",
	0xc0000264: "STATUS_RESOURCE_NOT_OWNED",
	0xc000027b: "STATUS_STOWED_EXCEPTION",
	0xc00002b4: "STATUS_FLOAT_MULTIPLE_FAULTS",
	0xc00002b5: "STATUS_FLOAT_MULTIPLE_TRAPS",
	0xc0000374: "STATUS_HEAP_CORRUPTION",
	0xc0000409: "STATUS_STACK_BUFFER_OVERRUN",
	0xc0000417: "STATUS_INVALID_CRUNTIME_PARAMETER",
	0xc000041d: "STATUS_FATAL_USER_CALLBACK_EXCEPTION",
	0xc0000420: "STATUS_ASSERTION_FAILURE",
	0xc0000421: "STATUS_VERIFIER_STOP",
	0xc0000602: "STATUS_FAIL_FAST_EXCEPTION",
	0xc06d007e: "FACILITY_VISUALCPP / ERROR_MOD_NOT_FOUND",
	0xc06d007f: "FACILITY_VISUALCPP / ERROR_PROC_NOT_FOUND",
	0xcfffffff: "STATUS_APPLICATION_HANG",
	0xe0000008: "Out of Memory",
	0xe0434352: "MANAGED_EXCEPTION_CODE_V4",
	0xe06d7363: "Unhandled C++ Exception",
}

// fastFailCodes has the arguments of __fastfail that programs and their runtime use. Source: winnt.h.
var fastFailCodes = map[uint32]string{
	0:  "FAST_FAIL_LEGACY_GS_VIOLATION",
	1:  "FAST_FAIL_VTGUARD_CHECK_FAILURE",
	2:  "FAST_FAIL_STACK_COOKIE_CHECK_FAILURE",
	3:  "FAST_FAIL_CORRUPT_LIST_ENTRY",
	4:  "FAST_FAIL_INCORRECT_STACK",
	5:  "FAST_FAIL_INVALID_ARG",
	6:  "FAST_FAIL_GS_COOKIE_INIT",
	7:  "FAST_FAIL_FATAL_APP_EXIT",
	8:  "FAST_FAIL_RANGE_CHECK_FAILURE",
	10: "FAST_FAIL_GUARD_ICALL_CHECK_FAILURE",
	13: "FAST_FAIL_INVALID_SET_OF_CONTEXT",
	14: "FAST_FAIL_INVALID_REFERENCE_COUNT",
	18: "FAST_FAIL_INVALID_JUMP_BUFFER",
	21: "FAST_FAIL_INVALID_EXCEPTION_CHAIN",
	28: "FAST_FAIL_INVALID_BUFFER_ACCESS",
	29: "FAST_FAIL_INVALID_BALANCED_TREE",
	35: "FAST_FAIL_UNEXPECTED_HEAP_EXCEPTION",
	36: "FAST_FAIL_INVALID_LOCK_STATE",
	50: "FAST_FAIL_HEAP_METADATA_CORRUPTION",
	57: "FAST_FAIL_CONTROL_INVALID_RETURN_ADDRESS",
	71: "FAST_FAIL_ASAN_ERROR",
	72: "FAST_FAIL_CLR_EXCEPTION_AOT",
}

// Sources: exception_types.h, kern_return.h, exc_resource.h, exc_guard.h and the exception.h of each processor, in XNU.
var machExceptions = map[uint32]struct {
	name             string
	typed            bool // the top three bits of the code are its type
	common, x86, arm map[uint32]string
}{
	1: {name: "EXC_BAD_ACCESS",
		common: map[uint32]string{1: "KERN_INVALID_ADDRESS", 2: "KERN_PROTECTION_FAILURE", 5: "KERN_FAILURE", 8: "KERN_NO_ACCESS",
			9: "KERN_MEMORY_FAILURE", 10: "KERN_MEMORY_ERROR", 50: "KERN_CODESIGN_ERROR"},
		x86: map[uint32]string{13: "EXC_I386_GPFLT"},
		arm: map[uint32]string{0x101: "EXC_ARM_DA_ALIGN", 0x102: "EXC_ARM_DA_DEBUG", 0x103: "EXC_ARM_SP_ALIGN", 0x105: "EXC_ARM_PAC_FAIL"}},
	2: {name: "EXC_BAD_INSTRUCTION",
		x86: map[uint32]string{1: "EXC_I386_INVOP", 12: "EXC_I386_STKFLT", 13: "EXC_I386_GPFLT", 17: "EXC_I386_ALIGNFLT"},
		arm: map[uint32]string{1: "EXC_ARM_UNDEFINED"}},
	3: {name: "EXC_ARITHMETIC",
		x86: map[uint32]string{1: "EXC_I386_DIV", 2: "EXC_I386_INTO", 5: "EXC_I386_EXTERR", 8: "EXC_I386_SSEEXTERR"},
		arm: map[uint32]string{1: "EXC_ARM_FP_IO", 2: "EXC_ARM_FP_DZ", 3: "EXC_ARM_FP_OF", 4: "EXC_ARM_FP_UF", 5: "EXC_ARM_FP_IX", 6: "EXC_ARM_FP_ID"}},
	4: {name: "EXC_EMULATION"},
	5: {name: "EXC_SOFTWARE", common: map[uint32]string{0x10002: "SIGABRT", 0xdeadc0de: "UNCAUGHT_NS_EXCEPTION"}},
	6: {name: "EXC_BREAKPOINT", x86: map[uint32]string{1: "EXC_I386_SGL", 2: "EXC_I386_BPT"}, arm: map[uint32]string{1: "EXC_ARM_BREAKPOINT"}},
	7: {name: "EXC_SYSCALL"},
	8: {name: "EXC_MACH_SYSCALL"},
	9: {name: "EXC_RPC_ALERT"},
	11: {name: "EXC_RESOURCE", typed: true, common: map[uint32]string{1: "RESOURCE_TYPE_CPU", 2: "RESOURCE_TYPE_WAKEUPS",
		3: "RESOURCE_TYPE_MEMORY", 4: "RESOURCE_TYPE_IO", 5: "RESOURCE_TYPE_THREADS"}},
	12: {name: "EXC_GUARD", typed: true, common: map[uint32]string{0: "GUARD_TYPE_NONE", 1: "GUARD_TYPE_MACH_PORT", 2: "GUARD_TYPE_FD",
		3: "GUARD_TYPE_USER", 4: "GUARD_TYPE_VN", 5: "GUARD_TYPE_VIRT_MEMORY", 6: "GUARD_TYPE_REJECTED_SC"}},
}
