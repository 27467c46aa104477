package symfile_test

import (
	"strings"
	"testing"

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
