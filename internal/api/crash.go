package api

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/sys/lazyre"
)

// A Crash is the body of POST /api/v1/symbolicate: the part of a dump or crash report that is needed to compute its stacks.
type Crash struct {
	System  SystemInfo    `json:"system_info"`
	Info    CrashInfo     `json:"crash_info,omitzero"`
	Modules []CrashModule `json:"modules"`
	Threads []CrashThread `json:"threads"`

	// Parts divides the threads of a log with several crashes. The command does not send it, and a node ignores it.
	Parts []CrashPart `json:"parts,omitempty"`
	// ThrowInfo is the address at which an image describes the type of the C++ exception. The node looks it up.
	ThrowInfo Hex `json:"throw_info,omitempty"`

	// Unwound says that the frames come from an earlier response for a dump, so they depend on the files that were available then.
	Unwound bool `json:"unwound,omitempty"`

	// Notes say what the file lacks, and how to get it, such as "the log has no base address of app.dll".
	Notes []string `json:"notes,omitempty"`

	// Product and Version select the build of modules without an id.
	Product string `json:"product,omitempty"`
	Version string `json:"version,omitempty"`
	// Context asks for this many lines of source before and after the line of each frame.
	Context int `json:"context,omitempty"`

	// Trace is the text around the frames, if the crash is a stack trace of .NET. It is not sent.
	Trace *Trace `json:"-"`
}

// A Trace is a text in which a file and a line can replace each token, so that it equals the output of the runtime with PDBs.
type Trace struct {
	Text   string
	Tokens []TraceToken // in the order of the text
}

// A TraceToken is the place of a text such as Shop.dll:token 0x6000003+0xc.
type TraceToken struct {
	From, To      int // offsets in the text
	Thread, Frame int // indexes in the crash
}

// SystemInfo describes the machine of a crash, in the words of rust-minidump.
type SystemInfo struct {
	OS  string `json:"os,omitempty"`       // Windows NT, Linux, Android, Mac OS X or iOS
	CPU string `json:"cpu_arch,omitempty"` // x86, amd64 or arm64

	Version string `json:"os_ver,omitempty"` // of the system, such as 10.0.19045
}

// CrashInfo says why a process crashed.
type CrashInfo struct {
	Type    string `json:"type,omitempty"`            // such as EXCEPTION_ACCESS_VIOLATION_WRITE
	Address *Hex   `json:"address,omitempty"`         // where the fault occurred
	Thread  *int   `json:"crashing_thread,omitempty"` // index in the threads
	Cause   Cause  `json:"cause,omitzero"`
	// ExceptionFrame is the Frame of the StackException that the node has chosen as the cause.
	ExceptionFrame Hex `json:"exception_frame,omitempty"`

	Time time.Time `json:"time,omitzero"` // of the crash, if the file records it
	// FileTime is when the file was last written, if it records no Time. Only the command knows it.
	FileTime time.Time `json:"file_time,omitzero"`
}

// A CrashModule is an image that the process had loaded.
type CrashModule struct {
	Name    string      `json:"name"`              // base name
	Base    Hex         `json:"base,omitempty"`    // the address in the process from which offsets count
	Size    Hex         `json:"size,omitempty"`    // 0 if the report does not tell
	Keys    []ModuleKey `json:"keys,omitempty"`    // none if the report has no id of it
	System  bool        `json:"system,omitempty"`  // as in ModuleReport
	Vendor  bool        `json:"vendor,omitempty"`  // as in ModuleReport
	Problem string      `json:"problem,omitempty"` // why it has no keys
	// File selects among the builds of a module without keys. It is the path of a pushed file, optionally after its package ID and a slash.
	File string `json:"file,omitempty"`
	// Timestamp is from the header of a Windows image. It selects the build of a module without keys. 0 if the report does not tell.
	Timestamp uint32 `json:"timestamp,omitempty"`
	// Anchor is a linked address within its code that belongs to no function: the header of Dart's instructions. It selects among the
	// builds of a module without keys. 0 if the report does not tell.
	Anchor Hex `json:"anchor,omitempty"`
	// Managed marks an assembly of .NET. Its frames have a Token, so only its portable PDB has their lines.
	Managed bool `json:"managed,omitempty"`
	// Absolute says that the offsets of its frames are addresses that the linker has assigned, as in firmware.
	Absolute bool `json:"absolute,omitempty"`
	// Unloaded says that the process had unloaded it before the dump, so its frames are guesses.
	Unloaded bool `json:"unloaded,omitempty"`
	// CodeStart and CodeEnd are the offsets between which all its executable memory lies. Both are 0 if the dump does not tell.
	CodeStart Hex `json:"code_start,omitempty"`
	CodeEnd   Hex `json:"code_end,omitempty"`
	// Gaps lists the offsets between its segments, in ascending order. Other modules and JIT-compiled code may be mapped there.
	Gaps []ModuleGap `json:"gaps,omitempty"`
	// Rules are from a file of the sender, by rising offset. They cover all addresses in the registers and stacks of the crash.
	// The node uses them if the cluster lacks the image.
	Rules []CrashRule `json:"rules,omitempty"`
	// Exports are from the image in a full dump, by rising offset. The command does not send them.
	Exports []CrashExport `json:"exports,omitempty"`
	// Path is the file that a dump names. It stays on the machine that reads the dump.
	Path string `json:"-"`
}

// A ModuleGap is a range of offsets that don't belong to the module. End is exclusive.
type ModuleGap struct {
	Start Hex `json:"start"` // the first offset
	End   Hex `json:"end"`   // the offset after the last one
}

// A CrashExport names the exported function that contains one byte of code.
type CrashExport struct {
	Offset Hex    `json:"offset"` // from the base of the module
	Name   string `json:"name"`   // of the function
}

// ExportAt returns the name that Exports has for an offset, or an empty text.
func (m *CrashModule) ExportAt(offset uint64) string {
	if i, ok := slices.BinarySearchFunc(m.Exports, Hex(offset), func(e CrashExport, at Hex) int { return cmp.Compare(e.Offset, at) }); ok {
		return m.Exports[i].Name
	}
	return ""
}

// A CrashRule describes one byte of code.
type CrashRule struct {
	Offset Hex    `json:"offset"`         // from the base of the module
	Rule   []byte `json:"rule,omitempty"` // as package cfi encodes it
	Call   bool   `json:"call,omitempty"` // it is the last byte of a call
}

// A ModuleKey is a key under which the cluster may have a file of a module.
type ModuleKey struct {
	Role KeyRole `json:"role"`
	Q    string  `json:"q"` // as in FindQuery
}

// A CrashThread has either the frames that a report lists, or the registers and the stack from a dump.
type CrashThread struct {
	ID     uint64       `json:"id,omitempty"`   // the thread ID in the process
	Name   string       `json:"name,omitempty"` // the thread's name, if it has one
	Frames []CrashFrame `json:"frames,omitempty"`
	// Incomplete says why Frames is not the whole stack.
	Incomplete string `json:"incomplete,omitempty"`

	Registers map[string]Hex `json:"registers,omitempty"` // named as by rust-minidump. On arm64, vg is the SVE vector length in 8-byte units
	StackAt   Hex            `json:"stack_at,omitempty"`  // the address of Stack
	Stack     []byte         `json:"stack,omitempty"`     // the memory of the stack
	Cut       bool           `json:"cut,omitempty"`       // the dump or the sender has left out the outer part of the stack
	// Interrupted is the stack of the code that a signal interrupted, if the handler runs on an alternate stack.
	InterruptedAt Hex    `json:"interrupted_at,omitempty"`
	Interrupted   []byte `json:"interrupted,omitempty"`
	// Exceptions lie on the stack, the innermost first.
	Exceptions []StackException `json:"exceptions,omitempty"`
	// Go is set if the runtime of Go knows the thread.
	Go *GoThread `json:"go,omitempty"`
}

// A GoThread says where a thread has switched between the stack of its goroutine and the system stack, on which C code and parts of
// Go's runtime run.
type GoThread struct {
	G    Hex `json:"g,omitempty"`    // the address of the runtime's record of the goroutine; 0 if the thread runs none
	Low  Hex `json:"low,omitempty"`  // Low and High are the bounds of the stack of the goroutine
	High Hex `json:"high,omitempty"` // the upper bound
	// PC, SP and LR are the registers with which the goroutine has last left its stack.
	PC       Hex `json:"pc,omitempty"`
	SP       Hex `json:"sp,omitempty"`
	LR       Hex `json:"lr,omitempty"`
	SystemSP Hex `json:"system_sp,omitempty"` // where the thread has last left the system stack
	// Stack is the stack that the thread has left.
	StackAt Hex    `json:"stack_at,omitempty"`
	Stack   []byte `json:"stack,omitempty"`
}

// LastException is the name of the stack that threw the exception, in a report of Apple. The crashing thread then only aborts.
const LastException = "Last Exception Backtrace"

// EndsEarly is CrashThread.Incomplete for a stack whose last frames in a text do not show the start of a thread. The node removes it if
// the symbols show that start.
const EndsEarly = "the stack ends before the start of its thread"

// firstFunction matches a name as debuggers and reports print it: it may follow its module, and precede its parameters or its file.
var firstFunction = lazyre.New(`^(?:\S+!)?(?:w?(?:main|WinMain)(?:CRTStartup)?|_start|(?:__GI_)?_*clone3?|_*start_(?:wq)?thread|thread_start|` +
	`_dispatch_sig_thread|__libc_(?:init|start_\w+)|[_@]*(?:BaseThreadInitThunk|RtlUserThreadStart)|runtime\.goexit(?:\.abi0)?|~StubRoutines::call_stub)(?:$|[ (@])`)

// IsFirstFunction reports whether a stack that ends with a function has all calls of the program, because only the system calls it.
func IsFirstFunction(name string) bool { return firstFunction().MatchString(name) }

// WithFrames returns the crash with the frames of its stacks instead of registers and memory. It needs the Stacks that this process
// has computed, because JSON lacks the origins of the frames.
func (c Crash) WithFrames(s *Stacks) *Crash {
	c.Unwound = c.Unwound || slices.ContainsFunc(c.Threads, func(t CrashThread) bool { return len(t.Registers) > 0 })
	c.Threads, c.Parts, c.Modules = nil, nil, slices.Clone(c.Modules)
	for i := range c.Modules {
		c.Modules[i].Rules, c.Modules[i].Exports = nil, nil
	}
	for _, stack := range s.Threads {
		t := CrashThread{ID: stack.ID, Name: stack.Name, Incomplete: stack.Incomplete}
		for _, f := range stack.Frames {
			t.Frames = append(t.Frames, f.Origin)
		}
		c.Threads = append(c.Threads, t)
	}
	return &c
}

// A CrashFrame is a frame that a report lists.
type CrashFrame struct {
	Module int `json:"module"` // index in the modules, or -1
	// Offset counts from the base of the module, or from Symbol if that is set. Without a module, it is an address.
	Offset Hex    `json:"offset"`
	Symbol string `json:"symbol,omitempty"`
	// Token is the metadata token of a method of .NET, and Offset is then an offset in IL code. Function must be the name that the
	// runtime has printed, because its end says which method of a state machine has the offset.
	Token Hex `json:"token,omitempty"`
	// Starter says that the frame starts the state machine of an async method. Other frames with its Token run within the machine.
	Starter bool `json:"starter,omitempty"`
	// Linked says that Offset is an address as the linker assigned it, which includes the base that the file asks for.
	Linked bool `json:"linked,omitempty"`
	// Within is set if the report counts from the code of the module instead of its base. Offset is then only a guess.
	Within CodeRange `json:"within,omitzero"`
	// Return marks a return address. It follows the call, so the node looks up the byte before it.
	Return bool `json:"return,omitempty"`
	// Either says that the report does not tell whether Offset is a return address. Return has the more likely meaning.
	Either bool `json:"either,omitempty"`
	// Function, File and Line are in the report. They are shown if the cluster has no symbols.
	Function string `json:"function,omitempty"`
	File     string `json:"file,omitempty"`
	Line     uint32 `json:"line,omitempty"`
	// Text is a line within the stack that could not be read. The frame then has no module and no offset.
	Text string `json:"text,omitempty"`
	// Guess says why the frame may be wrong.
	Guess string `json:"guess,omitempty"`
	// Scanned says that an earlier answer had the frame with TrustScan.
	Scanned bool `json:"scanned,omitempty"`
}

// A CodeRange is a place in the section .text of an ELF file, or in the mapping of an executable segment. The size tells which.
type CodeRange struct {
	Size   Hex `json:"size"`   // of the section or the mapping
	Offset Hex `json:"offset"` // from its start
}

// UnnamedProgram is the name of the module for addresses in a program that is not position-independent, if the report does not name it.
// The node looks for it among the files of the product and version.
const UnnamedProgram = "unnamed-program"

// Hex is written as a text such as "0x1f", because JavaScript rounds large numbers.
type Hex uint64

// String returns the number as JSON has it.
func (h Hex) String() string { return "0x" + strconv.FormatUint(uint64(h), 16) }

// MarshalText implements encoding.TextMarshaler.
func (h Hex) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Hex) UnmarshalText(text []byte) error {
	digits, ok := strings.CutPrefix(strings.ToLower(string(text)), "0x")
	n, err := strconv.ParseUint(digits, 16, 64)
	if !ok || err != nil {
		return fmt.Errorf("found %.40q, expected a hexadecimal number such as \"0x1f\"", text)
	}
	*h = Hex(n)
	return nil
}

// CPUNames has the names of rust-minidump for the names of processors in reports, in lower case.
var CPUNames = map[string]string{"arm": "arm", "arm64": "arm64", "arm-64": "arm64", "x86": "x86", "x64": "amd64", "x86_64": "amd64", "x86-64": "amd64"}
