package render_test

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"symkeep/internal/render"
)

func TestDuration(t *testing.T) {
	for _, tt := range []struct {
		in   time.Duration
		want string
	}{
		{0, "0ms"},
		{350 * time.Millisecond, "350ms"},
		{12*time.Second + 900*time.Millisecond, "12s"},
		{time.Minute, "1m"},
		{3*time.Minute + 10*time.Second, "3m10s"},
		{5*time.Hour + 2*time.Minute + 3*time.Second, "5h2m"},
		{76 * time.Hour, "3d4h"},
		{-90 * time.Second, "-1m30s"},
	} {
		if got := render.Duration(tt.in); got != tt.want {
			t.Errorf("Duration(%s) = %s, want %s", tt.in, got, tt.want)
		}
	}
}

func TestShort(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{"v1.2.3", "v1.2.3"},
		{"v1.2.3-45-gabcdef0-dirty", "v1.2.3-..0-dirty"},
		{"äääääääääääääää", "äää?..?äää"},
	} {
		if got := render.Short(tt.in, 16); got != tt.want || !utf8.ValidString(got) {
			t.Errorf("Short(%q, 16) = %q, want %q", tt.in, got, tt.want)
		}
	}
}

func TestWrap(t *testing.T) {
	const width = 120
	b := &strings.Builder{}
	if err := render.Wrap(b, "plan: ", strings.Repeat("word ", 60)+"end\nof it"); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for i, line := range lines {
		if n := utf8.RuneCountInString(line); n > width || i < len(lines)-1 && n < width-5 {
			t.Errorf("line %d has %d characters, want at most %d and as many as fit: %q", i+1, n, width, line)
		}
		if i > 0 && !strings.HasPrefix(line, "      w") {
			t.Errorf("line %d is not below the first: %q", i+1, line)
		}
	}
	if got := len(strings.Fields(b.String())); got != 64 || len(lines) != 3 {
		t.Errorf("%d words in %d lines, want 64 in 3", got, len(lines))
	}
}

func TestClip(t *testing.T) {
	for in, want := range map[string]string{"": "", "abcd": "abcd", "abcde": "abcd...", "abcä": "abc...", "a😀": "a...", "ääa": "ää..."} {
		if got := render.Clip(in, 4); got != want {
			t.Errorf("Clip(%q, 4) = %q, want %q", in, got, want)
		}
	}
}
