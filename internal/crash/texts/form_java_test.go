package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"hs_err": {`#  SIGSEGV (0xb) at pc=0x00007f0000001106, pid=7, tid=8
# Problematic frame:
# C  [libshop.so+0x1106]

Current thread (0x00007f1000013000):  JavaThread "main" [_thread_in_native, id=8, stack(0x00007f2000000000,0x00007f2000100000)]

Native frames: (J=compiled Java code, j=interpreted, Vv=VM code, C=native code)
C  [libshop.so+0x1106]
C  [libshop.so+0x1120]  Java_Shop_run+0x9
J 42 c2 Shop.run()V (9 bytes) @ 0x00007f3000001234 [0x00007f3000001200+0x0000000000000034]
j  Shop.main([Ljava/lang/String;)V+0
v  ~StubRoutines::call_stub
V  [libjvm.so+0x8a1b2c]  JavaCalls::call_helper(JavaValue*)+0x2f5  (javaCalls.cpp:415)
...<more frames>...

Java frames: (J=compiled Java code, j=interpreted, Vv=VM code)
j  Shop.main([Ljava/lang/String;)V+0

RIP=0x00007f0000001106: price+0x0000000000000006 in /opt/libshop.so at 0x00007f0000000000
`, `SIGSEGV
*[8 main] libshop.so+0x1106 libshop.so+0x1120=Java_Shop_run:R +0x0=Shop.run:R +0x0=Shop.main:R +0x0=~StubRoutines::call_stub:R libjvm.so+0x8a1b2c=JavaCalls::call_helper(JavaValue*):R ...`},
	"hs_err without frame pointers": {`Native frames:
C  [shop.dll+0x1106]

Java frames:
j  Shop.run()V+0
`, `
*[0 ] shop.dll+0x1106 ...`},
	"hs_err that may skip a caller": {"Native frames:\nC  [libshop.so+0x1106]\nC  [libshop.so+0x1120]\n", "\n*[0 ] libshop.so+0x1106 libshop.so+0x1120:R ..."},
	"hs_err of a crash in libc": {"Native frames:\nC  [libc.so.6+0x1106]\nC  [libshop.so+0x1120]  Java_Shop_run+0x9\nj  Shop.run()V+0\nv  ~StubRoutines::call_stub\n",
		"\n*[0 ] libc.so.6+0x1106 libshop.so+0x1120=Java_Shop_run:R:G +0x0=Shop.run:R +0x0=~StubRoutines::call_stub:R ..."},
	"hs_err that lacks a method": {"Native frames:\nV  [libjvm.so+0x10]\nj  Shop.main()V+0\nv  ~StubRoutines::call_stub\n\nJava frames:\nj  Shop.run()V+0\nj  Shop.main()V+0\n",
		"\n*[0 ] libjvm.so+0x10 +0x0=Shop.main:R +0x0=~StubRoutines::call_stub:R ..."},
	"hs_err with all methods": {"Native frames:\nV  [libjvm.so+0x10]\nj  Shop.main()V+0\nv  ~StubRoutines::call_stub\n\nJava frames:\nj  Shop.main()V+0\n",
		"\n*[0 ] libjvm.so+0x10 +0x0=Shop.main:R +0x0=~StubRoutines::call_stub:R"},
	"Java on the terminal": {`# Problematic frame:
# C  [libshop.so+0x1106]  price+0x6
#
`, `
*[0 ] libshop.so+0x1106=price ...`},
})

var _ = addPrinters(map[string]printer{
	"hs_err": {heading: "Native frames: (J=compiled Java code, j=interpreted, Vv=VM code, C=native code)", frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("C  [%s+%#x]", f.name(), f.offset())
	}},
})
