package breakpad_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"symkeep/internal/symfile/breakpad"
	"symkeep/internal/symfile/symfiletest"
)

const withCalls = `MODULE Linux x86_64 DC2D8814FD9D472D39A2C2BA0EA7E75D0 app
FILE 0 my src/a.c
FILE 7 b.h
INLINE_ORIGIN 1 pack(int, int)
INLINE_ORIGIN 2 swap
FUNC 100 40 0 send(char const*)
INLINE 0 11 0 1 108 8
INLINE 0 12 0 1 120 10
INLINE 1 5 7 2 10c 4 120 4
120 10 6 7
100 8 10 0
108 8 5 7
FUNC m 200 4 0 empty
PUBLIC 300 0 start
PUBLIC m 310 8 nothing
STACK CFI INIT 100 40 .cfa: $rsp 8 + .ra: .cfa -8 + ^
`

func readFunctions(t *testing.T, text string) (got symfiletest.Recorder, damaged int) {
	t.Helper()
	damaged, err := breakpad.Functions(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), &got)
	if err != nil {
		t.Fatal(err)
	}
	return got, damaged
}

func TestFunctions(t *testing.T) {
	functions := []string{
		"send(char const*)@100 100-140 | 100 my src/a.c:10, 108 b.h:5, 110 ?:0, 120 b.h:6, 130 ?:0 | " +
			"0 pack(int, int) my src/a.c:12 120-130, 1 swap b.h:5 120-124, 0 pack(int, int) my src/a.c:11 108-110, 1 swap b.h:5 10c-110",
		"empty@200 200-204",
		"<other functions>@200 200-204",
	}
	symbols := []string{"<other functions> 310+0 <100000310", "nothing 310+0 <100000310 global", "start 300+0 <100000300 global"}
	crlf := strings.ReplaceAll(withCalls, "\n", "\r\n")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	for name, text := range map[string]string{
		"plain": withCalls, "CRLF": crlf, "byte order mark": "\ufeff" + crlf, "UTF-16": utf16,
		"late definition": strings.Replace(withCalls, "FILE 7 b.h\n", "", 1) + "FILE 7 b.h",
	} {
		if got, damaged := readFunctions(t, text); damaged != 0 || !slices.Equal(got.Functions, functions) || !slices.Equal(got.Symbols, symbols) {
			t.Errorf("%s: %d damaged, %q and %q, want %q and %q", name, damaged, got.Functions, got.Symbols, functions, symbols)
		}
	}
}

func TestUnusualFunctions(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		damaged          int
	}{
		{"first form of INLINE", "INLINE_ORIGIN 0 -1 g\nFUNC 10 8 0 f\nINLINE 0 3 0 12 2\n", "f@10 10-18 |  | 0 g ?:3 12-14", 0},
		{"call without a caller", "FILE 0 a\nINLINE_ORIGIN 0 g\nFUNC 10 8 0 f\nINLINE 1 3 0 0 12 2\n", "f@10 10-18", 0},
		{"undefined file", "FUNC 10 8 0 f\n10 8 3 9\n", "f@10 10-18 | 10 ?:3", 1},
		{"undefined origin, used twice", "FILE 0 a\nFUNC 10 8 0 f\nINLINE 0 3 0 9 12 2\nINLINE 0 3 0 9 14 2\n", "f@10 10-18 |  | 0 ? a:3 12-16", 1},
		{"line beyond its function", "FILE 0 a\nFUNC 10 8 0 f\n14 80 3 0\n90 4 4 0\n", "f@10 10-18 | 14 a:3", 0},
		{"lines of a malformed function", "FILE 0 a\nFUNC 10 8 0 f\nFUNC 10 x 0 g\n10 8 3 0\n", "f@10 10-18", 1},
		{"symbol in the last 4 GiB", "FUNC 10 8 0 f\nPUBLIC ffffffff81000000 0 p\n", "f@10 10-18", 1},
		{"cut", "FILE 0 a\nFUNC 10 8 0 f\n10 4 3 0\n14 4", "f@10 10-18 | 10 a:3, 14 ?:0", 1},
	} {
		if got, damaged := readFunctions(t, tt.text); damaged != tt.damaged || !slices.Equal(got.Functions, []string{tt.want}) {
			t.Errorf("%s: %d damaged and %q, want %d and %q", tt.name, damaged, got.Functions, tt.damaged, tt.want)
		}
	}
}

func FuzzFunctions(f *testing.F) {
	f.Add(withCalls)
	f.Fuzz(func(t *testing.T, text string) {
		_, damaged := readFunctions(t, text)
		if strings.Contains(strings.ToLower(text), "fffffff") {
			return // a symbol in the last 4 GiB is well-formed, but no index can store it
		}
		if facts, errs := scan(t, text); damaged > 0 && facts.ModuleErr == nil && len(errs) == 0 {
			t.Errorf("Functions skips %d records of a file that Scan accepts", damaged)
		}
	})
}
