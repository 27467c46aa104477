package texts_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/tooltest"
)

// This file checks the rule that every frame is right or marked, and that a stack that is not whole says so.

// A trueFrame is a frame of a real process.
type trueFrame struct {
	path, symbol         string
	address, base, start uint64 // start is the address of the symbol
	exact, trampoline    bool
}

func (f trueFrame) name() string   { return filepath.Base(f.path) }
func (f trueFrame) offset() uint64 { return f.address - f.base }

// back returns the distance from the address to the instruction that the frame stands for.
func (f trueFrame) back() uint64 {
	if f.exact {
		return 0
	}
	return 1
}

// A printer prints stacks in a form. The test file of the form adds it with addPrinters.
type printer struct {
	heading     string
	frame       func(number int, f trueFrame) string
	module      func(f trueFrame) string       // returns a line for the list of modules after the stack; may be nil
	whole       func(stack []trueFrame) string // replaces frame in a form without a line for each frame. Damage may make it useless
	numbered    bool
	withHandler bool // the stack begins in the signal handler
	open        bool // the form does not say what its addresses mean
	renames     bool // libc gets another name, so nothing shows the start of the thread
	topLast     bool // the outermost frame comes first
	limit       int  // the producer prints at most this many frames, if it is not 0
}

var printers = map[string]printer{}

func addPrinters(more map[string]printer) bool {
	maps.Copy(printers, more)
	return true
}

// realStacks returns the stacks that testdata/stacks.c prints in its signal handler.
func realStacks(t *testing.T) (stacks [][]trueFrame) {
	if runtime.GOOS != "linux" {
		t.Skip("the program needs glibc")
	}
	program := filepath.Join(t.TempDir(), "shop")
	if out, err := exec.Command(tooltest.Need(t, "gcc"), "-O1", "-pthread", "-fPIE", "-pie", "-o", program, "testdata/stacks.c").CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v: %s", err, out)
	}
	for _, kind := range []string{"fault", "abort", "callback", "thread", "recursion"} {
		out, err := exec.Command(program, kind).Output()
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		var stack []trueFrame
		for line := range strings.Lines(string(out)) {
			f := trueFrame{trampoline: len(stack) == 1, exact: len(stack) == 1 || len(stack) == 2}
			if _, err := fmt.Sscanf(line, "%x %x %x %s %s", &f.address, &f.base, &f.start, &f.symbol, &f.path); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			f.symbol, f.path = strings.TrimPrefix(f.symbol, "-"), strings.Replace(f.path, program, "/opt/shop/shop", 1)
			stack = append(stack, f)
		}
		stacks = append(stacks, stack)
	}
	return stacks
}

var (
	foreignLines = []string{"connection 7 closed by peer", "WARN cache is 93% full", "thread pool has 4 idle workers", "GET /cart 200 0.012s", "retrying in 5 s:", "…"}
	wholePastes  = []string{"no-break spaces", "colors", "code block", "HTML", "mail", "UTF-16"}
	linePrefixes = []string{"", "", "2026-01-02T10:00:00.1234567Z ", "Jan 02 10:00:00 host shop[12]: ", "shop-1  | ", "> ", "[  123.456789] ", "    "}
)

// A printout is a stack as text.
type printout struct {
	text    string
	foreign []string // lines that are within the stack
	damaged bool
}

// printStack prints a stack with other output between its frames, and may damage or drop a frame.
func printStack(p printer, stack []trueFrame, rnd *rand.Rand) (out printout) {
	if p.whole != nil {
		text := p.whole(stack)
		if out.damaged = rnd.IntN(2) == 0; out.damaged {
			text = text[:len(text)-rnd.IntN(min(len(text), 40))]
		}
		out.text = asPasted([]string{foreignLines[rnd.IntN(len(foreignLines))], text}, rnd)
		return out
	}
	lines, victim, noise := []string{"starting the shop", p.heading}, -1, rnd.IntN(2)
	if rnd.IntN(2) == 0 {
		victim = rnd.IntN(len(stack))
	}
	for i, f := range stack {
		if i > 0 && rnd.IntN(6) < noise {
			out.foreign = append(out.foreign, foreignLines[rnd.IntN(len(foreignLines))])
			lines = append(lines, out.foreign[len(out.foreign)-1])
		}
		line := p.frame(i, f)
		if i == victim {
			out.damaged = true
			if p.numbered && i > 0 && i < len(stack)-1 && rnd.IntN(2) == 0 { // nothing shows the loss of other frames
				continue
			}
			line = damage(line, rnd)
		}
		lines = append(lines, line)
	}
	if p.topLast {
		slices.Reverse(lines[2:])
	} else if !out.damaged && noise == 0 && rnd.IntN(3) == 0 { // a chat has removed the line breaks
		lines = append(lines[:2], strings.Join(lines[2:], " "))
	}
	lines = append(lines, "")
	for _, f := range stack {
		if p.module != nil && !slices.Contains(lines, p.module(f)) {
			lines = append(lines, p.module(f))
		}
	}
	out.text = asPasted(lines, rnd)
	return out
}

// asPasted returns lines as a part of a log that may have gone through another program.
func asPasted(lines []string, rnd *rand.Rand) string {
	prefix := linePrefixes[rnd.IntN(len(linePrefixes))]
	text := prefix + strings.ReplaceAll(strings.Join(append(lines, "exiting"), "\n"), "\n", "\n"+prefix) + "\n"
	if rnd.IntN(4) == 0 {
		return pastetest.Pastes[wholePastes[rnd.IntN(len(wholePastes))]](text)
	}
	return text
}

// damage cuts a line within a number, lets other output land there, or wraps the line near its end.
func damage(line string, rnd *rand.Rand) string {
	at, end := strings.LastIndex(line, "0x")+2, len(line)-1-rnd.IntN(3)
	return []string{line[:at], line[:at] + "<lost connection>" + line[at:], line[:end] + "\n" + line[end:]}[rnd.IntN(3)]
}

// stem returns a file name without its extensions.
func stem(name string) string {
	name, _, _ = strings.Cut(name, ".")
	return name
}

// distance returns how far the address of a frame is behind the instruction of a true frame, and whether it is that frame at all.
func distance(c api.Crash, f api.CrashFrame, truth trueFrame) (uint64, bool) {
	from := truth.base
	switch {
	case f.Module < 0:
		from = 0
	case stem(c.Modules[f.Module].Name) != stem(truth.name()):
		return 0, false
	case f.Symbol != "":
		from = truth.start
	}
	d := from + uint64(f.Offset) - (truth.address - truth.back())
	return d, d <= 1
}

// checkRule returns how a crash breaks the rule for a true stack, or an empty text.
func checkRule(c api.Crash, truth []trueFrame, p printer, out printout) string {
	if len(c.Threads) != 1 {
		return "the stack is split"
	}
	var texts []string
	left, found := truth, 0
	for i, f := range c.Threads[0].Frames {
		if f.Text != "" {
			texts = append(texts, f.Text)
			continue
		}
		at := slices.IndexFunc(left, func(t trueFrame) bool { _, same := distance(c, f, t); return same })
		if at < 0 && out.damaged && f.Guess != "" {
			texts = append(texts, f.Guess)
			continue
		}
		if at < 0 {
			return fmt.Sprintf("frame %d is invented", i)
		}
		d, _ := distance(c, f, left[at])
		isRight := f.Return == (d == 1) || left[at].trampoline         // all its bytes have the same name
		mayDoubt := out.damaged || p.open || left[at].name() != "shop" // a frame of libc may look like a trampoline
		if !isRight && (!f.Either || !mayDoubt) {
			return fmt.Sprintf("frame %d has the wrong meaning", i)
		}
		left, found = left[at+1:], found+1
	}
	for _, line := range out.foreign {
		at := slices.Index(texts, line)
		if at < 0 && !out.damaged {
			return fmt.Sprintf("the line %q has vanished", line)
		}
		texts = slices.Delete(texts, max(at, 0), at+1)
	}
	showsStart := !p.renames && truth[len(truth)-1].name() != "shop" // only a node can name _start
	switch isWhole, saysSo := found == len(truth), len(texts) > 0 || c.Threads[0].Incomplete != ""; {
	case !isWhole && !saysSo:
		return "frames have vanished"
	case isWhole && saysSo && !out.damaged && (showsStart || c.Threads[0].Incomplete != api.EndsEarly):
		return "a whole stack counts as damaged"
	}
	return ""
}

func TestFramesAreRightOrMarked(t *testing.T) {
	stacks := realStacks(t)
	for _, name := range slices.Sorted(maps.Keys(printers)) {
		p, rnd := printers[name], rand.New(rand.NewPCG(1, 2))
		for range fulltest.Rounds(40, 200) {
			truth := stacks[rnd.IntN(len(stacks))]
			if !p.withHandler {
				truth = truth[2:]
			}
			printed := truth
			if p.limit > 0 {
				printed = truth[:min(len(truth), p.limit)]
			}
			if !p.open && rnd.IntN(5) == 0 { // the user has copied only a part, which ends in the program
				printed = printed[:slices.IndexFunc(printed[2:], func(f trueFrame) bool { return f.name() == "shop" })+3]
			}
			out := printStack(p, printed, rnd)
			c, err := texts.CrashFromText("crash", []byte(out.text), texts.ExactOffsets)
			if err != nil && out.damaged && p.whole != nil {
				continue
			}
			if err != nil {
				t.Errorf("%s: %v:\n%s", name, err, out.text)
				break
			}
			if fault := checkRule(c, truth, p, out); fault != "" {
				t.Errorf("%s: %s:\n%s\n%s", name, fault, out.text, describe(c))
				break
			}
		}
	}
}

// TestMixedLines expects that a node can use each crash from the lines of all samples, in any order and cut anywhere.
func TestMixedLines(t *testing.T) {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(crashTexts)) {
		lines = append(lines, strings.Split(crashTexts[name].text, "\n")...)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(500, 5000) {
		var text strings.Builder
		at := 0
		for i := range 20 {
			if i == 0 || rnd.IntN(3) == 0 {
				at = rnd.IntN(len(lines))
			}
			at = (at + 1) % len(lines)
			line := lines[at]
			if rnd.IntN(8) == 0 {
				line = line[:rnd.IntN(len(line)+1)]
			}
			text.WriteString(line + "\n")
		}
		c, err := texts.CrashFromText("crash", []byte(text.String()), texts.ExactOffsets)
		if invalid := c.Validate(); err == nil && invalid != nil {
			t.Fatalf("%v:\n%s", invalid, &text)
		}
	}
}
