package texts_test

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/fulltest"
)

const dotnetTrace = `Unhandled exception. System.AggregateException: One or more errors occurred. (a) (b)
 ---> System.IO.IOException: a
   at Shop.Cart.Load(Int32 n) in Shop.dll:token 0x6000008+0x73
--- End of stack trace from previous location ---
   at lambda_method1(Closure, Object)
   at Shop.Cart.Items()+MoveNext() in Shop.dll:token 0x600000a+0x5d
   --- End of inner exception stack trace ---
   at System.Threading.Tasks.Task.Wait() in System.Private.CoreLib.dll:token 0x60043a3+0xa
   at Lib.Run() in C:\my src\Lib.cs:line 12
 ---> (Inner Exception #1) Shop.Failure: b
   at Shop.Cart.<>c.<Main>b__9_0() in Shop.dll:token 0x6000014+0x0<---
`

const dotnetStacks = `System.IO.IOException: a
  Shop.Cart.Load(Int32 n) Shop.dll:0x6000008+0x73
  lambda_method1(Closure, Object)
  Shop.Cart.Items()+MoveNext() Shop.dll:0x600000a+0x5d
System.AggregateException: One or more errors occurred. (a) (b)
  System.Threading.Tasks.Task.Wait() System.Private.CoreLib.dll:0x60043a3+0xa vendor
  Lib.Run() C:\my src\Lib.cs:12
(Inner Exception #1) Shop.Failure: b
  Shop.Cart.<>c.<Main>b__9_0() Shop.dll:0x6000014+0x0
`

// describeTrace describes the stacks of a trace, and checks that its tokens lead to their frames.
func describeTrace(t *testing.T, text string) string {
	t.Helper()
	c, err := texts.CrashFromText("trace", []byte(text), texts.ExactOffsets)
	if err == nil {
		err = c.Validate()
	}
	if err != nil {
		return errmsg.Line(err)
	}
	var b strings.Builder
	for _, thread := range c.Threads {
		fmt.Fprintln(&b, thread.Name)
		for _, f := range thread.Frames {
			fmt.Fprintln(&b, " ", describeManaged(c, f))
		}
	}
	if c.Trace != nil {
		for _, token := range c.Trace.Tokens {
			f := c.Threads[token.Thread].Frames[token.Frame]
			if got, want := c.Trace.Text[token.From:token.To], fmt.Sprintf("%s:token %s+%s", c.Modules[f.Module].Name, f.Token, f.Offset); got != want {
				t.Errorf("the token %+v is %q, want %q", token, got, want)
			}
		}
	}
	return b.String() + strings.Join(c.Notes, "\n")
}

func describeManaged(c api.Crash, f api.CrashFrame) string {
	text := f.Function
	switch {
	case f.Text != "":
		return "{" + f.Text + "}"
	case f.File != "":
		return fmt.Sprintf("%s %s:%d", text, f.File, f.Line)
	case f.Token == 0:
		return text
	}
	text += fmt.Sprintf(" %s:%s+%s", c.Modules[f.Module].Name, f.Token, f.Offset)
	for mark, has := range map[string]bool{" vendor": c.Modules[f.Module].Vendor, " starter": f.Starter, " guess": f.Guess != ""} {
		if has {
			text += mark
		}
	}
	return text
}

func TestDotnetInLogs(t *testing.T) {
	quoted, _ := json.Marshal(dotnetTrace)
	for name, text := range map[string]string{
		"console":  dotnetTrace,
		"Windows":  strings.ReplaceAll(dotnetTrace, "\n", "\r\n"),
		"journal":  pastetest.AroundLines("Jan 02 10:00:00 host shop[12]: ", "")(dotnetTrace),
		"trimmed":  strings.ReplaceAll(dotnetTrace, "\n   ", "\n"),
		"HTML":     "<pre>" + html.EscapeString(dotnetTrace) + "</pre>",
		"JSON":     `{"Level":"Error","Exception":` + strings.ReplaceAll(string(quoted), "+", `\u002B`) + "}\n",
		"one line": strings.ReplaceAll(dotnetTrace, "\n", " "),
	} {
		if got := describeTrace(t, text); got != dotnetStacks {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, dotnetStacks)
		}
	}
}

func TestDotnetEdges(t *testing.T) {
	const f, g = "   at F() in A.dll:token 0x6000001+0x1", "   at G() in A.dll:token 0x6000002+0x2\n"
	long := "F(" + strings.Repeat("Int32 n, ", 200) + "Int32 m)+<>m__Finally1()"
	for text, want := range map[string]string{
		f + "\nlost connection\n" + g:                               "+0x1\n  {lost connection}\n  G()",
		f + "\n   at Long(Int32 n) in\nA.dll:token 0x6000003+0x3\n": "{at Long(Int32 n) in}\n  {A.dll:token 0x6000003+0x3}",
		f + "\nc\n" + g:                                   "+0x1 guess\n",
		f + "...":                                         "+0x1 guess\n",
		"System.Exception: thrown at H()\n" + g:           "System.Exception: thrown at H()\n  G()",
		"System.Exception: a\n" + f + "\n\n" + g:          "+0x1\n\n  G()",
		"   at " + long + " in A.dll:token 0x6000001+0x1": long,
		f + "\n   at System.Runtime.CompilerServices.AsyncMethodBuilderCore.Start[T](T& m)\n" + g: "+0x2 starter\n",
		g + "./app(+0x1234) [0x55d1c0a]\n":    "also contains a native stack trace",
		"   at F() in A.dll:token 0x6000001+": "malformed .NET stack trace",

		"System.Exception: a\n   at Shop.Cart.Total(Int32 n)\n":                                      "ShowILOffsets",
		"   at Shop.Cart.Total(Int32 n)\n./app(+0x1234) [0x55d1c0a]\n":                               "the input contains a .NET stack trace without",
		"  at Shop.Cart.Total (System.Int32 n) [0x0001d] in <8f2c484307284b51944a1a13a14c0266>:0 \n": "Mono",
		"  at Shop.Cart.Total () <0x40b2e9d0 + 0x00033> in <filename unknown>:0 \n":                  "Mono",
		"Shop.Cart.Total (System.Int32 n) (at <8f2c484307284b51944a1a13a14c0266>:0)\n":               "Mono",
		"\tat shop.Cart.total(Cart.java:12)\n\tat java.lang.Thread.sleep(Native Method)\n":           "no stack frame found",
	} {
		if got := describeTrace(t, text); !strings.Contains(got, want) {
			t.Errorf("%q: got\n%s\nwant %q in it", text, got, want)
		}
	}
}

// TestDotnetFramesAreRightOrMarked damages a line of real traces. The other frames must stay as they are, and the line must not vanish.
func TestDotnetFramesAreRightOrMarked(t *testing.T) {
	text, err := os.ReadFile("../../symfile/portablepdb/testdata/tokens.txt")
	if err != nil {
		t.Fatal(err)
	}
	plain := func(text string) []string {
		return strings.Split(strings.ReplaceAll(describeTrace(t, text), " starter", ""), "\n")
	}
	truth, rnd := plain(string(text)), rand.New(rand.NewPCG(1, 2))
	frames := regexp.MustCompile(`(?m)^   at (.*\+0x)`).FindAllSubmatchIndex(text, -1)
	for range fulltest.Rounds(100, 1000) {
		frame := frames[rnd.IntN(len(frames))]
		at := frame[2] + 1 + rnd.IntN(frame[3]-frame[2])
		_, rest, _ := strings.Cut(string(text[at:]), "\n")
		prefix := []string{"", "2026-01-02T10:00:00.1234567Z ", "shop-1  | ", "> "}[rnd.IntN(4)]
		got := plain(pastetest.AroundLines(prefix, "")(string(text[:at]) + "\n" + rest))
		same := 0
		for same < min(len(got), len(truth)) && got[same] == truth[same] {
			same++
		}
		// A line that ends after the name is a frame without a token.
		isKept := len(got) == len(truth) && same < len(got) && (strings.HasPrefix(got[same], "  {at ") || strings.HasPrefix(truth[same], got[same]))
		if !isKept || !slices.Equal(got[same+1:], truth[same+1:]) {
			t.Fatalf("with the prefix %q and the line %q: got\n%s", prefix, text[frame[0]:at], strings.Join(got[max(same-2, 0):min(same+3, len(got))], "\n"))
		}
	}
}

// FuzzDotnetTrace checks that the command can replace the tokens of whatever counts as a trace.
func FuzzDotnetTrace(f *testing.F) {
	f.Add(dotnetTrace)
	f.Add(strings.ReplaceAll(dotnetTrace, "\n", " "))
	f.Fuzz(func(t *testing.T, text string) {
		c, err := texts.CrashFromText("trace", []byte(text), texts.ExactOffsets)
		if err != nil || c.Trace == nil {
			return
		}
		if err := c.Validate(); err != nil {
			t.Error(err)
		}
		done := 0
		for _, token := range c.Trace.Tokens {
			if token.From < done || !strings.Contains(c.Trace.Text[token.From:token.To], ":token ") || c.Threads[token.Thread].Frames[token.Frame].Token == 0 {
				t.Errorf("the token %+v is not that of a frame, or starts before %d", token, done)
			}
			done = token.To
		}
	})
}
