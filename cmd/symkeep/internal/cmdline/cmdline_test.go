package cmdline_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/cmd/symkeep/internal/cmdline"
	"symkeep/internal/testenv/fulltest"
)

func TestSplit(t *testing.T) {
	for line, want := range map[string][]string{
		// The examples of "Parsing C command-line arguments".
		`"a b c" d e`:       {"a b c", "d", "e"},
		`"ab\"c" "\\" d`:    {`ab"c`, `\`, "d"},
		`a\\\b d"e f"g h`:   {`a\\\b`, "de fg", "h"},
		`a\\\"b c d`:        {`a\"b`, "c", "d"},
		`a\\\\"b c" d e`:    {`a\\b c`, "d", "e"},
		"a \t \"\" \"x\"\t": {"a", "", "x"},
		`"a""b c`:           {`a"b`, "c"},

		`check "Debug Dir\"`:                      {"check", `Debug Dir\`},
		`"out\" --product app`:                    {`out\`, "--product", "app"},
		`"out\" --product "My App" --version ""`:  {`out\`, "--product", "My App", "--version", ""},
		`"x 86\" "x 64\" "c:\"`:                   {`x 86\`, `x 64\`, `c:\`},
		`/f "C:\my app\"*.pdb /s "\\srv\sym\" /r`: {"/f", `C:\my app\*.pdb`, "/s", `\\srv\sym\`, "/r"},
		`--source-root="C:\a\"="D:\b c\" out`:     {`--source-root=C:\a\=D:\b c\`, "out"},
		`-c "say \"hi\" now" "out\"`:              {"-c", `say "hi" now`, `out\`},
		`"out\" -c "a 5\" disk"`:                  {`out\`, "-c", `a 5" disk`},

		`'b/**/*.pdb' --exclude '*.7z'`:  {"b/**/*.pdb", "--exclude", "*.7z"},
		`--exclude='test data\' '' a`:    {`--exclude=test data\`, "", "a"},
		`"'kept'" "a='b'" O'Neil users'`: {"'kept'", "a='b'", "O'Neil", "users'"},
		`'tis "the users' fault" 'a'b '`: {"'tis", "the users' fault", "'a'b", "'"},
	} {
		if got := cmdline.Split(line); !slices.Equal(got, want) {
			t.Errorf("Split(%s) = %q, want %q", line, got, want)
		}
	}
}

var beforeQuote = regexp.MustCompile(`(\\*)("|$)`)

// quote writes an argument as programs do when they start another one.
func quote(arg string) string {
	return `"` + beforeQuote.ReplaceAllStringFunc(arg, func(s string) string { return strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) }) + `"`
}

// TestSplitQuoted checks that the exceptions never change a line that a program has quoted.
func TestSplitQuoted(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(2000, 200_000) {
		var args, quoted []string
		for range 1 + rng.IntN(4) {
			arg := make([]byte, rng.IntN(7))
			for i := range arg {
				arg[i] = `a \\""'=`[rng.IntN(8)]
			}
			args, quoted = append(args, string(arg)), append(quoted, quote(string(arg)))
		}
		line := strings.Join(quoted, " ")
		if got := cmdline.Split(line); !slices.Equal(got, args) {
			t.Fatalf("Split(%s) = %q, want %q", line, got, args)
		}
	}
}

func FuzzSplit(f *testing.F) {
	f.Add(`push "out\" --exclude='*.7z' -c "say \"hi\""`)
	f.Fuzz(func(t *testing.T, line string) {
		args := cmdline.Split(line)
		var quoted []string
		for _, arg := range args {
			quoted = append(quoted, quote(arg))
		}
		if again := cmdline.Split(strings.Join(quoted, " ")); !slices.Equal(again, args) {
			t.Errorf("Split(%q) = %q, but quoted and split again they are %q", line, args, again)
		}
	})
}
