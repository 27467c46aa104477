package minidump

import (
	"fmt"
	"strings"
)

// A BugCheck is the stop code of a Windows blue screen, with its parameters.
type BugCheck struct {
	Code   uint32
	Params [4]uint64
}

// Reason returns the code and its name, and the exception that has led to the bug check, if any.
func (b BugCheck) Reason() string {
	reason := strings.TrimSpace(fmt.Sprintf("bug check %#x %s", b.Code, b.kind().name))
	if code := b.param(b.kind().exception); code != 0 {
		reason += " / " + nameOrHex(windowsCodes, uint32(code))
	}
	return reason
}

// Plain returns the code without the bit which says that the minidump has the registers of the fault.
func (b BugCheck) Plain() uint32 { return b.Code &^ 0x10000000 }

// Accessed returns the address of the failed memory access, and reports whether this kind of bug check records one.
func (b BugCheck) Accessed() (uint64, bool) {
	k := b.kind()
	isMemoryAccess := k.exception == 0 || uint32(b.param(k.exception)) == accessViolation
	return b.param(k.accessed), k.accessed > 0 && isMemoryAccess
}

func (b BugCheck) kind() bugCheckKind { return bugChecks[b.Plain()] }

// param returns the parameter with a one-based number, or 0 if number is 0.
func (b BugCheck) param(number int) uint64 {
	if number == 0 {
		return 0
	}
	return b.Params[number-1]
}

// A bugCheckKind gives a bug check's name, and the one-based numbers of its parameters with a known meaning. 0 means that there is no such
// parameter.
type bugCheckKind struct {
	name                                      string
	exception, instruction, context, accessed int
}

// bugChecks has the codes that drivers commonly cause. Source: Microsoft, "Bug check code reference".
var bugChecks = map[uint32]bugCheckKind{
	0x01:  {name: "APC_INDEX_MISMATCH"},
	0x0a:  {name: "IRQL_NOT_LESS_OR_EQUAL", accessed: 1, instruction: 4},
	0x18:  {name: "REFERENCE_BY_POINTER"},
	0x19:  {name: "BAD_POOL_HEADER"},
	0x1a:  {name: "MEMORY_MANAGEMENT"},
	0x1e:  {name: "KMODE_EXCEPTION_NOT_HANDLED", exception: 1, instruction: 2, accessed: 4},
	0x35:  {name: "NO_MORE_IRP_STACK_LOCATIONS"},
	0x3b:  {name: "SYSTEM_SERVICE_EXCEPTION", exception: 1, instruction: 2, context: 3},
	0x44:  {name: "MULTIPLE_IRP_COMPLETE_REQUESTS"},
	0x4e:  {name: "PFN_LIST_CORRUPT"},
	0x50:  {name: "PAGE_FAULT_IN_NONPAGED_AREA", accessed: 1, instruction: 3},
	0x7e:  {name: "SYSTEM_THREAD_EXCEPTION_NOT_HANDLED", exception: 1, instruction: 2, context: 4},
	0x7f:  {name: "UNEXPECTED_KERNEL_MODE_TRAP"},
	0x8e:  {name: "KERNEL_MODE_EXCEPTION_NOT_HANDLED", exception: 1, instruction: 2},
	0x9f:  {name: "DRIVER_POWER_STATE_FAILURE"},
	0xb8:  {name: "ATTEMPTED_SWITCH_FROM_DPC"},
	0xbe:  {name: "ATTEMPTED_WRITE_TO_READONLY_MEMORY", accessed: 1},
	0xc1:  {name: "SPECIAL_POOL_DETECTED_MEMORY_CORRUPTION"},
	0xc2:  {name: "BAD_POOL_CALLER"},
	0xc4:  {name: "DRIVER_VERIFIER_DETECTED_VIOLATION"},
	0xc5:  {name: "DRIVER_CORRUPTED_EXPOOL", accessed: 1, instruction: 4},
	0xc9:  {name: "DRIVER_VERIFIER_IOMANAGER_VIOLATION"},
	0xca:  {name: "PNP_DETECTED_FATAL_ERROR"},
	0xce:  {name: "DRIVER_UNLOADED_WITHOUT_CANCELLING_PENDING_OPERATIONS", accessed: 1, instruction: 3},
	0xd1:  {name: "DRIVER_IRQL_NOT_LESS_OR_EQUAL", accessed: 1, instruction: 4},
	0xd5:  {name: "DRIVER_PAGE_FAULT_IN_FREED_SPECIAL_POOL", accessed: 1, instruction: 3},
	0xd6:  {name: "DRIVER_PAGE_FAULT_BEYOND_END_OF_ALLOCATION", accessed: 1, instruction: 3},
	0xe2:  {name: "MANUALLY_INITIATED_CRASH"},
	0xe3:  {name: "RESOURCE_NOT_OWNED"},
	0xef:  {name: "CRITICAL_PROCESS_DIED"},
	0xf7:  {name: "DRIVER_OVERRAN_STACK_BUFFER"},
	0xfc:  {name: "ATTEMPTED_EXECUTE_OF_NOEXECUTE_MEMORY", accessed: 1, instruction: 1},
	0x101: {name: "CLOCK_WATCHDOG_TIMEOUT"},
	0x109: {name: "CRITICAL_STRUCTURE_CORRUPTION"},
	0x10d: {name: "WDF_VIOLATION"},
	0x116: {name: "VIDEO_TDR_FAILURE"},
	0x124: {name: "WHEA_UNCORRECTABLE_ERROR"},
	0x133: {name: "DPC_WATCHDOG_VIOLATION"},
	0x139: {name: "KERNEL_SECURITY_CHECK_FAILURE"},
	0x13a: {name: "KERNEL_MODE_HEAP_CORRUPTION"},
	0x1c8: {name: "MANUALLY_INITIATED_POWER_BUTTON_HOLD"},
}
