package debugger

import (
	"strings"
	"testing"
)

func TestAcceptsGzip(t *testing.T) {
	for _, tt := range []struct {
		in   string
		want bool
	}{
		{"gzip", true},
		{"deflate, gzip, br, zstd", true},
		{"GZIP", true},
		{"x-gzip", true},
		{"gzip;q=0.001", true},
		{"gzip ; q=1.000", true},
		{"gzip; foo=bar; q=0.5", true},
		{"gzip;q=0.5, identity;q=0.5", true},
		{"br;q=1, gzip;q=0.2", true},
		{"", false},
		{"identity", false},
		{"*", false},
		{"*;q=1", false},
		{"gzip;q=0", false},
		{"gzip;q=0.0", false},
		{"gzip;q=0.000", false},
		{"gzip;q=", false},
		{"gzip;q=2", false},
		{"gzip;q=1.5", false},
		{"gzip;q=-1", false},
		{"gzip;q=0.0001", false},
		{"gzip;q=.5", false},
		{"gzip;q=0.5, identity", false},
		{"gzipped", false},
		{"deflate, br", false},
	} {
		if got := accepts(tt.in, "gzip", "x-gzip"); got != tt.want {
			t.Errorf("AcceptsGzip(%q) = %v, want %v", tt.in, got, tt.want)
		}
	}
}

func FuzzAcceptsGzip(f *testing.F) {
	f.Add("gzip;q=0.5, identity")
	f.Add("deflate, gzip, br, zstd")
	f.Fuzz(func(t *testing.T, in string) {
		got := accepts(in, "gzip", "x-gzip")
		if got && !strings.Contains(strings.ToLower(in), "gzip") {
			t.Errorf("AcceptsGzip(%q) = true without the word", in)
		}
		if again := accepts(in+",deflate", "gzip", "x-gzip"); again != got {
			t.Errorf("AcceptsGzip(%q) = %v, with deflate added %v", in, got, again)
		}
	})
}

func TestMatchesETag(t *testing.T) {
	for _, tt := range []struct {
		in           string
		weak, strong bool
	}{
		{`"a"`, true, true}, {`"b", "a"`, true, true}, {"*", true, true}, {" * ", true, true},
		{`W/"a"`, true, false}, {` "b" ,W/"a" `, true, false},
		{`"b"`, false, false}, {"a", false, false}, {`"a`, false, false}, {`"A"`, false, false}, {"", false, false}, {`"aa"`, false, false},
	} {
		if got := matchesETag(tt.in, `"a"`); got != tt.weak {
			t.Errorf("MatchesETag(%q, %q) = %v, want %v", tt.in, `"a"`, got, tt.weak)
		}
		if got := listsETag(tt.in, `"a"`); got != tt.strong {
			t.Errorf("ListsETag(%q, %q) = %v, want %v", tt.in, `"a"`, got, tt.strong)
		}
	}
}
