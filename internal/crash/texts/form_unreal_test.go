package texts_test

import "fmt"

const unrealLog = `[2026.01.06-23.31.57:471][705]LogWindows: Error: Unhandled Exception: EXCEPTION_ACCESS_VIOLATION reading address 0x8
[2026.01.06-23.31.57:471][705]LogWindows: Error:
[2026.01.06-23.31.57:471][705]LogWindows: Error: [Callstack] 0x00007ff69f8f1200 Shop-Win64.exe!UnknownFunction []
[2026.01.06-23.31.57:471][705]LogWindows: Error: [Callstack] 0x00007ff69f8f1300 Shop-Win64.exe!FCart::Run() [C:\src\Cart.cpp:30]
`

var _ = addSamples(map[string]sample{
	"Unreal": {`<CrashType>Crash</CrashType>
<ErrorMessage>Unhandled Exception: EXCEPTION_ACCESS_VIOLATION</ErrorMessage>
<PlatformName>WindowsClient</PlatformName>
<CallStack>My_Shop
kernel32</CallStack>
<PCallStack>My Shop 0x000000009f8f0000 + 10 VCRUNTIME140 0x0000000094df0000 + 20 ntdll 0x00000000b3ab0000 + 30 ntdll 0x00000000b3ab0000 + 40 ` +
		`ntdll 0x00000000b3ab0000 + 50 My Shop 0x000000009f8f0000 + 60 KERNEL32 0x00000000b3530000 + 70</PCallStack>
<Thread>
	<CallStack>ntdll      0x00007ff8b3ab0000 + 80
My Shop    0x00007ff69f8f0000 + 90
</CallStack>
	<ThreadID>1300</ThreadID>
	<ThreadName>RenderThread</ThreadName>
</Thread>`, `Windows NT  EXCEPTION_ACCESS_VIOLATION
*[0 ] My Shop+0x10 VCRUNTIME140+0x20:R ntdll+0x30:R ntdll+0x40:R ntdll+0x50:R My Shop+0x60 KERNEL32+0x70:R
[1300 RenderThread] ntdll+0x80 My Shop+0x90:R`},
	"Unreal's assertion on Linux": {"<CrashType>Assert</CrashType>\n<PlatformName>Linux</PlatformName>\n" +
		"<PCallStack>libCart 0x00007f0000000000 + 10\nShop 0x0000000000200000 + 20</PCallStack>", "Linux\n*[0 ] libCart.so+0x10:R Shop+0x20:R"},
	"Unreal without modules": {"<PCallStack>0x00000000ffffffff + ffffffff 0x00000000ffffffff + ffffffff</PCallStack>",
		"crash: the Unreal call stack contains no module names: use the minidump in the same directory"},
	"Unreal's log": {unrealLog, "crash: the input does not include the base address of Shop-Win64.exe: use CrashContext.runtime-xml or the minidump in Saved/Crashes"},
	"Unreal's log with a base": {unrealLog + "<PCallStack>Shop-Win64 0x000000009f8f0000 + 1200</PCallStack>", `EXCEPTION_ACCESS_VIOLATION reading address 0x8
[0 ] Shop-Win64+0x1200 Shop-Win64+0x1300=FCart::Run:R
*[0 ] Shop-Win64+0x1200`},
	"Unreal's log on Linux": {"Unhandled Exception: SIGSEGV\n0x00007f0000000010 libCart.so!UnknownFunction(0x10)\n" +
		"0x00007f0000000020 libCart.so!UnknownFunction(0x1f)\n0x00007f0000000030 libCart.so!run(+0x7)\n", `Linux  SIGSEGV
*[0 ] libCart.so+0x10:E libCart.so+0x20:R libCart.so+0x30:R`},
})

var _ = addPrinters(map[string]printer{"Unreal": {heading: "<PCallStack>", limit: 100, renames: true, frame: func(_ int, f trueFrame) string {
	return fmt.Sprintf("%-20s 0x%016x + %x", stem(f.name()), f.base, f.offset())
}}})
