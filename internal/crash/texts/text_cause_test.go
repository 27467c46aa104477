package texts

import (
	"errors"
	"strings"
	"testing"
)

func TestCausesOfTexts(t *testing.T) {
	const (
		glibc     = "./app(+0x1100)[0x55d1c0a01100]\n/lib/libc.so.6(__libc_start_main+0x85)[0x7f0000027305]\n./app(+0x10a1)[0x55d1c0a010a1]\n"
		unreal    = "<PCallStack>Game 0x00007ff69f8f0000 + 1a2b</PCallStack>\n"
		token     = "\n   at A.F() in A.dll:token 0x6000001+0x1\n"
		ips       = `"usedImages":[{"name":"app"}],"threads":[{"triggered":true,"frames":[{"imageIndex":0,"imageOffset":1}]}]}`
		segv      = "signal 11 (SIGSEGV), code 9 (SEGV_MTESERR), fault addr 0x7b00001000\n"
		android   = "\nbacktrace:\n  #00 pc 00001234  /data/libapp.so\n"
		metricKit = `"callStackTree":{"callStacks":[{"threadAttributed":true,"callStackRootFrames":[{"binaryName":"app","offsetIntoBinaryTextSegment":16,"address":4112}]}]}}]}`
		java      = "#  SIGSEGV (0xb) at pc=0x00007f0000001234, pid=7, tid=8\nNative frames: (J=compiled Java code)\nC  [libapp.so+0x1234]\n\n"
	)
	for _, tt := range []struct{ text, want string }{
		{"app: a.c:3: pay: Assertion `n' failed.\n" + glibc + "\nstarted\n" + glibc + "\nfree(): invalid size\n" + glibc, `assertion "n"; ; corrupt heap "free(): invalid size"`},
		{"Faulting module name: app.dll, version: 1.2.0.0, time stamp: 0x68862e21\nException code: 0xc0000374\nFault offset: 0x0000000000001a2b\n", "corrupt heap"},
		{"   ExceptionCode: c0000005 (Access violation)\nAttempt to read from address 0000000000000008\n" + strings.Repeat("\nKEY: value\n", 30) +
			"STACK_TEXT:\n0012ff70 00401234 app+0x1234\n", "null pointer"},
		{"<ErrorMessage>Assertion failed: a &lt; b</ErrorMessage>\n" + unreal, `assertion "a < b"`},
		{unreal + "<ErrorMessage>Ensure condition failed: a</ErrorMessage>\n", `assertion "Ensure condition failed: a"`},
		{"F20270101 12:50:06.894411 15652 a.cc:43] no tea\n*** Check failure stack trace: ***\n    @           0x402a84  work()\n", `"no tea"`},
		{"app: a.c:3: pay: Assertion `n' failed.\n==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x6020\n #0 0x402a07  (/app+0x402a07)\n", `assertion "n" [guess]`},
		{"<CrashType>Hang</CrashType>\n" + unreal, "hang"},
		{"<ErrorMessage>Unhandled Exception: EXCEPTION_ACCESS_VIOLATION reading address 0x0000000000000010</ErrorMessage>\n" + unreal, "null pointer"},
		{glibc + "\nfree(): invalid size\n", ""},
		{"terminate called after throwing an instance of 'std::out_of_range'\n  what():  map::at\n" + glibc, `uncaught std::out_of_range "map::at"`},
		{"signal 6 (SIGABRT), code -1 (SI_QUEUE), fault addr --------\nAbort message: 'no tea'\n\nbacktrace:\n  #00 pc 00001234  /data/libapp.so\n", `"no tea"`},
		{"Unhandled exception. A.EmptyException: no tea" + token, `uncaught A.EmptyException "no tea"`},
		{"A.EmptyException: no tea" + token, `uncaught A.EmptyException "no tea" [guess]`},
		{`{"asi":{"libsystem_c.dylib":["abort() called"],"libc++abi.dylib":["terminating due to uncaught exception of type a::B: no tea"]},` + ips, `uncaught a::B "no tea"`},
		{`{"asi":{"libsystem_c.dylib":["abort() called"]},` + ips, ""},
		{`{"exceptionReason":{"name":"NSRangeException","composed_message":"no tea"},` + ips, `uncaught NSRangeException "no tea"`},
		{`{"asi":{"AppKit":["Crashing on exception: no tea"]},` + ips, `uncaught exception "no tea"`},
		{"Exception Reason:      no tea\nThread 0 Crashed:\n0   App 0x0000000104a00200 0x104a00000 + 512\n", `uncaught exception "no tea"`},
		{`{"termination":{"code":2343432205},` + ips, `hang "Code 0x8badf00d"`},
		{`{"termination":{"namespace":"SIGNAL","code":6,"indicator":"Abort trap: 6"},` + ips, ""},
		{`{"termination":{"namespace":"DYLD","code":1,"indicator":"Library missing","reasons":["no a.dylib"]},` + ips, `"Namespace DYLD, Code 0x1 Library missing; no a.dylib"`},
		{`{"asi":{"libsystem_c.dylib":["detected buffer overflow"]},` + ips, `"detected buffer overflow" [guess]`},
		{`{"crashDiagnostics":[{"diagnosticMetaData":{"terminationReason":"Namespace RUNNINGBOARD, Code 0xdead10cc"},` + metricKit, `"Namespace RUNNINGBOARD, Code 0xdead10cc"`},
		{segv + "Cause: [MTE]: Use After Free\n" + android, `"[MTE]: Use After Free"`},
		{segv + "Note: multiple potential causes for this crash were detected\nCause: [MTE]: Buffer Overflow\n" + android, `"[MTE]: Buffer Overflow" [guess]`},
		{segv + "Cause: null pointer dereference\nAbort message: 'old'\n" + android, "null pointer"},
		{segv + "Cause: stack pointer is in a non-existent map; likely due to stack overflow.\n" + android, "stack overflow"},
		{segv + "Abort message: 'old'\n" + android, `"old" [guess]`},
		{"Cause: an earlier log line\n" + segv + android, ""},
		{"#  fatal error: OutOfMemory encountered: Java heap space\nNative frames: (J=compiled Java code)\nV  [libjvm.so+0x1234]\n", `out of memory "Java heap space"`},
		{java + "siginfo: si_signo: 11 (SIGSEGV), si_code: 1 (SEGV_MAPERR), si_addr: 0x0000000000000008\n", "null pointer"},
	} {
		c, err := CrashFromText("log", []byte(tt.text), ExactOffsets)
		var got []string
		for _, part := range c.Split("log") {
			got = append(got, part.Info.Cause.String())
		}
		if err != nil || strings.Join(got, "; ") != tt.want {
			t.Errorf("%s\ncauses = %q, %v, want %s", tt.text, got, err, tt.want)
		}
	}
}

func TestANRIsRejected(t *testing.T) {
	const native = "  native: #00 pc 00001234  /apex/lib64/libart.so (art::DumpNativeStack+140)\n"
	const threads = "\"Signal Catcher\" daemon prio=10 tid=4 Runnable\n" + native + "\n\"main\" prio=5 tid=1 Blocked\n  at a.B.pay(B.java:3)\n"
	for text, want := range map[string]error{
		"DALVIK THREADS (2):\n" + threads:    errANR,
		"\"main\" tid=1 Native\r\n" + native: errANR,
		native:                               nil, // what the error advises
		"Runtime aborting...\n" + threads:    nil,
	} {
		if _, err := CrashFromText("traces.txt", []byte(text), ExactOffsets); !errors.Is(err, want) {
			t.Errorf("%s\nerror = %v, want %v", text, err, want)
		}
	}
}
