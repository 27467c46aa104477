package api

// Stacks answers a Crash. It follows the JSON of rust-minidump's minidump-stackwalk. docs/api.md lists the additions.
type Stacks struct {
	Status      string          `json:"status"` // always OK
	System      SystemInfo      `json:"system_info"`
	Info        CrashInfo       `json:"crash_info"`
	Crashing    *CrashingThread `json:"crashing_thread,omitempty"`
	ThreadCount int             `json:"thread_count"` // number of threads
	Threads     []Stack         `json:"threads"`
	Modules     []StackModule   `json:"modules"`
	Build       CrashedBuild    `json:"build,omitzero"`
	Signature   Signature       `json:"signature,omitzero"`
	// Certain is true if it is true for all threads.
	Certain bool `json:"certain"`
	// Notes are those of the Crash, and advice of the node.
	Notes []string `json:"notes,omitempty"`
	// Advisories have the parts of notes and guesses that end with a remedy.
	Advisories Advisories `json:"advisories,omitempty"`
	// Behind says why a retry may find symbols that are missing now, such as that there is no leader.
	Behind string `json:"behind,omitempty"`
	// Pending is true if the symbols of a module were not ready in time. The node still prepares them, so a retry may find them.
	Pending bool `json:"pending,omitempty"`
}

// FirstOutside returns the first frame that is Outside and no guess, or nil. Such a frame makes the result an error.
func (s *Stacks) FirstOutside() *Frame {
	for _, t := range s.Threads {
		for i := range t.Frames {
			if f := &t.Frames[i]; f.Outside && f.Guess == "" {
				return f
			}
		}
	}
	return nil
}

// A CrashingThread repeats the thread that crashed.
type CrashingThread struct {
	Index int `json:"threads_index"` // its position in the list of threads
	Stack
}

// A Stack has the frames of a thread, the innermost first.
type Stack struct {
	ID         uint64  `json:"thread_id,omitempty"`   // the thread ID in the process
	Name       string  `json:"thread_name,omitempty"` // the thread's name, if it has one
	FrameCount int     `json:"frame_count"`           // number of frames
	Frames     []Frame `json:"frames"`
	Truncated  bool    `json:"truncated,omitempty"`  // frames may be missing
	Incomplete string  `json:"incomplete,omitempty"` // why, if Truncated is true
	// Certain is true if the stack is whole, and none of its frames is doubtful.
	Certain bool `json:"certain"`
}

// Trust says how a frame was found.
type Trust string

// Ways to find a frame, from the most to the least reliable.
const (
	TrustContext      Trust = "context"       // the registers in the dump
	TrustPrewalked    Trust = "prewalked"     // the report lists it
	TrustCFI          Trust = "cfi"           // the unwind tables of a module
	TrustFramePointer Trust = "frame_pointer" // the chain of frame pointers
	TrustScan         Trust = "scan"          // a value on the stack looks like a return address: a guess
)

// A Frame is a call that has not returned. Its place is in the outer function; Inlines has the places within inlined calls.
type Frame struct {
	Frame          int    `json:"frame"` // its number, counted from 0 for the innermost
	Trust          Trust  `json:"trust"`
	Offset         Hex    `json:"offset"` // the address in the process
	Module         string `json:"module,omitempty"`
	ModuleOffset   *Hex   `json:"module_offset,omitempty"`   // from the base of the module
	FunctionOffset *Hex   `json:"function_offset,omitempty"` // from the start of the function
	Token          Hex    `json:"token,omitempty"`           // of a method of .NET. FunctionOffset is then an offset in IL code
	Place
	Inlines        []Place  `json:"inlines,omitempty"` // the innermost first
	Folded         []string `json:"folded,omitempty"`  // other functions with the same code; the frame may be any of them
	MissingSymbols bool     `json:"missing_symbols"`   // no symbols were found for the frame
	// IncompleteSymbols says that StackModule.Why has a problem, so inlined calls may be missing, and the line may belong to one of them.
	IncompleteSymbols bool `json:"incomplete_symbols,omitempty"`
	// Foreign says that the module is a part of the system or a runtime.
	Foreign bool `json:"foreign,omitempty"`
	// Export is the exported function that contains a frame without a Function. The command finds it in a library of its machine, so
	// no signature uses it.
	Export string `json:"export,omitempty"`
	// Problem says why a frame has no line, although its module has lines.
	Problem string `json:"problem,omitempty"`
	// Outside says that the build that was selected for a crash without IDs has no code at the address. Problem has the details.
	Outside bool `json:"outside,omitempty"`
	// Guess says why the frame may not be in the stack, or may not be called by the next frame.
	Guess string `json:"guess,omitempty"`
	// Other is the innermost place if the address has the other meaning of CrashFrame.Either. It is nil if both agree.
	Other *Place `json:"other,omitempty"`
	// Interrupted says that a signal or an exception has interrupted this frame, so the frames before it belong to a handler.
	Interrupted bool `json:"interrupted,omitempty"`
	// Text is a line of the report that could not be read. The frame then has nothing else.
	Text string `json:"text,omitempty"`

	Origin CrashFrame `json:"-"` // see Crash.WithFrames
}

// Certain reports whether the frame has no mark of doubt. A frame without symbols is certain, because its address is right.
func (f *Frame) Certain() bool {
	return f.Guess == "" && f.Other == nil && f.Text == "" && f.Problem == "" && len(f.Folded) == 0 && !f.IncompleteSymbols
}

// A Place is a line in a function.
type Place struct {
	Function string   `json:"function,omitempty"`   // the function's name
	File     string   `json:"file,omitempty"`       // path of the source file
	Line     uint32   `json:"line,omitempty"`       // counted from 1
	Source   *Excerpt `json:"source,omitempty"`     // if the Crash asks for context, and a package has the file
	URL      string   `json:"source_url,omitempty"` // of the line in the repository, if the push has recorded one
	// Excluded says that one of the user's rules matches the call, so it is not application code.
	Excluded bool `json:"excluded,omitempty"`
}

// An Excerpt has lines of a source file.
type Excerpt struct {
	First uint32   `json:"first_line"` // number of the first line
	Lines []string `json:"lines"`      // the text of each line
}

// A StackModule says whether the stacks use symbols of a module. If no stack reaches it, both flags are false. Both are true for a
// .NET assembly if some lines are withheld, because the pushed build differs or several builds disagree.
type StackModule struct {
	Filename       string `json:"filename"`             // of the executable or library
	Base           Hex    `json:"base_addr"`            // the address at which it was loaded
	End            Hex    `json:"end_addr"`             // the address after its last byte
	CodeID         string `json:"code_id,omitempty"`    // identifies the binary
	DebugFile      string `json:"debug_file,omitempty"` // name of its debug symbols
	DebugID        string `json:"debug_id,omitempty"`   // identifies its debug symbols
	LoadedSymbols  bool   `json:"loaded_symbols"`       // its symbols were used
	MissingSymbols bool   `json:"missing_symbols"`      // its symbols were needed, but not found
	// Pushed says that a package of a product has the module. It is unknown for libraries of the system that no stack reaches.
	Pushed bool `json:"pushed,omitempty"`
	// Pending says that the node still downloads or indexes a file of the module, so its symbols are only missing in this answer.
	Pending bool `json:"pending,omitempty"`
	// MissingRules says that a frame of a dump is in the module, and that its caller may be a guess because the image is missing.
	MissingRules bool `json:"missing_rules,omitempty"`
	// Why says which files of the module are missing, and why, as `symkeep find` does. It is nil if none is missing.
	Why *ModuleReport `json:"why,omitempty"`
	// Builds lists the newest builds with the name of a module without an id, if product and version do not select exactly one.
	Builds []ModuleBuild `json:"builds,omitempty"`
}
