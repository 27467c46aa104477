package render

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"symkeep/internal/sys/lazyre"
)

// Wrap writes text in lines of at most 120 characters, or fewer on a narrow Terminal, unless a word is longer. The first line
// begins with head, and the others with the same number of blanks.
func Wrap(w io.Writer, head, text string) error {
	indent := utf8.RuneCountInString(head)
	room := min(lineWidth, cmp.Or(Columns(w), lineWidth)) - indent
	lines := strings.Join(breakLines(CleanLine(text), room, utf8.RuneCountInString), "\n"+strings.Repeat(" ", indent))
	_, err := fmt.Fprintln(w, strings.TrimRight(head+lines, " "))
	return err
}

// lineHead matches the label and indentation of a line, such as "warning  " or "  #12  ".
var lineHead = lazyre.New(`^(?: *\S{1,8} {2,}| *#\d+ | +)`)

// Fold breaks the lines of a text that are too long for a terminal with the given columns. It changes nothing if columns is 0, because
// scripts and logs need whole lines.
func Fold(text string, columns int) string {
	if columns == 0 {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if textWidth(line) <= columns {
			continue
		}
		head := lineHead().FindString(line)
		indent := cmp.Or(textWidth(head), 2)
		parts := breakLines(line[len(head):], columns-indent, textWidth)
		lines[i] = head + strings.Join(parts, "\n"+strings.Repeat(" ", indent))
	}
	return strings.Join(lines, "\n")
}

// Linef writes one line, which a Terminal gets broken between words.
func Linef(w io.Writer, format string, args ...any) error {
	_, err := io.WriteString(w, Fold(fmt.Sprintf(format, args...), Columns(w))+"\n")
	return err
}

// breakLines breaks a text into at least one line. A line is wider than room only if it is one of its words.
func breakLines(text string, room int, measure func(string) int) (lines []string) {
	line, at := "", 0
	for i, word := range words(text) {
		n := measure(word)
		switch {
		case i == 0:
		case at+1+n > room:
			lines, line, at = append(lines, line), "", 0
		default:
			line, at = line+" ", at+1
		}
		line, at = line+word, at+n
	}
	return append(lines, line)
}

// words splits a text at blanks. A command between backticks counts as one word, so that it can be copied.
func words(text string) (list []string) {
	start, inCommand := 0, false
	for i, r := range text {
		switch {
		case r == '`':
			inCommand = !inCommand && strings.Contains(text[i+1:], "`")
		case r == ' ' && !inCommand:
			list, start = append(list, text[start:i]), i+1
		}
	}
	return append(list, text[start:])
}
