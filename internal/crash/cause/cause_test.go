package cause_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/symfile/minidump"
)

func TestOf(t *testing.T) {
	for _, tt := range []struct {
		reason  string
		address api.Hex
		frames  string // a question mark starts a guessed one
		want    string
	}{
		{"SIGSEGV / SEGV_MAPERR", 8, "pay", "null pointer"},
		{"SIGSEGV / SEGV_MAPERR", 0x8000, "pay", "null pointer [guess]"},
		{"SIGSEGV / SEGV_MAPERR", 0x400000, "pay", "invalid memory access"},
		{"SIGSEGV / SEGV_MAPERR", 8, "_int_malloc,pay", "corrupt heap [guess]"},
		{"SIGSEGV / SI_KERNEL", 0, "pay", "invalid memory access [guess]"},
		{"SIGSEGV / SI_KERNEL", 0, "abort,pay", ""},
		{"SIGSEGV", 0x400000, "abort,__cxa_throw,pay", "uncaught exception"},
		{"SIGFPE / FPE_INTDIV", 0x400000, "pay", "division by zero"},
		{"SIGFPE / SI_TKILL", 0x400000, "pay", ""},
		{"EXCEPTION_INT_DIVIDE_BY_ZERO", 0x400000, "pay", "division by zero"},
		{"SIGBUS / BUS_ADRERR", 0x400000, "pay", "memory-mapped file truncated or unavailable"},
		{"SIGILL / ILL_ILLOPN", 0x400000, "pay", "trap or illegal instruction"},
		{"SIGABRT", 0, "abort,std::terminate(),__cxa_pure_virtual,pay", "pure virtual call"},
		{"SIGABRT", 0, "abort,std::terminate(),std::thread::~thread(),pay", "std::thread destroyed without join or detach"},
		{"SIGSEGV", 0, "pay", "null pointer [guess]"},
		{"EXC_BAD_ACCESS / EXC_I386_GPFLT", 0, "pay", "invalid memory access [guess]"},
		{"EXCEPTION_ACCESS_VIOLATION_READ", 0x400000, "catch$0,_CxxThrowException,pay", "invalid memory access"},
		{"AddressSanitizer: stack-overflow", 0x7000000, "pay", "stack overflow"},
		{"SIGABRT", 0, "abort,pay", ""},
		{"SIGABRT", 0, "abort,std::terminate(),pay", ""},
		{"SIGABRT", 0, "abort,my__assert_fail,_assert_valid", ""},
		{"SIGABRT", 0, "abort,__GI___assert_fail,pay", "assertion"},
		{"SIGABRT", 0, "abort,?__assert_fail,pay", "assertion [guess]"},
		{"SIGABRT", 0, "abort,QMessageLogger::fatal(char const*),qt_assert(char const*)", "assertion"},
		{"SIGABRT", 0, "abort,__cxa_throw,pay", "uncaught exception"},
		{"SIGABRT", 0, "abort,__cxa_throw,operator new(unsigned long)", "out of memory"},
		{"SIGABRT", 0, "abort,core::panicking::panic_fmt::h0123456789abcdef", "panic"},
		{"SIGABRT", 0, "runtime.fatalthrow,runtime.throw,runtime.newstack", "stack overflow"},
	} {
		s := api.Stacks{Info: api.CrashInfo{Type: tt.reason, Address: &tt.address, Thread: new(0)}, Threads: make([]api.Stack, 1)}
		for name := range strings.SplitSeq(tt.frames, ",") {
			f := api.Frame{Place: api.Place{Function: strings.TrimPrefix(name, "?")}}
			if f.Function != name {
				f.Trust = api.TrustScan
			}
			s.Threads[0].Frames = append(s.Threads[0].Frames, f)
		}
		if got := cause.Of(api.Cause{}, &s).String(); got != tt.want {
			t.Errorf("%s at %s in %s: cause %q, want %q", tt.reason, tt.address, tt.frames, got, tt.want)
		}
	}
}

func TestLeftoverMessages(t *testing.T) {
	const cxx = "libstdc++.so.6!"
	for _, tt := range []struct {
		source    api.CauseSource
		frames    string // "module!function" or "function"
		wantGuess bool
	}{
		{api.SourceRustPanic, "abort core::panicking::panic_fmt pay", false},
		{api.SourceRustPanic, "on_signal pay", true},
		{api.SourceRustUnwind, "abort core::panicking::panic_cannot_unwind pay", false},
		{api.SourceRustUnwind, "abort core::panicking::panic_fmt pay", true},
		{api.SourceGoPanic, "runtime.fatalpanic runtime.gopanic", false},
		{api.SourceGoPanic, "runtime.fatalthrow main.cleanup runtime.gopanic", true},
		{api.SourceGoFatalError, "runtime.fatalthrow", false},
		{api.SourceGoFatalError, "runtime.fatalpanic", true},
		{api.SourceAbortMessage, "abort on_abort abort libc.so.6! pay", false},
		{api.SourceAbortMessage, "abort __libc_message pay", false},
		{api.SourceAbortMessage, "abort pay", true},
		{api.SourceTerminateHandler, "std::terminate() __cxa_throw pay", false},
		{api.SourceTerminateHandler, "std::terminate() pay", true},
		{api.SourceTerminateHandler, strings.Repeat(cxx+" ", 4) + "pay", false},
		{api.SourceTerminateHandler, strings.Repeat(cxx+" ", 3) + "pay", true},
		{api.SourceAnnotation, "abort pay", false},
		{api.SourceAnnotation, "abort __assert_fail pay", true},
	} {
		s := api.Stacks{Info: api.CrashInfo{Type: "SIGABRT", Thread: new(0)}, Threads: make([]api.Stack, 1)}
		for name := range strings.FieldsSeq(tt.frames) {
			f := api.Frame{Place: api.Place{Function: name}}
			if module, function, ok := strings.Cut(name, "!"); ok {
				f.Module, f.Function = module, function
			}
			s.Threads[0].Frames = append(s.Threads[0].Frames, f)
		}
		if got := cause.Of(api.Cause{Message: "no tea", Source: tt.source}, &s); (got.Guess != "") != tt.wantGuess {
			t.Errorf("%s in %s: cause %s, want a guess: %v", tt.source, tt.frames, got, tt.wantGuess)
		}
	}
}

func TestAddAnnotations(t *testing.T) {
	for _, tt := range []struct{ reason, annotations, want string }{
		{"EXCEPTION_BREAKPOINT", "LOG_FATAL=a.cc:3: Check failed: n.\n", `assertion "a.cc:3: Check failed: n."`},
		{"SIGSEGV / SEGV_MAPERR", "LOG_FATAL=a.cc:3: Check failed: n.", `"a.cc:3: Check failed: n." [guess]`},
		{"DUMP_REQUESTED", "LOG_FATAL=no GPU", `"no GPU" [guess]`},
		{"SIGABRT", "exceptionName=NSRangeException|exceptionReason=index 3", `uncaught exception "NSRangeException: index 3"`},
		{"SIGABRT", "=abort() called|=terminating due to uncaught exception of type a::B: no tea", `uncaught exception "a::B: no tea"`},
		{"SIGABRT", "user=someone|=abort() called", ""},
	} {
		var annotations []minidump.Annotation
		for pair := range strings.SplitSeq(tt.annotations, "|") {
			name, value, _ := strings.Cut(pair, "=")
			annotations = append(annotations, minidump.Annotation{Name: name, Value: value})
		}
		info := api.CrashInfo{Type: tt.reason, Thread: new(0)}
		cause.AddAnnotations(&info, annotations)
		if info.Cause.String() != tt.want {
			t.Errorf("%s with %q: cause %s, want %s", tt.reason, tt.annotations, info.Cause, tt.want)
		}
	}
}

func TestOfDoubtsTexts(t *testing.T) {
	logged := api.Cause{Kind: api.CauseAssertion, Message: "n"}
	for _, tt := range []struct {
		found                api.Cause
		reason, module, want string
	}{
		{logged, "", "libc.so.6", `assertion "n"`},
		{logged, "", "app", `assertion "n" [guess]`},
		{api.Cause{}, "AddressSanitizer: SEGV", "libc.so.6", "null pointer [guess]"},
		{api.Cause{}, "AddressSanitizer: SEGV", "app", "null pointer"},
	} {
		s := api.Stacks{Info: api.CrashInfo{Type: tt.reason, Address: new(api.Hex(7)), Thread: new(0)}, Signature: api.Signature{Frame: 2},
			Threads: []api.Stack{{Frames: []api.Frame{{Module: tt.module}, {Module: "libc.so.6", Interrupted: true}, {Module: tt.module}}}}}
		if got := cause.Of(tt.found, &s).String(); got != tt.want {
			t.Errorf("%q in %s: cause %s, want %s", tt.reason, tt.module, got, tt.want)
		}
	}
}

const assertion = "shop: shop.c:3: pay: Assertion `n > 0' failed."

var logs = []struct{ text, want string }{
	{assertion, `assertion "n > 0"`},
	{assertion + strings.Repeat("\nlistening", 10), `assertion "n > 0" [guess]`},
	{assertion + strings.Repeat("\nlistening", 60), ""},
	{"Abort message: 'the cart is empty'" + strings.Repeat("\nx0 0", 60), `"the cart is empty"`},
	{`Abort message: 'a.c:3: void pay(): assertion "n" failed'`, `assertion "n"`},
	{"Abort message: 'terminating with uncaught exception of type std::out_of_range: vector'", `uncaught std::out_of_range "vector"`},
	{"terminate called after throwing an instance of 'a::B<int>'\nwhat():  no 'tea'", `uncaught a::B<int> "no 'tea'"`},
	{"terminate called after throwing an instance of 'std::bad_alloc'", "out of memory std::bad_alloc"},
	{"pure virtual method called\nterminate called without an active exception", "pure virtual call"},
	{"*** Terminating app due to uncaught exception 'NSRangeException', reason: 'index 3'\nterminating with uncaught exception of type NSException", `uncaught NSRangeException "index 3"`},
	{"double free or corruption (out)", `corrupt heap "double free or corruption (out)"`},
	{"a: malloc.c:2379: sysmalloc: Assertion `top' failed.", "corrupt heap \"malloc.c:2379: sysmalloc: Assertion `top' failed.\""},
	{"a(7,0x1) malloc: *** error for object 0x10: pointer being freed was not allocated", `corrupt heap "pointer being freed was not allocated"`},
	{"*** stack smashing detected ***: terminated", `smashed stack "stack smashing detected"`},
	{"Assertion failed: (n), function pay, file a.c, line 3.", `assertion "(n)"`},
	{"F0101 12:00:00.1 7 a.cc:3] Check failed: n > 0 (0 vs. 0)", `assertion "n > 0 (0 vs. 0)"`},
	{"[a.cc : 46] RAW: Check n failed: no tea", `assertion "n failed: no tea"`},
	{`ASSERT: "n" in file a.cpp, line 3`, `assertion "n"`},
	{"thread 'main' panicked at src/main.rs:2:5:\nno tea", `panic "no tea"`},
	{"thread 'main' panicked at 'no tea', src/main.rs:2:5\nstack backtrace:", `panic "no tea"`},
	{"Shop/Cart.swift:9: Fatal error: Index out of range", `panic "Index out of range"`},
	{"Termination Reason: Namespace SPRINGBOARD, Code 0x8badf00d", `hang "Namespace SPRINGBOARD, Code 0x8badf00d"`},
	{"Termination Reason: Namespace DYLD, Code 1\nLibrary not loaded: a.dylib\nTriggered by Thread: 0\nother", `"Namespace DYLD, Code 1; Library not loaded: a.dylib"`},
	{"Termination Reason: Namespace SIGNAL, Code 6 Abort trap: 6\nother\nApplication Specific Information:\nabort() called\nThread 0 Crashed:", ""},
	{"Application Specific Information:\nBUG IN CLIENT OF LIBDISPATCH: unbalanced call\nThread 0 Crashed:", `"BUG IN CLIENT OF LIBDISPATCH: unbalanced call" [guess]`},
	{"Application Specific Information:\nAssertion failed: (n), function pay, file a.c, line 3.", `assertion "(n)"`},
	{"GLib-CRITICAL **: g_free: assertion 'p' failed\nHealth Check failed: timeout\nmalloc(): 7 calls", ""},
}

func readLog(text string) api.Cause {
	var l cause.Lines
	for line := range strings.SplitSeq(text, "\n") {
		l.Add(line)
	}
	return l.Next("SIGABRT")
}

func TestLines(t *testing.T) {
	for _, tt := range logs {
		if got := readLog(tt.text).String(); got != tt.want {
			t.Errorf("%s\ncause %s, want %s", tt.text, got, tt.want)
		}
	}
}

// FuzzLines checks that a node accepts the cause of every text.
func FuzzLines(f *testing.F) {
	for _, tt := range logs {
		f.Add(tt.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c := api.Crash{Info: api.CrashInfo{Cause: readLog(text)}, Threads: make([]api.CrashThread, 1)}
		if err := c.Validate(); err != nil {
			t.Error(err)
		}
	})
}
