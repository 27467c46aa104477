package texts

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestFastTestsKeepMatches checks that the tests of onlyIf refuse no line that their expressions match.
func TestFastTestsKeepMatches(t *testing.T) {
	words := []string{" ", " ", " ", "\t", ":", "0x", "0x0123ABCD", "0123abcd", "89abcdef", "1", "12", "(", "(/", " (", ")", "app", "Thread 3:",
		"Thread 1 Crashed:", "Binary Images:", " - ", "0x10", "ERROR: Sym", "== END OF STACKTRACE", "+", "é", "#"}
	all := []lineForm{appleFrame, windbgColumns}
	for _, f := range forms {
		if f.lineBreak.also != nil {
			all = append(all, f.lineBreak)
		}
	}
	for _, f := range all {
		random, matches := rand.New(rand.NewPCG(1, 2)), 0
		for range 20_000 {
			var line strings.Builder
			for range random.IntN(12) {
				line.WriteString(words[random.IntN(len(words))])
			}
			if !f.form().MatchString(line.String()) {
				continue
			}
			if matches++; !f.also(line.String()) {
				t.Fatalf("the fast test refuses %q, which matches %s", line.String(), f.form())
			}
		}
		if matches == 0 {
			t.Errorf("no line matches %s: add its words", f.form())
		}
	}
}
