package texts_test

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
)

const (
	runtimeDump = `java_vm_ext.cc:570] JNI DETECTED ERROR IN APPLICATION: use of invalid jobject
runtime.cc:691] Runtime aborting...
runtime.cc:691] "main" prio=5 tid=1 Runnable
runtime.cc:691]   | sysTid=5 nice=0 cgrp=top-app
runtime.cc:691]   native: #00 pc 00457a0c  /system/lib64/libart.so
runtime.cc:691]   at com.example.Shop.pay(Native method)
runtime.cc:691] "Signal Catcher" daemon prio=7 tid=3 Waiting
runtime.cc:691]   | sysTid=6 nice=0 cgrp=default
runtime.cc:691]   native: #00 pc 0006f6b8  /system/lib64/libc.so
`
	abortHeader = `*** *** *** *** *** *** *** *** *** *** *** *** *** *** *** ***
pid: 5, tid: 5, name: main  >>> com.example <<<
signal 6 (SIGABRT), code -1 (SI_QUEUE), fault addr --------
Abort message: 'deleted local reference'
`
	abortStack = "backtrace:\n#00 pc 00000010  /data/app/libshop.so\n"
	abortStone = abortHeader + abortStack

	hostStack = `ABI: 'x86_64'
Guest architecture: 'arm64'
pid: 5, tid: 5, name: main  >>> com.example <<<
signal 11 (SIGSEGV), code -6 (SI_TKILL), fault addr --------
backtrace:
#00 pc 00000020  /system/lib64/libndk_translation.so
`
	guestStacks = "Android arm64 SIGSEGV / SI_TKILL\n[5 main] libndk_translation.so+0x20:L\n*[5 main (guest)] libshop.so+0x10:L"
)

var _ = addSamples(map[string]sample{
	"tombstone after the runtime's dump": {runtimeDump + abortStone,
		"Android  SIGABRT / SI_QUEUE\n[5 main] libart.so+0x457a0c:L\n[6 Signal Catcher] libc.so+0x6f6b8:L\n*[5 main] libshop.so+0x10:L"},
	"tombstone that quotes the runtime's dump": {abortHeader + runtimeDump + abortStack, "Android  SIGABRT / SI_QUEUE\n*[5 main] libshop.so+0x10:L"},
	"tombstone with guest threads": {hostStack + "Guest thread information for tid: 5\n" + abortStack +
		"pid: 5, tid: 6, name: idle\n#00 pc 00000030  /system/lib64/libc.so\nGuest thread information for tid: 6\n#00 pc 00000040  /system/lib64/arm64/libc.so",
		guestStacks + "\n[6 idle] libc.so+0x30:L\n[6 guest] libc.so+0x40:L"},
	"tombstone with a guest stack in logcat": {hostStack + "1 total frames\n" + abortStack, guestStacks},
})

func TestRuntimeDumpBelongsToTombstone(t *testing.T) {
	otherProcess := strings.ReplaceAll(abortStone, "id: 5", "id: 9")
	for name, tt := range map[string]struct {
		text    string
		crashes int
	}{
		"one":             {runtimeDump + abortStone, 1},
		"two":             {strings.Repeat(runtimeDump+abortStone, 2), 2},
		"after another":   {otherProcess + runtimeDump + abortStone, 2},
		"another process": {runtimeDump + otherProcess, 2},
	} {
		c, err := texts.CrashFromText("log", []byte(tt.text), texts.ExactOffsets)
		if err != nil {
			t.Fatal(err)
		}
		var parts []api.Crash
		for _, part := range c.Split("log") {
			parts = append(parts, part)
		}
		last := parts[len(parts)-1]
		if len(parts) != tt.crashes || last.Info.Cause.Message != "deleted local reference" || *last.Info.Thread != len(last.Threads)-1 {
			t.Errorf("%s: %d crashes that end with %+v, want %d and the tombstone's message and stack", name, len(parts), last.Info, tt.crashes)
		}
		if notes := strings.Join(c.Notes, " "); strings.Contains(notes, ".NET") {
			t.Errorf("%s: notes = %s, want nothing about .NET", name, notes)
		}
	}
}

func TestUnnamedFrameInAPK(t *testing.T) {
	const id = " (BuildId: " + pastetest.BuildID + ")"
	for callee, isJava := range map[string]bool{
		"/apex/com.android.art/lib64/libart.so (nterp_helper+4)" + id: true,
		"/data/app/com.example/lib/arm64/libshop.so" + id:             true,
		"/system/lib64/libc.so (abort+4)" + id:                        false,
		"/system/lib/libart.so":                                       false, // such an old version doesn't name native libraries either
	} {
		text := "#00 pc 00000010  " + callee + "\n#01 pc 00001234  /data/app/com.example/base.apk (offset 0x1000)"
		if c, err := texts.CrashFromText("crash", []byte(text), texts.ExactOffsets); err != nil || c.Modules[1].System != isJava {
			t.Errorf("below %s: modules %+v, %v, want System = %t", callee, c.Modules, err, isJava)
		}
	}
}
