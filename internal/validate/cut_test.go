package validate_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

// TestCutOffText: of a file that is cut off the first words say how much is there.
func TestCutOffText(t *testing.T) {
	thin := string(parserData(t, "macho", "demo.dwarf"))
	for _, tt := range []struct {
		name, in string
		at       int
		least    string
	}{
		{"app.exe", string(goodPE.Bytes()), 1600, ""},
		{"signed.exe", string(symfiletest.PE{Timestamp: 1, Certificate: make([]byte, 640)}.Bytes()), 2100, ""},
		{"app.pdb", string(goodPDB.Bytes()), 5000, ""},
		{"packed.pdb", string(symfiletest.MSFZ{Streams: goodPDB.Streams()}.Bytes()), 400, ""},
		{"portable.pdb", string(symfiletest.PortablePDB{GUID: guid}.Bytes()), 150, ""},
		{"tiny.so", string(parserData(t, "elf", "tiny.so")), 5000, ""},
		{"tiny.debug", string(parserData(t, "elf", "tiny.debug")), 1000, ""},
		{"short.so", string(parserData(t, "elf", "tiny.so")), 40, "at least "},
		{"demo.dSYM/Contents/Resources/DWARF/demo", thin, len(thin) - 100, ""},
		{"demo.wasm", string(parserData(t, "wasm", "demo.wasm")), 300, "at least "},
	} {
		found := check(t, file(tt.name, []byte(tt.in[:tt.at]))).Files[0].Findings
		want := fmt.Sprintf("the file is cut off: %s of %s", commas(tt.at), tt.least)
		if tt.least == "" {
			want += commas(len(tt.in)) + " bytes; "
		}
		if len(found) == 0 || !strings.Contains(found[0].Message, ": "+want) {
			t.Errorf("%s: findings %v, want %q first", tt.name, found, want)
		}
		if n := len(slices.DeleteFunc(slices.Clone(found), func(f catalog.Finding) bool { return !strings.Contains(f.Message, "cut off") })); n != 1 {
			t.Errorf("%s: %d findings say that the file is cut off, want 1", tt.name, n)
		}
	}
}

// TestZeroEnd: a copy that was interrupted may have the full size. The rest of the findings would blame
// the linker.
func TestZeroEnd(t *testing.T) {
	unwind := symfiletest.PE{Timestamp: 1, ILOnly: true}.Bytes()
	for _, tt := range []struct {
		name string
		in   []byte
		from int // the first lost byte
		want string
	}{
		{"app.dll", unwind, symfiletest.PERdataOff, "error PE-TRUNC"},
		{"tiny.so", parserData(t, "elf", "tiny.so"), 5000, "error ELF-TRUNC"},
		{"demo", parserData(t, "macho", "demo"), len(parserData(t, "macho", "demo")) / 2, "error MO-TRUNC"},
	} {
		b := bytes.Clone(tt.in)
		clear(b[tt.from:])
		rep, err := validatePackage(t.Context(), []validate.File{file(tt.name, b)}, validate.Options{Policy: catalog.Policy{Deny: []string{validate.CodeNoLines}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(rep, 0); !slices.Contains(got, tt.want) || slices.Contains(got, "warning PE-NODEBUG-LINK") || tt.name == "app.dll" && len(got) > 1 {
			t.Errorf("%s: found %q, want %s", tt.name, got, tt.want)
		}
	}
}

func commas(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%d,%03d", n/1000, n%1000)
}
