// Package pastetest mangles text in the ways that terminals, email clients, chat apps and web pages do.
package pastetest

import (
	"bytes"
	"encoding/json"
	"html"
	"io"
	"mime/quotedprintable"
	"regexp"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Sample inputs that contain lookup keys, but no stack frames.
const (
	GUID    = "3249D99D0C4049318610F4E4FB0B69361"
	BuildID = "28a8360f45cbac19769c104847dbd6e5e80e4269"
	AppKey  = "app.pdb/" + GUID + "/app.pdb"

	PlainLog = "SYMSRV:  HTTPGET: /app.pdb/" + GUID + "/app.pdb\n" +
		`SYMSRV:  UNC: C:\sym\My R&D_lib.pdb\` + GUID + `\My R&D_lib.pdb - path not found` + "\n" +
		`cannot open "net.dll\5AB380779000\net.dll"` + "\n" +
		"url 0 http://symbols:8480/buildid/" + BuildID + "/debuginfo\n" +
		"    Build ID: 11a8360f45cbac19769c104847dbd6e5e80e4269\n" +
		"[  0] 22A8360F-45CB-AC19-769C-104847DBD6E5 0x0000000000000000 /b/tool\n" +
		"0x55e7f7533000+0x135000 33a8360f45cbac19769c104847dbd6e5e80e4269@0x55e7f7533368 /usr/bin/app - /usr/bin/app\n"
	PlainReport = "Binary Images:\n0x104a00000 - 0x104a01fff +com.example.app (1.2 - 3) <11111111-2222-3333-4444-555555555555> /Applications/My App.app/Contents/MacOS/My App\n"
	PlainIPS    = "{\"usedImages\" : [\n  {\n    \"uuid\" : \"11111111-2222-3333-4444-555555555555\",\n    \"name\" : \"My App\"\n  }\n]}\n"
)

// A Change is the effect of one program on a text.
type Change func(string) string

// Replacing returns a Change that replaces strings as strings.NewReplacer does.
func Replacing(oldNew ...string) Change { return strings.NewReplacer(oldNew...).Replace }

// AroundLines returns a Change that adds a prefix and a suffix to every non-empty line.
func AroundLines(before, after string) Change {
	return func(s string) string { return regexp.MustCompile(`(?m)^.+$`).ReplaceAllString(s, before+"${0}"+after) }
}

// encoded returns a Change that turns spaces into no-break spaces, and converts the text to an encoding.
func encoded(e encoding.Encoding) Change {
	return func(s string) string {
		s, _ = e.NewEncoder().String(strings.ReplaceAll(s, " ", "\u00a0"))
		return s
	}
}

// everywhere inserts a text after every seventh character.
func everywhere(text string) Change {
	return func(s string) string { return regexp.MustCompile(`.{7}`).ReplaceAllString(s, "${0}"+text) }
}

func quotedPrintable(s string) string {
	var b bytes.Buffer
	w := quotedprintable.NewWriter(&b)
	io.WriteString(w, s)
	w.Close()
	return b.String()
}

// Pastes lists the changes that apply to any kind of text.
var Pastes = map[string]Change{
	"no-break spaces":    Replacing(" ", "\u00a0"),
	"narrow spaces":      Replacing(" ", "\u202f"),
	"ideographic spaces": Replacing(" ", "\u3000"),
	"encoded twice":      Replacing(" ", "\u00c2\u00a0"),
	"line separators":    Replacing("\n", "\u2028"),
	"zero-width spaces":  everywhere("\u200b"),
	"soft hyphens":       everywhere("\u00ad"),
	"direction marks":    AroundLines("\u202a", "\u202c\ufeff"),
	"typography":         Replacing(`"`, "”", " - ", " – ", "-", "\u2011"),
	"colors":             everywhere("\x1b[1;31m\x1b[K"),
	"quoted":             AroundLines("> > ", ""),
	"code block":         func(s string) string { return "see:\n```text\n" + s + "```\n" },
	"entities":           func(s string) string { return Replacing(" ", "&nbsp;", "/", "&#x2F;")(html.EscapeString(s)) },
	"escaped twice":      func(s string) string { return html.EscapeString(html.EscapeString(s)) },
	"HTML": func(s string) string {
		return "<html><pre class=\"log\">" + Replacing("\n", "<BR/>", "/", "/<wbr>", "D99D", "<b>D99D</b>")(html.EscapeString(s)) + "</pre>"
	},
	"mail": func(s string) string {
		return "Content-Transfer-Encoding: quoted-printable\r\n\r\n" + quotedPrintable(s)
	},
	"mail without header": quotedPrintable,
	"RTF": func(s string) string {
		s = Replacing(`\`, `\\`, "{", `\{`, "}", `\}`, "\n", "\\par\r\n", "\t", `\tab `, "+", `\'2b`, "0x", "0\r\nx")(s)
		return `{\rtf1\ansi{\fonttbl{\f0\fnil Menlo;}}\pard\f0\fs22 ` + s + "}"
	},
	"Windows-1252": encoded(charmap.Windows1252),
	"UTF-16":       encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)),
	"UTF-32":       encoded(utf32.UTF32(utf32.BigEndian, utf32.UseBOM)),
	"appended UTF-16": func(s string) string {
		return "first run\r\n" + encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))(s)
	},
}

// LogPastes lists the changes that apply only to logs.
var LogPastes = map[string]Change{
	"chat":             AroundLines("[10:41] ann: ", ""),
	"bold":             AroundLines("**", "**"),
	"inline code":      AroundLines("- `", "`"),
	"table":            AroundLines("| 1 | ", " |"),
	"dashes":           Replacing("-", "–"),
	"Markdown escapes": Replacing(`\`, `\\`, "_", `\_`, "[", `\[`, "]", `\]`),
	"bold ids":         func(s string) string { return regexp.MustCompile(`\b\w{33,40}\b`).ReplaceAllString(s, "**$0**") },
	"links":            Replacing("app.pdb", "<http://app.pdb|app.pdb>", "net.dll", "[net.dll](http://net.dll)"),
	"yen signs":        Replacing(`\`, "¥"),
	"wrapped":          Replacing("D99D", "D9\n9D", `\net.dll`, "\\net.\ndll"),
	"JSON": func(s string) string {
		b, _ := json.Marshal(map[string]string{"text": s})
		return string(b)
	},
}
