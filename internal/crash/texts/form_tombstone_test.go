package texts_test

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
)

var _ = addSamples(map[string]sample{
	"tombstone":                              {tombstone, tombstoneStacks},
	"logcat":                                 {pastetest.AroundLines("10-28 19:29:47.079 17333 17333 F DEBUG   : ", "\n10-28 19:29:47.080   502   502 W Other: text")(tombstone), strings.NewReplacer(":L l", ":L {text} l", ":L +", ":L {text} +").Replace(tombstoneStacks)},
	"logcat of old Android":                  {pastetest.AroundLines("I/DEBUG   (  119): ", "")(tombstone), tombstoneStacks},
	"Android Studio":                         {pastetest.AroundLines("2024-01-02 10:00:00.123  9001-9001  DEBUG     crash_dump64     A  ", "")(tombstone), tombstoneStacks},
	"tombstone without the name of the code": {"signal 11 (SIGSEGV), code 1, fault addr 0x30\n#00 pc 00000010  libapp.so\n", "Android  SIGSEGV at 0x30\n*[0 ] libapp.so+0x10:L"},
})

var _ = addPrinters(map[string]printer{
	"tombstone": {heading: "backtrace:", numbered: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("#%02d pc 0x%016x  %s (BuildId: "+pastetest.BuildID+")", n, f.offset()-f.back(), f.path)
	}},
})

func TestJavaCodeIsNoLibrary(t *testing.T) {
	const id = " (BuildId: " + pastetest.BuildID + ")"
	for frame, isJava := range map[string]bool{
		"/data/app/com.example/oat/arm64/base.odex (art_jni_trampoline+112)" + id:                     true,
		"/data/app/com.example/oat/arm64/base.vdex (a.b.c+4)":                                         true,
		"/data/misc/apexdata/com.android.art/dalvik-cache/arm64/boot.oat":                             true,
		"/data/dalvik-cache/arm/data@app@com.example-1@base.apk@classes.dex":                          true,
		"/data/app/com.example/base.apk (offset 0x1000) (com.example.Shop$1.onClick+4)":               true,
		"/data/user/0/com.example/cache/ads.jar (void a.b.run(int)+4)":                                true,
		"/memfd:jit-cache (deleted) (offset 0x2000000)":                                               true,
		"/memfd:/jit-zygote-cache (deleted) (android.os.Looper.loop+12)":                              true,
		"/dev/ashmem/dalvik-jit-code-cache (deleted)":                                                 true,
		"[anon:dalvik-classes.dex extracted in memory from /data/app/com.example/base.apk] (a.b.c+4)": true,
		"/data/app/com.example/base.apk (offset 0x1000)":                                              false,
		"/data/app/com.example/base.apk (offset 0x1000) (pay.cold+4)":                                 false,
		"/data/app/com.example/base.apk (offset 0x1000) (Java_Shop_pay+4)":                            false,
		"/data/app/com.example/split_config.arm64_v8a.apk (offset 0x1000) (main.Cart.Pay+4)" + id:     false,
		"/data/app/com.example/base.apk!libshop.so (offset 0x1000) (com.example.Shop.onClick+4)":      false,
		"/memfd:libshop.so (deleted)" + id:                                                            false,
	} {
		c, err := texts.CrashFromText("crash", []byte("#00 pc 00001234  "+frame), texts.ExactOffsets)
		if err != nil || c.Modules[0].System != isJava {
			t.Errorf("%s: modules %+v, %v, want System = %t", frame, c.Modules, err, isJava)
		}
	}
}

// Results refer to modules by name, so the native library in an APK needs another name than its Java code.
func TestJavaAndNativeCodeInOneAPK(t *testing.T) {
	c, err := texts.CrashFromText("crash", []byte("#00 pc 1234 /data/base.apk (offset 0x1000)\n#01 pc 5678 /data/base.apk (a.b.c+4)\n"), texts.ExactOffsets)
	if err != nil || len(c.Modules) != 2 || c.Modules[0].Name == c.Modules[1].Name || c.Modules[0].System {
		t.Errorf("modules %+v, %v, want a library and Java code with different names", c.Modules, err)
	}
}
