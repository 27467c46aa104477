package symfile_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"symkeep/internal/symfile"
)

// TestSniffNamed has texts that begin like binary formats, and what is left of such files.
func TestSniffNamed(t *testing.T) {
	ustar := strings.Repeat("// fields of a header\n", 12)[:257] + "ustar is at offset 257\n"
	deb := "!<arch>\ndebian-binary   1410122664  0     0     100644  4         `\n"
	id := strings.Repeat("0123456789ABCDEF", 2)
	for _, tt := range []struct {
		name, in string
		want     symfile.Format
	}{
		{"notes.txt", "MZ is the magic of DOS programs.\r\n\x1a", symfile.Unknown},
		{"notes.txt", "MZ ist die Magie f\xfcr DOS.\n", symfile.Unknown}, // Latin-1
		{"notes", "MZ\n", symfile.Unknown},
		{"cut", "MZ", symfile.PE},
		{"app", "MZ\x90\x00\x03", symfile.PE},
		{"readme.md", "BZh means bzip2.\n", symfile.Unknown},
		{"readme.md", "BZh91AY&SY\x00\x01", symfile.Bzip2},
		{"logs.BZ2", "BZh9", symfile.Bzip2},
		{"headers.js", ustar + strings.Repeat(" ", 400), symfile.Unknown},
		{"headers.tar", ustar, symfile.Tar},
		{"headers", ustar + "\x00", symfile.Tar},
		{"formats.txt", "BSJB marks metadata.", symfile.Unknown},
		{"formats.txt", "Microsoft MSFZ Container: a PDB", symfile.Unknown},
		{"formats.txt", "MDMP marks dumps.", symfile.Unknown},
		{"crash.dmp", "MDMP", symfile.Minidump},
		{"formats.txt", "DIV dP", symfile.Unknown}, // dP is the machine of riscv64
		{"formats.txt", deb, symfile.Unknown},
		{"app.deb", deb, symfile.Deb},
		{"dump.txt", "FFFFFFFF 00 00 01\n", symfile.Unknown},
		{"app.r2rmap", "FFFFFFFF 00 00 01\n", symfile.PerfMap},
		{"app.map", "FFFFFFFF 00 " + id + "\n", symfile.PerfMap},
		{"m.f90", "MODULE m ! dead\n", symfile.Unknown},
		{"m.f90", "\xef\xbb\xbfMODULE m ! dead\n", symfile.Unknown},
		{"m.f90", string(utf16("\ufeffMODULE m ! dead\n")), symfile.Unknown},
		{"app.sym", "MODULE Linux x86_64 dead app\n", symfile.Breakpad},
		{"app.txt", "MODULE Linux x86_64 " + id + "0 app\n", symfile.Breakpad},
		{"app.txt", string(utf16("\ufeffMODULE Linux x86_64 " + id + "0 app\n")), symfile.Breakpad},
	} {
		got, err := symfile.SniffNamed(strings.NewReader(tt.in), int64(len(tt.in)), tt.name)
		if err != nil || got != tt.want {
			t.Errorf("SniffNamed(%.40q, %s) = %d, %v; want %d", tt.in, tt.name, got, err, tt.want)
		}
	}
}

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
		string(utf16("\ufeff" + text)): text, swap(utf16("\ufeff" + text)): text, string(utf16(text)): text, swap(utf16(text)): text,
		"\xfcbel": "\xfcbel",
	} {
		got, err := io.ReadAll(symfile.NewTextReader(iotest.OneByteReader(strings.NewReader(in))))
		if err != nil || string(got) != want {
			t.Errorf("NewTextReader of %q gives %q, %v; want %q", in, got, err, want)
		}
	}
}

func FuzzTextReader(f *testing.F) {
	f.Add([]byte("\xff\xfe[\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := io.ReadAll(symfile.NewTextReader(bytes.NewReader(b)))
		if err != nil || len(got) > 3*len(b) {
			t.Errorf("NewTextReader of %d bytes gives %d, %v", len(b), len(got), err)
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
		{"UTF-16, big endian, no BOM", "\x00p\x00w", "pw", ""},
		{"Windows-1252", "p\xe4\n", "p\xe4", ""},
		{"only a BOM", "\xef\xbb\xbf", "", "empty"},
		{"two lines", "p\rw", "", "more than one line"},
		{"binary", "pw\x00\x01", "", "not a text file"},
	} {
		path := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(path, []byte(tt.file), 0o600); err != nil {
			t.Fatal(err)
		}
		lines, err := symfile.ReadLines(path)
		if err != nil {
			t.Fatal(err)
		}
		got, err := symfile.Secret(lines)
		if got != tt.want || (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
			t.Errorf("%s: Secret = %q, %v, want %q, %q", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}
