package textfile_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"symkeep/internal/errmsg"
	"symkeep/internal/sys/textfile"
)

// utf16 encodes ASCII and a byte order mark, low byte first.
func utf16(s string) []byte {
	var b []byte
	for _, r := range s {
		b = append(b, byte(r), byte(r>>8))
	}
	return b
}

func TestTextReader(t *testing.T) {
	swap := func(b []byte) string {
		b = bytes.Clone(b)
		for i := 0; i+1 < len(b); i += 2 {
			b[i], b[i+1] = b[i+1], b[i]
		}
		return string(b)
	}
	const text = "[\u00fc\r\n]"
	for in, want := range map[string]string{
		"": "", "a": "a", text: text, "\ufeff" + text: text, "\xfc\x00": "\xfc\x00",
		string(utf16("\ufeff" + text)): text, swap(utf16("\ufeff" + text)): text, string(utf16(text)): text, swap(utf16(text)): swap(utf16(text)),
		"g\x00r\x00\xf6\x00\xdf\x00e\x00.\x00p\x00d\x00b\x00\r\x00\n\x00": "größe.pdb\r\n", // from `cmd /u /c dir /b` under Wine
		"\xfcbel": "\xfcbel",
	} {
		got, err := io.ReadAll(textfile.NewReader(iotest.OneByteReader(strings.NewReader(in))))
		if err != nil || string(got) != want {
			t.Errorf("NewReader of %q gives %q, %v; want %q", in, got, err, want)
		}
	}
}

func FuzzTextReader(f *testing.F) {
	f.Add([]byte("\xff\xfe[\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := io.ReadAll(textfile.NewReader(bytes.NewReader(b)))
		if err != nil || len(got) > 3*len(b) {
			t.Errorf("NewReader of %d bytes gives %d, %v", len(b), len(got), err)
		}
	})
}

// TestReadSecret reads a password as editors and shells save it.
func TestReadSecret(t *testing.T) {
	for _, tt := range []struct{ name, file, want, wantErr string }{
		{"no line end", "p w", "p w", ""},
		{"spaces belong to it", " p \n", " p ", ""},
		{"BOM, CRLF and blank lines", "\xef\xbb\xbf\r\np\r\n \r\n", "p", ""},
		{"CR", "p\r", "p", ""},
		{"UTF-16", "\xff\xfep\x00\xe4\x00\r\x00\n\x00", "pä", ""},
		{"UTF-16, big endian, no BOM", "\x00p\x00w", "", "save it as UTF-8"},
		{"Windows-1252", "p\xe4\n", "p\xe4", ""},
		{"only a BOM", "\xef\xbb\xbf", "", "empty"},
		{"two lines", "p\rw", "", "more than one line"},
		{"binary", "pw\x00\x01", "", "not a text file"},
	} {
		path := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(path, []byte(tt.file), 0o600); err != nil {
			t.Fatal(err)
		}
		lines, err := textfile.ReadLines(path)
		if err != nil {
			t.Fatal(err)
		}
		got, err := textfile.Secret(lines)
		if got != tt.want || (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.wantErr) {
			t.Errorf("%s: Secret = %q, %v, want %q, %q", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}
