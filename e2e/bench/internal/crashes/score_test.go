//go:build linux

package crashes_test

import (
	"hash/crc32"
	"strings"
	"testing"

	"symkeep/e2e/bench/internal/crashes"
)

// frames returns a frame for each word. Names in upper case are in libc, a number is in no module, and a star is a mark.
func frames(words string) (stack []crashes.Frame) {
	for word := range strings.FieldsSeq(words) {
		name, marked := strings.CutSuffix(word, "*")
		f := crashes.Frame{Address: uint64(crc32.ChecksumIEEE([]byte(name)))}
		switch {
		case name[0] >= 'a':
			f.Module = "app"
			f.AddPlace(name, "/src/app.c", 1)
		case name[0] >= 'A':
			f.Module, f.Function = "libc.so.6", name
		}
		if marked {
			f.Mark = "guess"
		}
		stack = append(stack, f)
	}
	return stack
}

func TestScore(t *testing.T) {
	type result struct{ exact, own, wrong, cut, leftOut int }
	const route, judge, smashed = "a t? b main", "ABORT a b main START", "ABORT a 4141"
	for _, tt := range []struct {
		route, judge, answer string // an answer that ends in … has a notice
		want                 result
	}{
		{route, judge, judge, result{exact: 1, own: 1}},
		{route, judge, "ABORT a* b* main START", result{exact: 1, own: 1}},
		{route, judge, "ABORT a x b main START", result{wrong: 1}},
		{route, judge, "ABORT a x* b main START", result{}},
		{route, judge, "ABORT PRINTF* a b main START", result{own: 1}},
		{route, judge, "ABORT a main START", result{cut: 1}},
		{route, judge, "ABORT a main START …", result{cut: 1}},
		{route, judge, "ABORT a x* main START", result{cut: 1}},
		{route, judge, "ABORT a main* START", result{}},
		{route, judge, "ABORT a b main", result{own: 1, cut: 1}},
		{route, judge, "ABORT a b …", result{}},
		{route, judge, "", result{cut: 1}},
		{route, smashed, "ABORT a …", result{exact: 1, own: 1, leftOut: 2}},
		{route, smashed, "ABORT a", result{exact: 1, own: 1, cut: 1, leftOut: 2}},
		{route, smashed, "ABORT a 4141 …", result{exact: 1, own: 1, wrong: 1, leftOut: 2}},
		{route, smashed, "ABORT a x …", result{exact: 1, own: 1, wrong: 1, leftOut: 2}},
		{route, smashed, "ABORT a main START", result{exact: 1, own: 1, cut: 1, leftOut: 2}},
		{route, smashed, "ABORT a x* main* START", result{exact: 1, own: 1, leftOut: 2}},
		{"a b r r main", smashed, "ABORT a r* r main START", result{exact: 1, own: 1, leftOut: 4}},
		{route, smashed, "ABORT a LIBC* _start", result{exact: 1, own: 1, leftOut: 2}},
		{route, smashed, "ABORT a LIBC _start", result{exact: 1, own: 1, cut: 1, leftOut: 2}},
		{route, smashed, "ABORT a LIBC*", result{exact: 1, own: 1, cut: 1, leftOut: 2}},
		{route, "ABORT x b main", judge, result{leftOut: 3}},
		{"r+ main", "r r r main", "r r main", result{cut: 1}},
		{"a t? t main", "a t main", "a t main", result{exact: 1, own: 1}},
	} {
		answer, notice := strings.CutSuffix(tt.answer, "…")
		stack := crashes.Stack{Route: strings.Fields(tt.route), Judge: frames(tt.judge)}
		s, text := stack.Score(crashes.Answer{Frames: frames(answer), Notice: notice})
		if got := (result{s.Exact, s.ExactOwn, s.UnmarkedWrong, s.UnnoticedCuts, s.LeftOutCalls}); got != tt.want {
			t.Errorf("Score(%q) with the judge's %q = %+v, want %+v\n%s", tt.answer, tt.judge, got, tt.want, text)
		}
	}
}
