package texts_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
)

// describe returns one line for the system and the reason of a crash, and one for each stack. A frame has the form
// module!symbol+offset=function, then L if it is linked, R if it is a return address, E if it may be either, and G if it is a guess.
// A line that was not understood is in braces, and a stack that is not whole ends with dots. Most samples are only the top of a
// stack, so api.EndsEarly has its own test.
func describe(c api.Crash) string {
	var b strings.Builder
	b.WriteString(strings.TrimSpace(fmt.Sprintf("%s %s %s", c.System.OS, c.System.CPU, c.Info.Type)))
	if c.Info.Address != nil {
		b.WriteString(" at " + c.Info.Address.String())
	}
	for i, t := range c.Threads {
		b.WriteString("\n")
		if c.Info.Thread != nil && *c.Info.Thread == i {
			b.WriteString("*")
		}
		fmt.Fprintf(&b, "[%d %s]", t.ID, t.Name)
		for _, f := range t.Frames {
			b.WriteString(" ")
			if f.Text != "" {
				b.WriteString("{" + f.Text + "}")
				continue
			}
			if f.Module >= 0 {
				m := c.Modules[f.Module]
				b.WriteString(m.Name)
				if len(m.Keys) > 0 {
					b.WriteString("#")
				}
				if m.Timestamp != 0 {
					fmt.Fprintf(&b, "#%x", m.Timestamp)
				}
			}
			if f.Symbol != "" {
				b.WriteString("!" + f.Symbol)
			}
			b.WriteString("+" + f.Offset.String())
			if f.Within.Size > 0 {
				fmt.Fprintf(&b, "@%s/%s", f.Within.Offset, f.Within.Size)
			}
			if f.Function != f.Symbol {
				b.WriteString("=" + f.Function)
			}
			b.WriteString(map[bool]string{true: ":L"}[f.Linked] + map[bool]string{true: ":R"}[f.Return])
			b.WriteString(map[bool]string{true: ":E"}[f.Either] + map[bool]string{true: ":G"}[f.Guess != ""])
		}
		if t.Incomplete != "" && t.Incomplete != api.EndsEarly {
			b.WriteString(" ...")
		}
	}
	return b.String()
}

const (
	appleText = `Code Type:           ARM-64 (Native)
OS Version:          iPhone OS 17.1 (21B74)
Exception Type:  EXC_BAD_ACCESS (SIGSEGV)
Exception Subtype: KERN_INVALID_ADDRESS at 0x0000000000000010

Last Exception Backtrace:
0   CoreFoundation    	0x180001084 __exceptionPreprocess + 132
1   My App            	0x104a00200 0x104a00000 + 512

Thread 0 name:   Dispatch queue: com.apple.main-thread
Thread 0:
0   CoreFoundation    	0x0000000180000010 -[NSRunLoop run] + 16 (Run.m:12)

Thread 1 Crashed:
0   My App            	0x0000000104a00100 pack() + 4 (net.h:5) [inlined]
1   My App            	0x0000000104a00100 send() + 20 (net.c:9)
2   ???               	0x0000000000004000 0x0 + 16384
3   com.example.app   	0x0000000104a00300 My App + 768

Thread 1 crashed with ARM Thread State (64-bit):
    x0: 0x0000000000000000   x1: 0x0000000104a00100

Binary Images:
       0x104a00000 -        0x104a01fff My App arm64  <11111111222233334444555555555555> /var/containers/My App.app/My App
       0x180000000 -        0x18000ffff CoreFoundation arm64e  <aaaaaaaa222233334444555555555555> /System/Library/CoreFoundation
               0x0 - 0xffffffffffffffff ??? unknown-arch  <00000000000000000000000000000000> ???
`
	appleJSON = `{"app_name":"My App","bug_type":"309"}
{
  "cpuType" : "X86-64",
  "osVersion" : {"train" : "macOS 14.1"},
  "exception" : {"type":"EXC_CRASH","signal":"SIGABRT"},
  "lastExceptionBacktrace" : [{"imageOffset":512,"imageIndex":0}],
  "threads" : [{"id":7,"frames":[]},{"triggered":true,"id":8,"queue":"worker","frames":[{"imageOffset":256,"symbol":"pack","inline":true,"imageIndex":0},
    {"imageOffset":256,"symbol":"send<P>","imageIndex":0},{"imageOffset":16384,"imageIndex":1},{"imageOffset":768,"imageIndex":0}]}],
  "usedImages" : [
    {"base" : 4372561920, "size" : 8192, "uuid" : "11111111-2222-3333-4444-555555555555", "path" : "\/Applications\/My App", "name" : "My App"},
    {"base" : 0, "size" : 0, "uuid" : "00000000-0000-0000-0000-000000000000"}
  ],
  "vmSummary" : "the end"
}
`
	appleJSONStacks = `Mac OS X amd64 EXC_CRASH (SIGABRT)
[7 ]
*[8 worker] My App#+0x100=send<P> +0x4000:R My App#+0x300:R
[0 Last Exception Backtrace] My App#+0x200:R`

	tombstone = `*** *** *** *** *** *** *** *** *** *** *** *** *** *** *** ***
ABI: 'arm64'
pid: 17946, tid: 17949, name: Render Thread  >>> com.example.app <<<
signal 11 (SIGSEGV), code 1 (SEGV_MAPERR), fault addr 0x000000000000000c
    x0  0000000000000000  pc  0000007a1c001234
backtrace:
      #00 pc 0000000000001234  /data/app/~~a==/base.apk!libapp.so (offset 0x8000) (net::send(int)+34) (BuildId: ` + pastetest.BuildID + `)
      #01 pc 0000000000002000  /apex/com.android.runtime/lib64/bionic/libc.so (__start_thread+64)
      #02 pc 0000000000000fc8  <anonymous:7a1c000000>
stack:
    #00  0000007fe0000000  0000007a1c001234  /system/lib64/libc.so
--- --- --- --- --- --- --- --- --- --- --- --- --- --- --- ---
pid: 17946, tid: 17946, name: main  >>> com.example.app <<<
backtrace:
      #00 pc 0x0000000000000010  /data/app/lib/libapp.so (BuildId: ` + pastetest.BuildID + `)
`
	tombstoneStacks = `Android arm64 SIGSEGV / SEGV_MAPERR at 0xc
*[17949 Render Thread] libapp.so#+0x1234=net::send(int):L libc.so+0x2000=__start_thread:L +0xfc8
[17946 main] libapp.so#+0x10:L`
)

// A sample is a text and the result of describe.
type sample struct{ text, want string }

// addSamples lets the test file of a form add its samples. They also become seeds of the fuzz target.
func addSamples(samples map[string]sample) bool {
	maps.Copy(crashTexts, samples)
	return true
}

var crashTexts = map[string]sample{
	"Apple text": {appleText, `iOS arm64 EXC_BAD_ACCESS (SIGSEGV) at 0x10
[0 Last Exception Backtrace] CoreFoundation#+0x1084=__exceptionPreprocess:R My App#+0x200:R
[0 Thread 0: Dispatch queue: com.apple.main-thread] CoreFoundation#+0x10=-[NSRunLoop run]
*[0 Thread 1] My App#+0x100=send() +0x4000:R My App#+0x300:R`},
	"Apple text without images": {"Thread 4:\n3 App 0x0000000104a00200 0x104a00000 + 512\n4 App 0x0000000104a00300 main + 12\n", `
[0 Thread 4] App+0x200:R:E App!main+0xc:R ...`},
	"two Apple reports": {"Last Exception Backtrace:\n(0x104a00010 0x104a00020)\n" + pastetest.PlainReport +
		"Thread 0 Crashed:\n0 Other 0x104a00030 0x104a00000 + 48\n" + strings.NewReplacer("My App", "Other", "1111", "9999").Replace(pastetest.PlainReport), `
[0 Last Exception Backtrace] My App#+0x10:R My App#+0x20:R
*[0 Thread 0] Other#+0x30`},
	"Apple JSON":                 {appleJSON, appleJSONStacks},
	"Apple JSON, cut off":        {appleJSON[:strings.Index(appleJSON, "the end")], appleJSONStacks},
	"translated report":          {"Translated Report (Full Report Below)\n" + appleText + "Full Report\n" + appleJSON, appleJSONStacks},
	"name like a prefix of grep": {"7-zip.dll+0x10\n7-zip.dll+0x20\n", "\n*[0 ] 7-zip.dll+0x10 7-zip.dll+0x20:E"},
	"mixed forms": {"app+0x10\n./app(+0x20) [0x1020]\nSee app+0x30.\n#01: ???[app +0x40]\n**#00 pc 50 app (???) (BuildId: " + pastetest.BuildID + ") <- here**", `Android
[0 ] app+0x10 app+0x20:L:R
[0 ] app+0x40
[0 ] app#+0x50:L`},
}

func stacksIn(text string) string {
	c, err := texts.CrashFromText("crash", []byte(text), texts.ExactOffsets)
	if err != nil {
		if r := errmsg.RemedyOf(err); !r.IsZero() {
			return err.Error() + ": " + r.Text // as in a note
		}
		return err.Error()
	}
	return describe(c)
}

func TestCrashFromText(t *testing.T) {
	for name, tt := range crashTexts {
		if got := stacksIn(tt.text); got != tt.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, tt.want)
		}
	}
}

// TestNamesOfWindowsDebuggers puts each name into each form of a frame.
func TestNamesOfWindowsDebuggers(t *testing.T) {
	const addresses = "000000ba`cfbfa820 00007ff8`2573e1fd "
	for _, name := range []string{
		"main", "net::Socket::~Socket", "std::map<int,std::vector<char const *,std::allocator<char const *> > >::at",
		"call<void (__cdecl*)(int),void __cdecl(int)>", "Array<int (&)[3]>::size", "`anonymous namespace'::run",
		"Socket::`scalar deleting destructor'", "`dynamic initializer for 'table''", "`main'::`2'::<lambda_1>::operator()",
		"``main'::`2'::<lambda_1>::operator()'::`1'::catch$6", "<lambda_26974eb5>::operator()<<lambda_1> &,int>",
		"<lambda_1>::operator void (__cdecl*)(int)", "operator new[]", "Text::operator char const *", "std::operator<<<std::char_traits<char> >",
		"A::operator<", "A::operator->", "A::operator>>=", "A::operator<=>", "A::operator++", "A::operator!=", "my_operator<int __cdecl(int)>",
	} {
		for _, form := range []string{
			addresses + "app!%s+0x1a",
			"0a " + addresses + ": 00000000`00000001 : app!%s+0x1a [c:\\Program Files (x86)\\a.cc @ 9]",
			"0012ff80 00401234 00000001 app!%s+0x1a (FPO: [Non-Fpo]) (CONV: thiscall) [c:\\a.cc @ 9]",
			addresses + `app!%s(char * s = 0x0012ff70 "f+0x2 (:-)", <function> * f = 0x00401000, int n = <Value unavailable error>)+0x1a [a.cc @ 9]`,
			addresses + "app!%s(\n\t\t\tint a = 0n1, \n\t\t\tint b = 0n2)+0x1a [a.cc @ 9]",
			">\tapp.exe!%s()  + 0x1a bytes\tC++",
			"app.exe!%s(void (int)* f=0x00401000) + 0x1a 字节",
			"app!%s+0x1a",
			"app!pack+0x4 [inlined in app!%s+0x1a]:",
		} {
			text := fmt.Sprintf(form, name)
			c, err := texts.CrashFromText("crash", []byte(text), texts.ExactOffsets)
			if err != nil || len(c.Threads[0].Frames) != 1 || c.Threads[0].Frames[0].Symbol != name || c.Threads[0].Frames[0].Offset != 0x1a {
				t.Errorf("frames of %q = %+v, %v, want %s+0x1a", text, c.Threads, err, name)
			}
		}
	}
}

func TestPastedCrashes(t *testing.T) {
	changes := map[string]pastetest.Change{
		"CRLF":           pastetest.Replacing("\n", "\r\n"),
		"indented":       pastetest.AroundLines("\t  ", " "),
		"GitHub Actions": pastetest.AroundLines("2026-01-02T10:00:00.1234567Z ", ""),
		"Jenkins":        pastetest.AroundLines("[2026-01-02T10:00:00.123Z] ", ""),
		"syslog":         pastetest.AroundLines("Jan  2 10:00:00 host app[12]: ", ""),
		"Docker Compose": pastetest.AroundLines("app-1  | ", ""),
		"JSON":           pastetest.LogPastes["JSON"],
		"CSV": func(s string) string {
			return "id,title,text,state\n" + `7,"a, b","` + strings.ReplaceAll(strings.TrimSpace(s), `"`, `""`) + `",open`
		},
		"grep -n -A": func(s string) string { return "11:match\n12-" + strings.ReplaceAll(s, "\n", "\n13-") },
	}
	for name, prefix := range map[string]string{
		"gh":         "test (linux)\tRun tests\t2026-01-02T10:00:00.1234567Z ",
		"GitLab":     "2026-01-02T10:00:00.123456Z 01E ",
		"TeamCity":   "[10:00:00]W:\t [Step 2/3] ",
		"Azure":      "2026-01-02T10:00:00.1234567Z ##[error]",
		"Buildkite":  "\x1b_bk;t=1767348000000\x07",
		"Kubernetes": "2026-01-02T10:00:00.123456789+01:00 stderr F ",
		"journalctl": "2026-01-02T10:00:00+0100 host app[12]: ",
		"uptime":     "[  123.456789] ",
		"nested":     "2026-01-02T10:00:00.1234567Z #12 3.456 7: ",
		"grep -n":    "12:",
		"grep -H":    "logs/app.log:",
		"grep -Hn":   "app.log.1:12:2026-01-02T10:00:00Z ",
		"diff -u":    "+",
		"diff":       "< ",
	} {
		changes[name] = func(s string) string { return prefix + strings.ReplaceAll(s, "\n", "\n"+prefix) } // also in empty lines
	}
	for _, name := range []string{"no-break spaces", "colors", "quoted", "code block", "HTML", "mail", "mail without header", "RTF", "UTF-16"} {
		changes[name] = pastetest.Pastes[name]
	}
	for _, form := range []string{"Apple text", "Apple JSON", "tombstone", "AddressSanitizer", "glibc", "WinDbg", "coredumpctl", "Abseil", "hs_err"} {
		tt := crashTexts[form]
		text, want := strings.ReplaceAll(tt.text, "<P>", ""), strings.ReplaceAll(tt.want, "<P>", "")
		for name, change := range changes {
			if name == "CSV" && form == "Apple JSON" { // its quotation marks are doubled
				continue
			}
			if got := stacksIn(change(text)); got != want {
				t.Errorf("%s, %s:\n%s\nwant\n%s", form, name, got, want)
			}
		}
	}
}

func TestLogInJSON(t *testing.T) {
	for _, form := range []string{"Apple text", "tombstone", "AddressSanitizer", "glibc", "WinDbg"} {
		var docker, journal strings.Builder
		for line := range strings.Lines(crashTexts[form].text) {
			whole, _ := json.Marshal(line)
			bare, _ := json.Marshal(strings.TrimSuffix(line, "\n"))
			fmt.Fprintf(&docker, `{"log":%s,"stream":"stderr","time":"2026-01-02T10:00:00.1Z"}`+"\n", whole)
			fmt.Fprintf(&journal, `{"_PID":"12","MESSAGE":%s,"PRIORITY":"6"}`+"\n", bare)
		}
		for _, log := range []string{docker.String(), journal.String()} {
			if got, want := stacksIn(log), crashTexts[form].want; got != want {
				t.Errorf("stacks of %s:\n%s\nwant\n%s", log, got, want)
			}
		}
	}
	if got, want := stacksIn(`{"msg":"crashed","stack":"a+0x1\na+0x2"}`), "\n*[0 ] a+0x1 a+0x2:E"; got != want {
		t.Errorf("stack in another field = %q, want %q", got, want)
	}
}

// TestReturnAddressesStay expects that other text does not change which addresses follow a call, because that selects their lines.
func TestReturnAddressesStay(t *testing.T) {
	returns := func(text string) (all []string) {
		c, _ := texts.CrashFromText("crash", []byte(text), texts.ExactOffsets)
		for _, thread := range c.Threads {
			for _, f := range thread.Frames {
				if f.Text == "" {
					all = append(all, fmt.Sprint(f.Offset, f.Return))
				}
			}
		}
		return all
	}
	glibc, prefix := crashTexts["glibc"].text, pastetest.AroundLines("[ERR] worker 7 said ", "")
	apple := "0   App  0x104a00100 0x104a00000 + 256\n1   App  0x104a00200 0x104a00000 + 512\n"
	windbg := "0012ff70 00401234 app+0x10\n0012ff74 00401234 0x401000\n0012ff80 00401234 app+0x20\n"
	for changed, text := range map[string]string{
		pastetest.AroundLines("", "\nother output")(glibc): glibc,
		prefix(apple):  apple,
		prefix(windbg): windbg,
	} {
		if got, want := returns(changed), returns(text); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("frames of %q = %q, want %q", changed, got, want)
		}
	}
}

func TestUnknownPrefix(t *testing.T) {
	text := "E   ==12==Hint: address points to the zero page.\nE   #0 0x1234 (/opt/app+0x1234)"
	if got, want := stacksIn(text), "\n*[0 ] app+0x1234:L"; got != want {
		t.Errorf("stacks of %q = %q, want %q", text, got, want)
	}
}

func TestModulesOfText(t *testing.T) {
	for form, want := range map[string]string{
		"Apple text":       "My App 0x104a00000 0x2000 false false 3, CoreFoundation 0x180000000 0x10000 true false 3",
		"Apple JSON":       "My App 0x104a00000 0x2000 false false 3",
		"AddressSanitizer": "app 0x55d1c0000000 0x0 false false 3, libc.so.6 0x7f0000000000 0x0 false true 0",
		"ThreadSanitizer":  "app 0x0 0x0 false false 0, libc.so.6 0x0 0x0 false true 0",
		"WinDbg":           "app 0x0 0x0 false false 0, kernel32 0x0 0x0 false true 0",
	} {
		c, _ := texts.CrashFromText("crash", []byte(crashTexts[form].text), texts.ExactOffsets)
		var got []string
		for _, m := range c.Modules {
			got = append(got, fmt.Sprint(m.Name, " ", m.Base, m.Size, m.System, m.Vendor, len(m.Keys)))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("modules of %s = %q, want %s", form, got, want)
		}
	}
}

func TestReturnOffsets(t *testing.T) {
	for text, want := range map[string]string{"a+0x1\na+0x2": "\n*[0 ] a+0x1:R a+0x2:R", "#01: ???[a +0x1]": "\n*[0 ] a+0x1:R", tombstone: tombstoneStacks} {
		if c, err := texts.CrashFromText("crash", []byte(text), texts.ReturnOffsets); err != nil || describe(c) != want {
			t.Errorf("stacks of %q = %s, %v, want %s", text, describe(c), err, want)
		}
	}
}

func TestLongListOfOffsets(t *testing.T) {
	c, err := texts.CrashFromText("list", []byte(strings.Repeat("a+0x1\n", api.MaxThreadFrames+2)), texts.ExactOffsets)
	if err != nil || len(c.Threads) != 2 || len(c.Threads[1].Frames) != 2 {
		t.Errorf("a long list has %d stacks, %v, want a second one with 2 frames", len(c.Threads), err)
	}
}

func TestTextWithoutStacks(t *testing.T) {
	for _, text := range []string{"", "hello\n", pastetest.PlainLog, pastetest.PlainReport, pastetest.PlainIPS} {
		if _, err := texts.CrashFromText("log", []byte(text), texts.ExactOffsets); !errors.Is(err, texts.ErrNoFrames) {
			t.Errorf("error for %q = %v, want ErrNoFrames", text, err)
		}
	}
	for text, want := range map[string]string{
		appleJSON[:strings.Index(appleJSON, "usedImages")]: "truncated or corrupt",
		"app.exe!00007ff6a1b21234()\tUnknown":              "Modules window",
		"#0 0x55d1c0001300 in main /src/app.c:9:3":         "symbolize=0",
	} {
		if got := stacksIn(text); !strings.Contains(got, want) {
			t.Errorf("error for %q = %s, want %q", text, got, want)
		}
	}
}

// FuzzCrashFromText checks that a node can use every crash.
func FuzzCrashFromText(f *testing.F) {
	for _, tt := range crashTexts {
		f.Add([]byte(tt.text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		c, err := texts.CrashFromText("crash", text, texts.ExactOffsets)
		if err != nil {
			return
		}
		if err := c.Validate(); err != nil {
			t.Errorf("crash %+v: %v", c, err)
		}
	})
}
