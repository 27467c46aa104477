// Package paste undoes what terminals, mail programs, chats and web pages do to a text before people pass it on.
package paste

import (
	"bytes"
	"encoding/json"
	"html"
	"io"
	"mime/quotedprintable"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
)

var (
	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n",
		"\xff\xfe", "", "\xfe\xff", "", "\x00", "", // UTF-32, or UTF-16 that PowerShell has appended to other text
		"\u00c2\u00a0", " ") // a no-break space that was encoded twice
	terminalCode = lazyre.New(`\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]_][^\x07\x1b\n]*(?:\x07|\x1b\\)|\(B)`) // ECMA-48, sections 5.4 and 5.6
	entity       = lazyre.New(`&(?:amp;)*#?\w{1,31};`)
	htmlMark     = lazyre.New(`<(?:/[\w:]+>|(?i:w?br)\b)`)
	blockTag     = lazyre.New(`</?(?i:br|p|div|pre|li|tr|blockquote)(?:\s[^<>]*)?/?>`)
	cellTag      = lazyre.New(`</?(?i:td|th)(?:\s[^<>]*)?>`)
	inlineTag    = lazyre.New(`</?(?i:a|b|i|u|em|strong|span|font|code|tt|mark|wbr|o:p)(?:\s[^<>]*)?/?>`)
	linkTarget   = lazyre.New(`href="([^"<>]*)"`)
	quoteMarks   = lazyre.New(`\n(?: ?>)+ ?`)
)

// PlainText converts a text to UTF-8 with the line ends of Unix, and removes binary data, colors, HTML, RTF and the quotation
// marks of mails. PowerShell and `.logopen /u` write UTF-16.
func PlainText(data []byte) string {
	data = withoutBinary(AsUTF8(data))
	if bytes.HasPrefix(data, []byte(`{\rtf1`)) {
		data = rtfToken().ReplaceAllFunc(data, rtfText)
	} else if isQuotedPrintable(data) {
		if decoded, err := io.ReadAll(quotedprintable.NewReader(bytes.NewReader(data))); err == nil {
			data = decoded
		}
	}
	text := replace(withUnixLineEnds(string(data)), terminalCode, "")
	if entity().MatchString(text) {
		text = entity().ReplaceAllStringFunc(text, func(e string) string {
			return html.UnescapeString(strings.ReplaceAll(html.UnescapeString(e), "amp;", ""))
		})
	}
	var links strings.Builder // the text of a link may be shortened
	for _, m := range linkTarget().FindAllStringSubmatch(text, maxLinks) {
		links.WriteString("\n" + m[1])
	}
	if htmlMark().MatchString(text) { // otherwise <P> or <B> is a part of a function's name
		text = replace(replace(replace(text, blockTag, "\n"), cellTag, " "), inlineTag, "")
	}
	return withoutQuoteMarks(PlainCharacters(text + links.String()))
}

// Most texts need none of these changes, so the functions first search for literal strings, which is much faster and copies nothing.

func withUnixLineEnds(text string) string {
	if !containsOneOf(text, "\r", "\xff", "\x00", "\u00c2") {
		return text
	}
	return lineEnds.Replace(text)
}

func withoutQuoteMarks(text string) string {
	startsQuoted := strings.HasPrefix(strings.TrimPrefix(text, " "), ">")
	if !startsQuoted && !containsOneOf(text, "\n>", "\n >") {
		return text
	}
	return quoteMarks().ReplaceAllString("\n"+text, "\n")[1:]
}

func containsOneOf(text string, marks ...string) bool {
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
}

const maxLinks = 100_000

var (
	mailEscape = lazyre.New(`=(?:3D|09|(?:20)?\r?\n)`)
	bareEquals = lazyre.New(`=[0-9A-F]?[^0-9A-F\r\n]`)
)

// isQuotedPrintable reports whether a text is a mail in this encoding, or a part of one. RFC 2045, section 6.7.
func isQuotedPrintable(data []byte) bool {
	return bytes.Contains(data, []byte(": quoted-printable")) || bytes.Contains(data, []byte("=C2=A0")) ||
		!bareEquals().Match(data) && mailEscape().Match(data) // the first search ends early in most texts
}

// rtfToken matches everything in RTF but plain characters. TextEdit and WordPad save texts in this format.
var rtfToken = lazyre.New(`(?s)\\(?:[a-z]+(?:-?\d+)? ?|'[0-9a-fA-F]{2}|.)|[{}\r\n]`)

// rtfText returns the characters for a match of rtfToken.
func rtfText(token []byte) []byte {
	switch word := strings.TrimSuffix(string(token), " "); {
	case word == `\par`, word == `\pard`, word == `\line`, word == `\u8232`, word == "\\\n", word == "\\\r":
		return []byte{'\n'}
	case word == `\tab`, word == `\~`:
		return []byte{'\t'}
	case word == `\\`, word == `\{`, word == `\}`:
		return token[1:]
	case strings.HasPrefix(word, `\'`):
		n, _ := strconv.ParseUint(word[2:], 16, 8) // rtfToken has checked the digits
		return []byte{byte(n)}                     // PlainCharacters reads it as Windows-1252
	}
	return nil
}

// AsUTF8 decodes UTF-16, and removes a byte order mark.
func AsUTF8(data []byte) []byte {
	decoded := bytes.NewBuffer(make([]byte, 0, len(data)+bytes.MinRead))
	_, _ = decoded.ReadFrom(textfile.NewReader(bytes.NewReader(data))) // reading from memory cannot fail
	return decoded.Bytes()
}

// replace is ReplaceAllString, but copies no text without a match.
func replace(text string, form lazyre.Regexp, with string) string {
	if !form().MatchString(text) {
		return text
	}
	return form().ReplaceAllString(text, with)
}

// PlainCharacters replaces blanks, line ends and double quotes by those of ASCII, and removes invisible characters. It reads bytes
// that are not UTF-8 as Windows-1252. Other characters stay, because file names may have them.
func PlainCharacters(text string) string {
	if len(asciiPrefix(text)) == len(text) {
		return text
	}
	var b strings.Builder
	b.Grow(len(text))
	for last := ' '; text != ""; {
		if ascii := asciiPrefix(text); ascii != "" {
			b.WriteString(ascii)
			text, last = text[len(ascii):], ' '
			continue
		}
		r, n := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && n == 1 {
			r = charmap.Windows1252.DecodeByte(text[0])
		}
		text = text[n:]
		switch {
		case strings.ContainsRune("\u3000\u200c\u200d", r) && last >= utf8.RuneSelf && unicode.IsLetter(last): // as in Japanese or Persian names
		case strings.ContainsRune("\u0085\u2028\u2029", r):
			r = '\n'
		case unicode.IsSpace(r) || r == '\u2800':
			r = ' '
		case unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point):
			continue
		case strings.ContainsRune("“”„‟", r):
			r = '"'
		case r == '\u2010' || r == '\u2011': // these look exactly like a hyphen
			r = '-'
		}
		b.WriteRune(r)
		last = r
	}
	return b.String()
}

func asciiPrefix(text string) string {
	for i := range len(text) {
		if text[i] >= utf8.RuneSelf {
			return text[:i]
		}
	}
	return text
}

// PlainDashes replaces typographic dashes. It is not for file names.
func PlainDashes(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= utf8.RuneSelf && unicode.Is(unicode.Pd, r) || r == '\u2212' {
			return '-'
		}
		return r
	}, text)
}

// jsonValue matches a string with an escape, after the name of a field.
var jsonValue = lazyre.New(`" ?: ?"[^"\\\n]*(?:\\.[^"\\\n]*)+"`)

// ExpandJSON replaces the strings in a JSON text by their lines. Exports of chats, tickets and log servers have this form.
func ExpandJSON(text string) string {
	if !strings.Contains(text, `\`) || !jsonValue().MatchString(text) {
		return text
	}
	return jsonValue().ReplaceAllStringFunc(text, func(field string) string {
		var value string
		_, quoted, _ := strings.Cut(field, ":")
		if json.Unmarshal([]byte(quoted), &value) != nil {
			return field
		}
		return `": ` + PlainText([]byte(value)) + "\n"
	})
}

// logRecord matches a line of a log in JSON, as Docker and journalctl write it: the fields before the message, the message, and the rest.
var logRecord = lazyre.New(`^(.*?[{,] ?)"(?i:log|message|msg)": ?("(?:[^"\\]|\\.)*")(.*\})$`)

// WithoutRecords replaces each record of a log in JSON by its message, unless another field may have frames.
func WithoutRecords(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for line := range strings.SplitSeq(text, "\n") {
		var message string
		var m []string
		if strings.Contains(line, `":`) {
			m = logRecord().FindStringSubmatch(line)
		}
		if m != nil && !strings.Contains(m[1]+m[3], "0x") && !strings.Contains(m[1]+m[3], `\n`) && json.Unmarshal([]byte(m[2]), &message) == nil {
			line = strings.TrimSuffix(PlainText([]byte(message)), "\n")
		}
		b.WriteString(line)
		b.WriteByte('\n')
	}
	return b.String()
}

// cellEdge matches the cells of a CSV file up to the start of a cell with several lines, or from its end on.
var cellEdge = lazyre.New(`^(?:(?:"[^"]*"|[^",;]*)[,;])*"|"(?:[,;].*)?$`)

// WithoutCellEdge removes the other cells from the first and the last line of a cell.
func WithoutCellEdge(line string) string {
	if strings.Count(line, `"`)%2 == 0 {
		return line
	}
	return cellEdge().ReplaceAllString(line, "")
}

var (
	slackLink      = lazyre.New(`<https?://[^<>|\s]*\|([^<>]*)>`)
	markdownLink   = lazyre.New(`\[([^\[\]]*)\]\(https?://[^()\s]*\)`)
	markdownEscape = lazyre.New(`\\([[:punct:]])`)
	markup         = strings.NewReplacer("*", "", "`", "", "~~", "", "¥", `\`, "₩", `\`, // Japanese and Korean fonts show a backslash in this way
		"%2F", "/", "%2f", "/", "%5C", `\`, "%5c", `\`) // mail filters put a URL into the query of their own URL
)

// WithoutMarkup returns a line as a chat would show it. A line of a log may look like markup too, as in C:\sym\_app.pdb, so the
// caller has to search both forms.
func WithoutMarkup(line string) string {
	if strings.Contains(line, "%2F") || strings.Contains(line, "%2f") {
		line = strings.ReplaceAll(line, "%25", "%")
	}
	line = replace(replace(strings.ReplaceAll(line, "**", ""), slackLink, "$1"), markdownLink, "$1")
	return markup.Replace(replace(line, markdownEscape, "$1"))
}

// EndsWord reports whether a character may stand between a key and other words.
func EndsWord(r rune) bool {
	if r < utf8.RuneSelf {
		return r <= ' ' || strings.IndexByte("\"'`<>()[]{}:;,*?|=&#", byte(r)) >= 0
	}
	return unicode.In(r, unicode.P, unicode.S, unicode.Z)
}

// IsDecoration reports whether a character may touch a key, such as the full stop of a sentence, the mark for italics, or a word of
// a language that is written without blanks.
func IsDecoration(r rune) bool { return r >= utf8.RuneSelf || strings.ContainsRune(".!_~+-", r) }

// TrimMarkup removes the marks of a chat from a name at the end of a line.
func TrimMarkup(name string) string { return strings.TrimRight(name, " \t\"`*|") }
