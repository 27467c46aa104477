package texts_test

import (
	"fmt"
	"strings"

	"symkeep/internal/crash/paste/pastetest"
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
