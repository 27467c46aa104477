package texts

import (
	"errors"
	"strings"
)

// Most files in a directory have no frame, and reading all their lines in every form takes long. So the forms first read only the
// lines that may be frames. If they find none there, the text is no crash. Otherwise they read the whole text.
//
// A new form must extend mayBeFrame or needsWholeText. Otherwise its samples fail TestQuickTestMissesNothing.

// linesAfter is the number of lines that follow a possible frame in an excerpt. gdb wraps its frames, and a Windows event has a line for
// each field.
const linesAfter = 8

// needsWholeText recognizes the forms whose frames make sense only with distant lines, or have no marks.
func needsWholeText(text string) bool { return hasWholeTextMark(text) || IsAddressList(text) }

var hasWholeTextMark = containsAny(`imageOffset`, `callStackRootFrames`, "Crashed: ", "Fatal Exception: ", "Sig[", "EventType=", "sysTid=", " prio=",
	"ZEPHYR FATAL ERROR", "mepc: ", " VADDR ", "Faulting instruction address")

// lacksFrames reports whether a plain text is certainly no crash. It is much faster than parsePlain, or else reports false.
func lacksFrames(plain string, offsets Offsets) bool {
	if needsWholeText(plain) {
		return false
	}
	lines := excerpt(plain)
	if len(lines) > len(plain)/2 {
		return false
	}
	_, err := parsePlain(pasted{raw: lines, plain: lines}, offsets)
	return errors.Is(err, ErrNoFrames)
}

// excerpt returns the lines of a text that may be frames, each with some lines after it.
func excerpt(text string) string {
	var b strings.Builder
	following := 0
	for line := range strings.Lines(text) {
		if mayBeFrame(line) {
			following = 1 + linesAfter
		}
		if following > 0 {
			following--
			b.WriteString(line)
		}
	}
	return b.String()
}

var (
	hasFrameMark   = containsAny("+", "[0x", "<0x", "(0x", "@", "!", "(Missing")
	hasCrashWords  = containsAny(" Backtrace", "segfault at ", " ip:", " rip:", " eip:", "fatal signal", "unhandled exception")
	hasModuleName  = containsAny(".exe", ".EXE", ".dll", ".DLL", "odul")
	hasManagedMark = containsAny(":token ", ":line ", "(at <")
)

const hexCharacters = "0123456789abcdefABCDEF"

// mayBeFrame reports whether a line of a plain text may have a frame, whatever its prefix is, and even inside a string of JSON.
func mayBeFrame(line string) bool {
	return hasFrameNumber(line) || hasAddress(line) || hasCrashWords(line) || hasWindowsModule(line) || isManagedFrame(line) ||
		hasBareAddress(line)
}

// hasFrameNumber finds the "#1 " of gdb, systemd, tombstones and others.
func hasFrameNumber(line string) bool {
	for {
		_, after, found := strings.Cut(line, "#")
		if !found {
			return false
		}
		line = strings.TrimLeft(after, "0123456789")
		if len(line) < len(after) && line != "" && strings.IndexByte(" \t:\\", line[0]) >= 0 {
			return true
		}
	}
}

// hasAddress finds a number with 0x that is long, or that stands beside the marks of a frame.
func hasAddress(line string) bool {
	const long = 6 // digits
	rest := line
	for {
		_, after, found := strings.Cut(rest, "0x")
		if !found {
			break
		}
		if rest = strings.TrimLeft(after, hexCharacters); len(after)-len(rest) >= long {
			return true
		}
	}
	hasNumber := len(rest) < len(line) || strings.Contains(line, "0X")
	return hasNumber && (hasFrameMark(line) || strings.Contains(line, `\u002`))
}

// hasBareAddress finds the "2ea0a116()" of Visual Studio.
func hasBareAddress(line string) bool {
	const digits = 8
	before, _, found := strings.Cut(line, "()")
	return found && len(before)-len(strings.TrimRight(before, hexCharacters)) >= digits
}

// hasWindowsModule finds app.exe!main, app!main after WinDbg's columns, and the first field of a Windows event. No form has a blank
// before the "!", unlike the "a != b" of source code.
func hasWindowsModule(line string) bool {
	before := line[:max(0, strings.LastIndexByte(line, '!'))]
	for strings.HasSuffix(before, " ") {
		before = before[:max(0, strings.LastIndexByte(before, '!'))]
	}
	return strings.ContainsAny(before, ".0123456789") || hasModuleName(line)
}

// isManagedFrame finds the frames of .NET and Mono, such as "at App.Main()".
func isManagedFrame(line string) bool {
	_, method, found := strings.Cut(line, "at ")
	return found && strings.Contains(method, ".") && strings.Contains(method, "(") || hasManagedMark(line)
}
