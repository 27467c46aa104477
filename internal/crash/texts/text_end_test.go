package texts_test

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/texts"
)

// TestEndOfStack expects a notice for the top of each stack, and none if the outer frames follow.
func TestEndOfStack(t *testing.T) {
	for _, tt := range []struct{ top, outer string }{
		{"Thread 0:\n0 App 0x104a00200 0x104a00000 + 512\n", "1 dyld 0x180000010 0x180000000 + 16\n2 ??? 0x00000001 0x0 + 1\n"},
		{"Crashed: queue\n0 libsystem_pthread.dylib 0x10 pthread_kill + 4\n", "1 libsystem_pthread.dylib 0x20 start_wqthread + 8\n"},
		{"#00 pc 00001234 /data/libapp.so\n", "#01 pc 00002000 /system/lib/libc.so (__libc_init+64)\n"},
		{"#0  0x0000000000401234 in ?? ()\n", "#1  0x0000000000401334 in main ()\n"},
		{"#0 0x1234  (/opt/app+0x1234)\n", "#1 0x1334 in main /src/app.c:9\n"},
		{"./app(+0x10) [0x1010]\n/lib/libc.so.6(+0x24) [0x2024]\n./app(+0x30) [0x1030]\n", "/lib/libc.so.6(+0x44) [0x2044]\n"},
		{"0012ff70 00401234 ntdll+0x10\n", "0012ff80 00401234 kernel32+0x20\n0012ff90 00401234 ntdll+0x30\n"},
		{"app.exe!run() + 0x10 bytes\n", "kernel32.dll!@BaseThreadInitThunk@12() + 0x12 bytes\n"},
		{"Shop 0x00007ff69f8f0000 + 1a2b\n", "KERNEL32 0x00007ffa9f8f0000 + 17374\n"},
		{"C  [shop.dll+0x1106]\n", "v  ~StubRoutines::call_stub\n"},
		{" 0  app + 0x10\n", " 1  libc.so.6 + 0x24\n"},
	} {
		for text, want := range map[string]string{tt.top: api.EndsEarly, tt.top + "...\n": api.EndsEarly, tt.top + tt.outer: ""} {
			c, err := texts.CrashFromText("crash", []byte(text), texts.ExactOffsets)
			if err != nil || len(c.Threads) != 1 || c.Threads[0].Incomplete != want {
				t.Errorf("stacks of %q = %+v, %v, want one with the notice %q", text, c.Threads, err, want)
			}
		}
	}
}
