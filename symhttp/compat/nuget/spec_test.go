package nuget

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

func document(declared, id, version string) string {
	return fmt.Sprintf("<?xml version=\"1.0\" encoding=%q?>\r\n<!-- <id>no</id> -->\r\n"+
		`<package xmlns="http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd"><metadata minClientVersion="2.12">`+
		`<dependencies><id>other</id><version>9</version></dependencies><version>%s</version><id>%s</id></metadata></package>`, declared, version, id)
}

func TestEncodings(t *testing.T) {
	for _, tt := range []struct {
		enc          encoding.Encoding
		declared, id string
	}{
		{unicode.UTF8, "utf-8", "Café.Core"},
		{unicode.UTF8BOM, "UTF-8", "Café.Core"},
		{unicode.UTF8, "utf-16", "Café.Core"}, // as a StringWriter of .NET declares it
		{unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "utf-8", "Café.Core"},
		{unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "utf-16", "Café.Core"},
		{unicode.UTF16(unicode.BigEndian, unicode.UseBOM), "utf-16", "Café.Core"},
		{utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), "utf-32", "Café.Core"},
		{utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM), "utf-32", "Café.Core"},
		{charmap.Windows1252, "utf-8", "Café.Core"},
		{charmap.Windows1252, "unheard-of", "Café.Core"},
		{charmap.ISO8859_1, "ISO-8859-1", "Café.Core"},
		{charmap.Windows1251, "windows-1251", "Ядро"},
		{japanese.ShiftJIS, "shift_jis", "表示.Core"},
	} {
		raw, err := tt.enc.NewEncoder().Bytes([]byte(document(tt.declared, "\r\n  "+tt.id+" ", "<![CDATA[1.2.3-rc.1+5]]>")))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := parseSpec(raw); err != nil || got != (spec{tt.id, "1.2.3-rc.1+5"}) {
			t.Errorf("parseSpec(%v, declared as %s) = %q, %v, want the id %s", tt.enc, tt.declared, got, err, tt.id)
		}
	}
}

func TestBadSpecs(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     "must contain an ID and a version",
		document("utf-8", "App", ""):           "must contain an ID and a version",
		document("utf-8", "../App", "1.0"):     "expected up to",
		document("utf-8", "App", "$version$"):  "such as 1.2.3",
		document("utf-8", "App", "1")[:150]:    "XML syntax error",
		document("utf-8", "&entity;", "1.0"):   "XML syntax error",
		strings.Repeat("<package>", maxSpec/9): "levels deep",
	} {
		if got, err := parseSpec([]byte(text)); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("parseSpec(%.300q) = %q, %v, want an error with %q", text, got, err, want)
		}
	}
}

func FuzzParseSpec(f *testing.F) {
	f.Add([]byte(document("shift_jis", "App\x95\x5c", "1.0")))
	f.Add([]byte(document("utf-8", strings.Repeat("a", 128), strings.Repeat("1", 118))))
	f.Add([]byte("\xff\xfe<\x00p\x00"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if s, err := parseSpec(raw); err == nil {
			if err := symid.CheckName(s.id + "." + s.version + symbolsExtension); err != nil {
				t.Error(err)
			}
		}
	})
}
