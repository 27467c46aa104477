package texts

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestParts(t *testing.T) {
	const (
		glibc  = "./app(+0x1100)[0x55d1c0a01100]\n./app(+0x1200)[0x55d1c0a01200]\n/lib/libc.so.6(__libc_start_main+0x85)[0x7f0000027305]\n./app(+0x10a1)[0x55d1c0a010a1]\n"
		frame  = "    #0 0x55d1c0a1234 (/opt/app+0x1234) (BuildId: 0123abcd0123abcd)\n\n"
		freed  = "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x10\n" + frame + "freed by thread T0 here:\n" + frame
		thread = "pid: 7, tid: 9, name: a  >>> app <<<\n%sbacktrace:\n  #00 pc 0000000000001234  /data/app/libapp.so\n\n"
		glog   = "    @           0x401234 a()\n    @           0x401334 main\n"
		check  = "*** Check failure stack trace: ***\n" + glog + "PC: @           0x401111 raise\n*** SIGABRT (@0x1) received by PID 7 (TID 0x7) from PID 7; stack trace: ***\n" + glog
		token  = "   at A.F() in A.dll:token 0x6000001+0x1\n"
		dotnet = "A.OuterException: x\n ---> A.InnerException: y\n" + token + "   --- End of inner exception stack trace ---\n" + token
		stack  = "#0  0x000055d1c0a01234 n/a (app + 0x1234)\n\n"
		apple  = "Exception Type: EXC_CRASH\n%sThread 0 Crashed:\n0   App 0x0000000104a00200 0x104a00000 + 512\n\n"
		thrown = "Last Exception Backtrace:\n0   App 0x0000000104a00300 0x104a00000 + 768\n\n"
		dumped = "Process 7 (app) of user 0 dumped core.\n\nStack trace of thread 7:\n" + stack + "Stack trace of thread 8:\n" + stack
	)
	tombstone := func(signal string) string {
		return fmt.Sprintf(thread+thread, "signal 6 ("+signal+"), code -1 (SI_QUEUE), fault addr --------\n", "")
	}
	for _, tt := range []struct{ text, want string }{ // the number of threads and the reason of each crash
		{strings.Repeat("listening\n"+glibc+"\n", 3), "1, 1, 1"},
		{glibc + glibc, "1, 1"},
		{"Thread 1:\n" + glibc + "Thread 2:\n" + glibc, "2"},
		{freed + freed, "2 AddressSanitizer: heap-use-after-free, 2 AddressSanitizer: heap-use-after-free"},
		{tombstone("SIGABRT") + tombstone("SIGBUS"), "2 SIGABRT / SI_QUEUE, 2 SIGBUS / SI_QUEUE"},
		{check + check, "2 SIGABRT, 2 SIGABRT"},
		{dotnet + dotnet, "2 A.InnerException: y, 2 A.InnerException: y"},
		{dumped + dumped, "2, 2"},
		{fmt.Sprintf(apple+apple, thrown, ""), "2 EXC_CRASH, 1 EXC_CRASH"},
	} {
		c, err := CrashFromText("log", []byte(tt.text), ExactOffsets)
		if err != nil {
			t.Fatalf("%s: %v", tt.text, err)
		}
		var got []string
		for name, part := range c.Split("log") {
			got = append(got, strings.TrimSpace(fmt.Sprint(len(part.Threads), " ", part.Info.Type)))
			crashed := 0
			if part.Threads[0].Name == api.LastException {
				crashed = 1
			}
			if err := part.Validate(); err != nil || c.Parts != nil && (part.Info.Thread == nil || *part.Info.Thread != crashed) {
				t.Errorf("%s%s: %v, %+v, want the crash in thread %d", tt.text, name, err, part.Info, crashed)
			}
		}
		if strings.Join(got, ", ") != tt.want {
			t.Errorf("%scrashes = %q, want %q", tt.text, got, tt.want)
		}
	}
}
