package render_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"symkeep/internal/render"
	"symkeep/internal/testenv/fulltest"
)

func fitted(t *testing.T, columns int, rows [][]string, optional ...string) string {
	t.Helper()
	var b strings.Builder
	if err := render.Table(render.Terminal{Writer: &b, Columns: columns}, rows, optional...); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestTableOnTerminal(t *testing.T) {
	rows := [][]string{
		{"PACKAGE", "PRODUCT", "SIZE", "WHY"},
		{"01JD3Z8QGQ4T", "端末", "12 MiB", "among the last 3 of its branch"},
		{"and 2 more"},
	}
	for columns, want := range map[int]string{
		61: `
PACKAGE       PRODUCT  SIZE    WHY
01JD3Z8QGQ4T  端末     12 MiB  among the last 3 of its branch
and 2 more
`,
		44: `
PACKAGE       PRODUCT  WHY
01JD3Z8QGQ4T  端末     among the last 3 of
                       its branch
and 2 more
(widen the terminal to see SIZE)
`,
		30: `
PACKAGE  01JD3Z8QGQ4T
PRODUCT  端末
SIZE     12 MiB
WHY      among the last 3 of
         its branch

PACKAGE  and 2 more
`,
	} {
		if got := fitted(t, columns, rows, "SIZE"); got != want[1:] {
			t.Errorf("%d columns:\n%s\nwant:%s", columns, got, want)
		}
	}
}

// TestTableAlwaysFits expects that no line is too wide and no word is lost, as long as each word has room beside its title.
func TestTableAlwaysFits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(200, 5000) {
		columns, rows := 40+random.IntN(100), [][]string{strings.Fields("A B C D E F G H")[:1+random.IntN(8)]}
		letters := 0
		for range 1 + random.IntN(4) {
			var row []string
			for range rows[0] {
				var words []string
				for range random.IntN(6) {
					words = append(words, strings.Repeat("x", 1+random.IntN(18)))
					letters += len(words[len(words)-1])
				}
				row = append(row, strings.Join(words, " "))
			}
			rows = append(rows, row)
		}
		got := fitted(t, columns, rows)
		for line := range strings.SplitSeq(got, "\n") {
			if len(line) > columns || strings.Count(got, "x") != letters {
				t.Fatalf("%q in %d columns:\n%s", rows, columns, got)
			}
		}
	}
}

func TestColouredState(t *testing.T) {
	var b strings.Builder
	render.Table(render.Terminal{Writer: &b, Columns: 80, Colour: true}, [][]string{{"STATE", "PRODUCT"}, {"good", "failed"}})
	if want := "STATE  PRODUCT\n\x1b[32mgood\x1b[0m   failed\n"; b.String() != want {
		t.Errorf("table = %q, want %q", &b, want)
	}
}

func TestWhen(t *testing.T) {
	now := time.Date(2026, 5, 17, 8, 30, 0, 0, time.UTC)
	for age, want := range map[time.Duration]string{
		-time.Second: "just now", 150 * time.Second: "2m ago", 90 * time.Minute: "1h ago", 50 * time.Hour: "2d ago",
		31 * 24 * time.Hour: "2026-04-16", -48 * time.Hour: "2026-05-19",
	} {
		if got := render.When(render.Terminal{Columns: 80}, now.Add(-age), now); got != want {
			t.Errorf("When(%v ago) = %q, want %q", age, got, want)
		}
	}
	if got := render.When(&strings.Builder{}, now, now); got != render.Stamp(now) {
		t.Errorf("When for a pipe = %q, want %q", got, render.Stamp(now))
	}
}
