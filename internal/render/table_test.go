package render_test

import (
	"strings"
	"testing"

	"symkeep/internal/render"
)

// Texts of servers must neither break columns nor control the terminal.
func TestTable(t *testing.T) {
	b := &strings.Builder{}
	if err := render.Table(b, [][]string{{"NAME", "TEXT", ""}, {"a", "one\ntwo\tthree\x1b[2J", "end"}, {"long name", "x", ""}}); err != nil {
		t.Fatal(err)
	}
	want := "NAME       TEXT\n" +
		"a          one two three?[2J  end\n" +
		"long name  x\n"
	if b.String() != want {
		t.Errorf("table:\n%s\nwant\n%s", b, want)
	}
	b.Reset()
	if err := render.Table(b, [][]string{{"NAME", "QUEUE", "MISSING"}, {"n1", "12345678", "1"}, {"n2", "away"}, {"n3", "1", "2"}}); err != nil {
		t.Fatal(err)
	}
	want = "NAME  QUEUE     MISSING\nn1    12345678  1\nn2    away\nn3    1         2\n"
	if b.String() != want {
		t.Errorf("table with a short row:\n%s\nwant\n%s", b, want)
	}
}
