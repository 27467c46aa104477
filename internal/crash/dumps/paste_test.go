package dumps_test

import (
	"bytes"
	"encoding/json"
	"html"
	"io"
	"math/rand/v2"
	"mime/quotedprintable"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"symkeep/internal/crash/dumps"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
)

const (
	guid    = "3249D99D0C4049318610F4E4FB0B69361"
	buildID = "28a8360f45cbac19769c104847dbd6e5e80e4269"
	appKey  = "app.pdb/" + guid + "/app.pdb"

	plainLog = "SYMSRV:  HTTPGET: /app.pdb/" + guid + "/app.pdb\n" +
		`SYMSRV:  UNC: C:\sym\My R&D_lib.pdb\` + guid + `\My R&D_lib.pdb - path not found` + "\n" +
		`cannot open "net.dll\5AB380779000\net.dll"` + "\n" +
		"url 0 http://symbols:8480/buildid/" + buildID + "/debuginfo\n" +
		"    Build ID: 11a8360f45cbac19769c104847dbd6e5e80e4269\n" +
		"[  0] 22A8360F-45CB-AC19-769C-104847DBD6E5 0x0000000000000000 /b/tool\n" +
		"0x55e7f7533000+0x135000 33a8360f45cbac19769c104847dbd6e5e80e4269@0x55e7f7533368 /usr/bin/app - /usr/bin/app\n"
	plainReport = "Binary Images:\n0x104a00000 - 0x104a01fff +com.example.app (1.2 - 3) <11111111-2222-3333-4444-555555555555> /Applications/My App.app/Contents/MacOS/My App\n"
	plainIPS    = "{\"usedImages\" : [\n  {\n    \"uuid\" : \"11111111-2222-3333-4444-555555555555\",\n    \"name\" : \"My App\"\n  }\n]}\n"
)

// keysIn returns the queries for a text with their names.
func keysIn(text string) (keys []string) {
	s, _ := dumps.FromText("log", []byte(text))
	for _, q := range s.Queries {
		keys = append(keys, strings.TrimSpace(q.Q+" "+q.Name))
	}
	return keys
}

type paste func(string) string

func replacing(oldNew ...string) paste { return strings.NewReplacer(oldNew...).Replace }

func aroundLines(before, after string) paste {
	return func(s string) string { return regexp.MustCompile(`(?m)^.+$`).ReplaceAllString(s, before+"${0}"+after) }
}

func encoded(e encoding.Encoding) paste {
	return func(s string) string {
		s, _ = e.NewEncoder().String(strings.ReplaceAll(s, " ", "\u00a0"))
		return s
	}
}

// everywhere inserts a text after every seventh character.
func everywhere(text string) paste {
	return func(s string) string { return regexp.MustCompile(`.{7}`).ReplaceAllString(s, "${0}"+text) }
}

func quotedPrintable(s string) string {
	var b bytes.Buffer
	w := quotedprintable.NewWriter(&b)
	io.WriteString(w, s)
	w.Close()
	return b.String()
}

// pastes change every kind of text.
var pastes = map[string]paste{
	"no-break spaces":    replacing(" ", "\u00a0"),
	"narrow spaces":      replacing(" ", "\u202f"),
	"ideographic spaces": replacing(" ", "\u3000"),
	"encoded twice":      replacing(" ", "\u00c2\u00a0"),
	"line separators":    replacing("\n", "\u2028"),
	"zero-width spaces":  everywhere("\u200b"),
	"soft hyphens":       everywhere("\u00ad"),
	"direction marks":    aroundLines("\u202a", "\u202c\ufeff"),
	"typography":         replacing(`"`, "”", " - ", " – ", "-", "\u2011"),
	"colors":             everywhere("\x1b[1;31m\x1b[K"),
	"quoted":             aroundLines("> > ", ""),
	"code block":         func(s string) string { return "see:\n```text\n" + s + "```\n" },
	"entities":           func(s string) string { return replacing(" ", "&nbsp;", "/", "&#x2F;")(html.EscapeString(s)) },
	"escaped twice":      func(s string) string { return html.EscapeString(html.EscapeString(s)) },
	"HTML": func(s string) string {
		return "<html><pre class=\"log\">" + replacing("\n", "<BR/>", "/", "/<wbr>", "D99D", "<b>D99D</b>")(html.EscapeString(s)) + "</pre>"
	},
	"mail": func(s string) string {
		return "Content-Transfer-Encoding: quoted-printable\r\n\r\n" + quotedPrintable(s)
	},
	"mail without header": quotedPrintable,
	"RTF": func(s string) string {
		s = replacing(`\`, `\\`, "{", `\{`, "}", `\}`, "\n", "\\par\r\n", "\t", `\tab `, "+", `\'2b`, "0x", "0\r\nx")(s)
		return `{\rtf1\ansi{\fonttbl{\f0\fnil Menlo;}}\pard\f0\fs22 ` + s + "}"
	},
	"Windows-1252": encoded(charmap.Windows1252),
	"UTF-16":       encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)),
	"UTF-32":       encoded(utf32.UTF32(utf32.BigEndian, utf32.UseBOM)),
	"appended UTF-16": func(s string) string {
		return "first run\r\n" + encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))(s)
	},
}

// logPastes change only logs.
var logPastes = map[string]paste{
	"chat":             aroundLines("[10:41] ann: ", ""),
	"bold":             aroundLines("**", "**"),
	"inline code":      aroundLines("- `", "`"),
	"table":            aroundLines("| 1 | ", " |"),
	"dashes":           replacing("-", "–"),
	"Markdown escapes": replacing(`\`, `\\`, "_", `\_`, "[", `\[`, "]", `\]`),
	"bold ids":         func(s string) string { return regexp.MustCompile(`\b\w{33,40}\b`).ReplaceAllString(s, "**$0**") },
	"links":            replacing("app.pdb", "<http://app.pdb|app.pdb>", "net.dll", "[net.dll](http://net.dll)"),
	"yen signs":        replacing(`\`, "¥"),
	"wrapped":          replacing("D99D", "D9\n9D", `\net.dll`, "\\net.\ndll"),
	"JSON": func(s string) string {
		b, _ := json.Marshal(map[string]string{"text": s})
		return string(b)
	},
}

func TestPastedTexts(t *testing.T) {
	for text, keys := range map[string]int{plainLog: 7, plainReport: 3, plainIPS: 3} {
		want := keysIn(text)
		if len(want) != keys {
			t.Fatalf("keys of %q = %q, want %d", text, want, keys)
		}
		check := func(changes map[string]paste) {
			for name, change := range changes {
				if got := keysIn(change(text)); !slices.Equal(got, want) {
					t.Errorf("%s: keys of %q = %q, want %q", name, change(text), got, want)
				}
			}
		}
		if check(pastes); text == plainLog {
			check(logPastes)
		}
	}
}

// A text may pass through several programs.
func TestPastedSeveralTimes(t *testing.T) {
	steps := []string{"quoted", "typography", "no-break spaces", "code block", "entities", "zero-width spaces", "line separators", "mail"}
	want, rnd := keysIn(plainLog), rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(50, 500) {
		text, used := plainLog, []string{}
		for _, step := range steps {
			if rnd.IntN(2) == 0 && (step != "zero-width spaces" || !slices.Contains(used, "entities")) { // nothing inserts them into an entity
				text, used = pastes[step](text), append(used, step)
			}
		}
		if got := keysIn(text); !slices.Equal(got, want) {
			t.Fatalf("after %q: keys = %q, want %q", used, got, want)
		}
	}
}

func TestKeyInSentence(t *testing.T) {
	for _, around := range []string{
		"I need KEY.", "KEY!", "_KEY_", "~KEY~", "‘KEY’", "«KEY»", "•KEY…", "{{KEY}}", "path=KEY&x=1", "找不到KEY文件", "「KEY」",
		"<https://symbols/KEY|the PDB>", "[the PDB](https://symbols/KEY)", `<a href="https://symbols/KEY">https://symbols/app…</a>`,
		"https://filter.example/?url=" + url.QueryEscape("https://symbols/"+appKey) + "&data=1",
	} {
		text := strings.ReplaceAll(around, "KEY", appKey)
		if got := keysIn(text); !slices.Equal(got, []string{appKey}) {
			t.Errorf("keys of %q = %q, want %s", text, got, appKey)
		}
	}
}

// Names may look like the result of a paste.
func TestNamesStay(t *testing.T) {
	for _, name := range []string{"_app.pdb", "Bob’s – copy.pdb", "R&copy.pdb", "C#.pdb", "a=a.pdb", "新しい\u3000アプリ.pdb", "می\u200cرود.pdb", "ＡＢ.pdb", "café.pdb", "{x}.pdb"} {
		want := name + "/" + guid + "/" + name
		if got := keysIn(`UNC: C:\sym\` + strings.ReplaceAll(want, "/", `\`) + " - path not found"); !slices.Equal(got, []string{want}) {
			t.Errorf("keys = %q, want %q", got, want)
		}
		if got, ok := dumps.PastedQuery(want); got != want || !ok {
			t.Errorf("PastedQuery(%q) = %q, %t, want the same text", want, got, ok)
		}
	}
}

func TestPastedQuery(t *testing.T) {
	for text, want := range map[string]string{
		"“" + buildID + "”\u200b":              buildID,
		"`" + appKey + "`.":                    appKey,
		"<https://s/" + appKey + ">":           "https://s/" + appKey,
		"a\u00a0b/" + guid + "/a\u00a0b":       "a b/" + guid + "/a b",
		"11111111–2222–3333–4444–555555555555": "11111111-2222-3333-4444-555555555555",
		"app.pdb":               "",
		appKey + "\n/" + appKey: "",
	} {
		if got, ok := dumps.PastedQuery(text); ok != (want != "") || ok && got != want {
			t.Errorf("PastedQuery(%q) = %q, %t, want %q", text, got, ok, want)
		}
	}
}

// FuzzFromText checks that the server accepts every query of a pasted text.
func FuzzFromText(f *testing.F) {
	for _, name := range []string{"HTML", "mail", "RTF", "colors", "UTF-32"} {
		f.Add([]byte(pastes[name](plainLog)))
	}
	f.Add([]byte(logPastes["JSON"](plainLog)))
	f.Fuzz(func(t *testing.T, text []byte) {
		dumps.PastedQuery(string(text))
		s, _ := dumps.FromText("log", text)
		for _, q := range s.Queries {
			if _, err := symid.ParseQuery(q.Q); err != nil {
				t.Errorf("query %+v: %v", q, err)
			}
		}
	})
}
