package textfile

import (
	"bufio"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func FuzzLineScanner(f *testing.F) {
	f.Add("a\rb\r\nc\n\rd\r")
	f.Fuzz(func(t *testing.T, text string) {
		lines := bufio.NewScanner(iotest.OneByteReader(strings.NewReader(text)))
		lines.Split(scanLine)
		var got, want []string
		for lines.Scan() {
			got = append(got, lines.Text())
		}
		for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)) {
			want = append(want, strings.TrimSuffix(line, "\n"))
		}
		if lines.Err() == nil && !slices.Equal(got, want) {
			t.Errorf("lines of %q = %q, want %q", text, got, want)
		}
	})
}
