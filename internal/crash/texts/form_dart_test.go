package texts_test

import (
	"strings"
	"testing"

	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
)

// Dart 3.12 printed this for a program with a deferred library.
const dartTrace = `Unhandled exception:
Invalid argument(s): none
*** *** *** *** *** *** *** *** *** *** *** *** *** *** *** ***
pid: 21699, tid: 21700, name Dart_Initialize
os: linux arch: x64 comp: no sim: no
build_id: 'b1851545392df42fdd4abba6fb7f45bb'
loading_unit: 1, build_id: 'b1851545392df42fdd4abba6fb7f45bb', dso_base: 7f1e909f4000, instructions: 7f1e90a2eec0
loading_unit: 2, build_id: '0000000036664c30000000006fb1b772', dso_base: 7f1e908d8000, instructions: 7f1e908dc000
isolate_dso_base: 7f1e909f4000, vm_dso_base: 7f1e909f4000
isolate_instructions: 7f1e90a2eec0, vm_instructions: 7f1e90a28000
    #00 abs 00007f1e908dc0e2 unit 2 virt 00000000000040e2 _kDartIsolateSnapshotInstructions+0xe2
<asynchronous suspension>
    #01 abs 00007f1e90a70808 unit 1 virt 000000000007c808 _kDartIsolateSnapshotInstructions+0x41948
<asynchronous suspension>
`

const (
	dartStacks = "Linux amd64\n*[21700 Dart_Initialize] libapp.so-2.part.so#+0x40e2:L libapp.so#+0x7c808:L"

	dartOnIOS = `pid: 3, tid: 4, name io.flutter.1.ui
os: ios arch: arm64 comp: no sim: no
build_id: '11111111222233334444555555555555'
isolate_dso_base: 104000000, vm_dso_base: 104000000
isolate_instructions: 10400e000, vm_instructions: 104004000
    #00 abs 000000010400e3fb _kDartIsolateSnapshotInstructions+0x3fb
    #01 abs 0000000000001234 <invalid Dart instruction address>
`
	dartFrame = "#00 abs c0001b0b virt 00001b0b _kDartSnapshotText+0xb0b\n"
)

var _ = addSamples(map[string]sample{
	"Dart":                       {dartTrace, dartStacks},
	"Dart in logcat":             {pastetest.AroundLines("E/flutter (21699): ", "")(dartTrace), dartStacks},
	"Dart on iOS":                {dartOnIOS, "iOS arm64\n*[4 io.flutter.1.ui] App#+0xe3fb +0x1234"},
	"Dart without a header":      {dartFrame, "\n*[0 ] libapp.so+0x1b0b:L"},
	"Dart with a stack overflow": {dartFrame + "...\n...\n#99" + dartFrame[3:], "\n*[0 ] libapp.so+0x1b0b:L libapp.so+0x1b0b:L ..."},
	"Dart in Crashlytics for iOS": {"Fatal Exception: FlutterError\n0  ???   0x0 (null).    #00 abs 0000000106d377c7 _kDartSnapshotText+0xa0fc7",
		"FlutterError\n*[0 Last Exception Backtrace] App!_kDartSnapshotText+0xa0fc7="},
	"Dart with an old build": {dartTrace + dartFrame, dartStacks + "\n[0 ] libapp.so+0x1b0b:L"},
})

func TestDartTraces(t *testing.T) {
	const flutter = "flutter: [ERROR:flutter/runtime/dart_vm_initializer.cc(41)] Unhandled Exception: Bad state: no tea\n"
	c, err := texts.CrashFromText("log", []byte(dartTrace+flutter+dartOnIOS+dartTrace[strings.Index(dartTrace, "***"):]), texts.ExactOffsets)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, part := range c.Split("log") {
		module := part.Modules[part.Threads[0].Frames[0].Module]
		got = append(got, part.Info.Cause.String(), module.Keys[1].Q)
	}
	want := []string{
		`uncaught exception "Invalid argument(s): none"`, "0000000036664c30000000006fb1b772",
		`uncaught exception "Bad state: no tea"`, "mach-uuid-sym-11111111222233334444555555555555",
		"", "0000000036664c30000000006fb1b772",
	}
	if len(got) != len(want) {
		t.Fatalf("causes and keys = %q, want %q", got, want)
	}
	for i := 0; i < len(want); i += 2 {
		if got[i] != want[i] || !strings.Contains(got[i+1], want[i+1]) {
			t.Errorf("crash %d: cause and key = %q, want %q", i/2, got[i:i+2], want[i:i+2])
		}
	}
}
