package render

import (
	"strings"
	"testing"
)

func TestFoldBreaksBetweenWords(t *testing.T) {
	for text, want := range map[string]string{
		"short line\n":                                    "short line\n",
		"warning  one two three four five":                "warning  one two\n         three four\n         five",
		"  #12  price at shop.c:5 (shop+0x10)":            "  #12  price at\n       shop.c:5\n       (shop+0x10)",
		"see https://symbols.example.org/ui/packages now": "see\n  https://symbols.example.org/ui/packages\n  now",
		"run `symkeep release accept shop a.dll`, or not": "run\n  `symkeep release accept shop a.dll`,\n  or not",
		"a lone ` does not join all the other words":      "a lone ` does not\n  join all the other\n  words",
	} {
		if got := Fold(text, 20); got != want {
			t.Errorf("Fold(%q) =\n%s\nwant\n%s", text, got, want)
		}
		if got := Fold(text, 0); got != text {
			t.Errorf("Fold(%q) for a script = %q", text, got)
		}
	}
}

func TestWrapKeepsCommands(t *testing.T) {
	const command = "`symkeep package pin shop 1.0`"
	var b strings.Builder
	if err := Wrap(Terminal{Writer: &b, Columns: 40}, "note: ", "to keep this push, run "+command); err != nil || !strings.Contains(b.String(), command) {
		t.Errorf("Wrap wrote %q, %v, want the command on one line", b.String(), err)
	}
}
