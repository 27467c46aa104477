package pclntab

import "strings"

// A Role says how a function of the runtime differs from others when a stack is unwound. Roles go by name, because the numbers that
// the table has for such functions change between versions, and because DWARF and Breakpad files have only the names.
//
// Sources: Go, src/runtime/asm_amd64.s and its relatives, sys_linux_amd64.s, and resolveInternal in traceback.go.
type Role int

// The roles.
const (
	Ordinary     Role = iota
	Outermost         // starts a goroutine or a thread
	Scheduler         // selects the next goroutine, so the thread has given up the last one
	Injected          // a signal handler has faked its call, so the address in its caller is exact
	Handler           // the kernel calls it for a signal
	SystemStack       // calls a function on the system stack, and returns
	Yield             // calls a function on the system stack, and never returns
	CallsC            // calls C on the system stack
	Placeholder       // stands for SystemStack or CallsC on the stack of the goroutine
	CalledByC         // saves the registers of C
	Callback          // goes back from the system stack to the stack of the goroutine
	FramePointer      // changes the stack pointer, so only the frame pointer leads to its caller
	Lost              // changes the stack pointer, and leaves no way back
)

// RoleOf returns the role of a function, by its name and its source file.
func RoleOf(name, file string) Role {
	if !strings.HasPrefix(name, "runtime.") && name != "time.now" && name != "crosscall2" {
		return Ordinary
	}
	name = strings.TrimSuffix(name, ".abi0")
	// Between its two calling conventions, the compiler generates wrappers with the same names.
	if strings.HasSuffix(file, ".s") {
		return assemblyRoles[name]
	}
	if strings.HasSuffix(file, ".go") {
		return goRoles[name]
	}
	return Ordinary
}

var goRoles = map[string]Role{"runtime.schedule": Scheduler, "runtime.execute": Scheduler, "runtime.sigpanic": Injected}

var assemblyRoles = map[string]Role{
	"runtime.goexit": Outermost, "runtime.mstart": Outermost, "runtime.rt0_go": Outermost,
	"runtime.asyncPreempt": Injected, "runtime.sigpanic0": Injected,
	"runtime.sigtramp":    Handler,
	"runtime.systemstack": SystemStack, "runtime.systemstack_switch": Placeholder,
	"runtime.mcall": Yield, "runtime.morestack": Yield,
	"runtime.asmcgocall":  CallsC,
	"crosscall2":          CalledByC,
	"runtime.cgocallback": Callback,
	"runtime.nanotime1":   FramePointer, "runtime.walltime": FramePointer, "time.now": FramePointer, "runtime.vgetrandom1": FramePointer,
	"runtime.sigfwd": FramePointer, "runtime.callCgoMmap": FramePointer, "runtime.callCgoMunmap": FramePointer,
	"runtime.callCgoSigaction": FramePointer, "runtime.switchToCrashStack0": Lost, "runtime.clone": Lost,
}
