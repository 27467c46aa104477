package cause_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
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
		{"SIGSEGV / SEGV_MAPERR", 0x400000, "pay", ""},
		{"SIGSEGV / SEGV_MAPERR", 8, "_int_malloc,pay", "corrupt heap [guess]"},
		{"SIGSEGV / SI_KERNEL", 0, "pay", ""},
		{"SIGSEGV", 0, "pay", "null pointer [guess]"},
		{"EXC_BAD_ACCESS / EXC_I386_GPFLT", 0, "pay", ""},
		{"EXCEPTION_ACCESS_VIOLATION_READ", 0x400000, "catch$0,_CxxThrowException,pay", ""},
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
	{"pure virtual method called\nterminate called without an active exception", `"pure virtual method called"`},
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
	{"Termination Reason: Namespace SPRINGBOARD, Code 0x8badf00d", "hang"},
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
