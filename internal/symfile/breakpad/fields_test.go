package breakpad_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile/breakpad"
)

// Windows turns CR LF into CR CR LF when a script writes the output of dump_syms to a text file.
func TestLineEnds(t *testing.T) {
	for _, clean := range []string{full(t), withCalls} {
		wantFacts, _ := scan(t, clean)
		want, _ := readFunctions(t, clean)
		for _, end := range []string{"\r\n", "\r\r\n", "\r\r\r\n", "\n \t\n"} {
			text := strings.ReplaceAll(clean, "\n", end)
			if facts, errs := scan(t, text); len(errs) > 0 || facts != wantFacts {
				t.Errorf("%q: Scan = %+v with %d errors, want %+v", end, facts, len(errs), wantFacts)
			}
			if got, damaged := readFunctions(t, text); damaged != 0 || !slices.Equal(got.Functions, want.Functions) {
				t.Errorf("%q: %d damaged and %q, want %q", end, damaged, got.Functions, want.Functions)
			}
		}
	}
}

// The names become keys, and no debugger requests them with blanks around them.
func TestBlanksAroundNames(t *testing.T) {
	const id = "DC2D8814FD9D472D39A2C2BA0EA7E75D0"
	want := breakpad.Head{
		Module: breakpad.Module{OS: "windows", Arch: "x86", ID: id, Name: "my app.pdb"},
		CodeID: "5AB380779000", CodeFile: "my app.exe",
	}
	for _, tt := range []struct{ before, after string }{{"", "\r\r"}, {"", " "}, {"", " \r"}, {"", "\t"}, {" ", "  "}} {
		text := "MODULE windows x86 " + id + " " + tt.before + "my app.pdb" + tt.after + "\n" +
			"INFO CODE_ID 5AB380779000 " + tt.before + "my app.exe" + tt.after + "\n"
		if got, err := breakpad.ReadHead(strings.NewReader(text), int64(len(text))); err != nil || got != want {
			t.Errorf("ReadHead(%q) = %q, %v, want %q", text, got, err, want)
		}
		if got, errs := scan(t, text); len(errs) > 0 || got.Module != want.Module || got.CodeFile != want.CodeFile {
			t.Errorf("Scan(%q) = %+v, %v, want %q", text, got, errs, want)
		}
	}
}

// ReadHead finds no key in this line, so Scan must not accept it.
func TestLongModuleLine(t *testing.T) {
	if got, _ := scan(t, strings.Replace(head, "full", strings.Repeat("a/", 3000)+"full", 1)); !errors.Is(got.ModuleErr, breakpad.ErrModule) {
		t.Errorf("ModuleErr = %v, want ErrModule", got.ModuleErr)
	}
}

func TestCheckAndIndexFindTheSameDamage(t *testing.T) {
	const begin = head + "FILE 0 a.c\nINLINE_ORIGIN 0 g\nFUNC 10 20 0 f\n"
	for _, record := range []string{
		" 10 4 3 0", " PUBLIC 40 0 p", "10 4 3 0 9", "10 4 4294967299 0",
		"INLINE 0 3 0 0", "INLINE 0 3 0 0 12 2 x 2", "INLINE 0 4294967299 0 0 12 2",
	} {
		text := begin + record + "\n"
		_, errs := scan(t, text)
		if got, damaged := readFunctions(t, text); len(errs) != 1 || damaged != 1 || !slices.Equal(got.Functions, []string{"f@10 10-30"}) {
			t.Errorf("%q: %d errors, %d damaged and %q, want 1, 1 and a function without lines", record, len(errs), damaged, got.Functions)
		}
	}
}
