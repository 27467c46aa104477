package texts_test

import (
	"strings"
	"testing"
)

// The rows have the layouts of debuggerd from Android 4 to 15. Their text columns, paths and log messages look like other formats.
var tombstoneSections = map[string]string{
	"memory": `memory near x1 ([anon:scudo:primary]):
    0000007712000000 0000007712214400 0000007734100000  .D!.w......4w...
    0000007712000010 0000007712214490 0000007734100000  app+0x10........
    0000007712000020 ---------------- ----------------  ................
    0000007712000030 0000007712214490 0000007734100000  #01 pc 1234 a.so
`,
	"32-bit memory": `memory near r0:
    e1200000 00401234 00000001 00000002 00000003  a!b+0x10........
code around pc:
    b6f01230 e1a0c007 e3a07f43 ef000000 e1a0700c
`,
	"stack": `stack:
         bef5a8d0  00000000
         ........  ........
    #01  bef5a8d8  b6f01234  /system/lib/libc.so (abort+0x10)
    #03  bef5a8dc  b6f05678  app!main
`,
	"memory map": `memory map (3 entries): (fault address prefixed with --->)
--->Fault address falls at 00000000'0000000c before any mapped regions
    0000007a'1c000000-0000007a'1c000fff r--         0      1000  /data/app/libapp.so (BuildId: 0123abcd0123abcd)
--->0000007a'1c001000-0000007a'1c001fff r-x      1000      1000  /data/app/libapp.so (BuildId: 0123abcd0123abcd) (load bias 0x1000)
    b6f00000-b6f0ffff r-x         0     10000  /system/lib/libc.so (BuildId: 0123abcd)
open files:
    fd 0: /dev/null (unowned)
    fd 7: /data/cache+0x10
`,
	"log": `--------- tail end of log main
10-28 19:29:47.079 17946 17946 E Unity   : #00 pc 0000000000009999  /data/app/libother.so
10-28 19:29:47.079 17946 17946 E Unity   : libother.so+0x9999
--------- log main
10-28 19:29:47.080 17946 17949 W app     : ./app(+0x20) [0x1020]
`,
}

func TestTombstoneSectionsAreNoFrames(t *testing.T) {
	const top = "pid: 7, tid: 7, name: main  >>> app <<<\nbacktrace:\n  #00 pc 00001234  /data/app/libapp.so\n\n"
	const other = "--- --- --- ---\npid: 7, tid: 8, name: worker  >>> app <<<\nbacktrace:\n  #00 pc 00005678  /data/app/libapp.so\n\n"
	for name, section := range tombstoneSections {
		for _, prefix := range []string{"", "10-28 19:29:47.079 17333 17333 F DEBUG   : ", "> "} {
			if name == "log" && strings.Contains(prefix, "DEBUG") { // Android writes this section only to the file
				continue
			}
			text := prefix + strings.ReplaceAll(top+section+other+section, "\n", "\n"+prefix)
			if got, want := stacksIn(text), stacksIn(top+other); got != want {
				t.Errorf("%s after %q:\n%s\nwant\n%s", name, prefix, got, want)
			}
		}
	}
}

// foreignFrames has a line of several formats, as a message may quote it.
const foreignFrames = "libshop.so+0x1234\n./app(+0x20) [0x1020]\n0012ff70 00401234 app+0x10\n#0 0x55d1c0a1234 (/opt/app+0x1234)\n"

func TestOtherFormatsDoNotRunInReport(t *testing.T) {
	for name, tt := range map[string]struct{ report, after, field string }{
		"tombstone":    {tombstone, "fault addr 0x000000000000000c\n", "Abort message: 'bad call from\n"},
		"Apple report": {appleText, "at 0x0000000000000010\n", "Application Specific Information:\n"},
		"Apple images": {appleText, "x1: 0x0000000104a00100\n", "\nThread 1 instruction stream:\n"},
	} {
		text := strings.Replace(tt.report, tt.after, tt.after+tt.field+foreignFrames, 1)
		if got, want := stacksIn(text), stacksIn(tt.report); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestRestOfLogIsSearched(t *testing.T) {
	const header = "Build fingerprint: 'a/b'\npid: 7, tid: 7, name: main  >>> app <<<\n"
	reports := map[string]string{"tombstone": tombstone, "Apple report": appleText, "tombstone without frames": header}
	for name, section := range tombstoneSections {
		reports[name] = tombstone + section
	}
	for name, report := range reports {
		for frames, want := range map[string]string{
			"./shop(+0x20) [0x1020]\n":                                 "shop+0x20",
			"0012ff70 00401234 00000001 00000002 00000003 shop+0x10\n": "shop+0x10",
			"#0 0x55d1c0a1234 (/opt/shop+0x1234)\n":                    "shop+0x1234",
		} {
			for _, text := range []string{frames + report + tombstone, report + frames, report + frames + report + tombstone} {
				if got := stacksIn(text); !strings.Contains(got, " "+want) {
					t.Errorf("%s hides %q:\n%s", name, frames, got)
				}
			}
		}
	}
}

// Android puts the report of HWASan into the abort message. Only that report has the stack that freed the memory.
func TestSanitizerInTombstone(t *testing.T) {
	const report = "Abort message: '==7==ERROR: HWAddressSanitizer: tag-mismatch on address 0x10\n" +
		"    #0 0x7a1c001234 (/data/app/libapp.so+0x1234)\n\nfreed by thread T0 here:\n    #0 0x7a1c005678 (/data/app/libapp.so+0x5678)\n'\n"
	text := strings.Replace(tombstone, "    x0 ", report+"    x0 ", 1)
	if got, want := stacksIn(text), "[0 freed by thread T0 here] libapp.so+0x5678"; !strings.Contains(got, want) {
		t.Errorf("stacks:\n%s\nwant %s", got, want)
	}
}
