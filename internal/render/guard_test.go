package render_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"symkeep/internal/render"
)

// guarded writes a text to g in parts of a size, and returns the output.
func guarded(t *testing.T, g *render.Guard, text string, size int) string {
	t.Helper()
	var out strings.Builder
	g.To = &out
	for part := range slices.Chunk([]byte(text), size) {
		if n, err := g.Write(part); n != len(part) || err != nil {
			t.Fatalf("Write(%q) = %d, %v", part, n, err)
		}
	}
	if err := g.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

var guardCases = []struct {
	colour, msbuild bool
	in, want        string // want is empty if nothing changes
}{
	{in: "fatal error: größe\tstd::vector #1 [a] a##b\n--- End of stack trace ---\nno line end"},
	{in: "a ###[error]b ##VSO[c] ##teamcity[d]\n \u00a0:::e::\n::f", want: "a ## #[error]b # #VSO[c] # #teamcity[d]\n \u00a0: ::e::\n: :f"},
	{in: "#\u200b#v\u00adso[a]\n\ufeff:\u200d:b", want: "#\u200b #v\u00adso[a]\n\ufeff: \u200d:b"},
	{in: "section_start:1:a\r\x1b[0K\x1b]52;c;eA==\a\u009b\x9b\u202e\u2028", want: "section_start:1:a??[0K?]52;c;eA==??\ufffd??"},
	{in: "{\"a\":\"##[b]\u009b\"}\n{##[c]}\n", want: `{"a":"#\u0023[b]\u009b"}` + "\n{# #[c]}\n"},
	{in: "\x1b[32mgood\x1b[0m", want: "?[32mgood?[0m"},
	{colour: true, in: "1  \x1b[32mgood\x1b[0m  an error here\n"},
	{colour: true, in: "\x1b[32mgood\x1b[0m \x1b[8m ##[a]\n", want: "good ?[8m # #[a]\n"},
	{colour: true, in: "warning  X\nverdict: failed, 1\n", want: "\x1b[33mwarning \x1b[0m X\n\x1b[1;31mverdict: failed\x1b[0m, 1\n"},
	{msbuild: true, in: "again: internal Error: full\nskipped warning 1:2: x\nc::error:", want: "again: internal Error, full\nskipped warning 1,2, x\nc::error,"},
	{msbuild: true, in: "package 1: 1 error, 1 warning in 2 files\n#0 core::error::Error at a.rs:1\n"},
	{msbuild: true, in: `{"error":"an error x","b":1}`, want: `{"error":"an erro\u0072 x","b":1}`},
}

func TestGuard(t *testing.T) {
	for _, tt := range guardCases {
		if tt.want == "" {
			tt.want = tt.in
		}
		for _, size := range []int{1, 7, len(tt.in)} {
			if got := guarded(t, &render.Guard{Colour: tt.colour, MSBuild: tt.msbuild}, tt.in, size); got != tt.want {
				t.Errorf("%q in parts of %d bytes becomes %q, want %q", tt.in, size, got, tt.want)
			}
		}
	}
}

// obeyed matches a line that commands a terminal or a CI system, or is an error in one of the two forms that MSBuild knows.
var obeyed = regexp.MustCompile(`(?i)[\x00-\x08\x0b-\x1f\x7f-\x9f]|##(\[|vso|teamcity)|^\s*::` +
	`|^\s*(((\d+>)?[a-z]?:)?[^:]*:)?([^:]* )?(error|warning)( \s*[^: ]*)?\s*:|:\d*:\d*: (error|warning):`)

func FuzzGuard(f *testing.F) {
	for _, tt := range guardCases {
		f.Add(tt.in)
	}
	f.Fuzz(func(t *testing.T, text string) {
		type object struct{ Text, Next string }
		encoded, err := json.Marshal(object{Text: text})
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(guarded(t, &render.Guard{MSBuild: true}, string(encoded)+"\n"+text, 3), "\n")
		if i := slices.IndexFunc(lines, obeyed.MatchString); i >= 0 {
			t.Errorf("%q leaves the command %q", text, lines[i])
		}
		var got object
		if err := json.Unmarshal([]byte(lines[0]), &got); err != nil || utf8.ValidString(text) && got.Text != text {
			t.Errorf("%s becomes %s (%v), want the same value", encoded, lines[0], err)
		}
	})
}
