package catalog_test

import (
	"testing"

	"symkeep/internal/catalog"
)

func TestParseClusterURL(t *testing.T) {
	for text, want := range map[string]string{
		" ":                       "",
		"https://symbols/":        "https://symbols",
		"https://symbols:8480/ui": "https://symbols:8480",
		"https://symbols/ui/":     "https://symbols",
		"https://symbols/ui/cluster?a=b#settings":  "https://symbols",
		" https://example.org/symbols/ui/connect ": "https://example.org/symbols",
		"https://ui/":           "https://ui",
		"https://symbols/uikit": "https://symbols/uikit",
	} {
		if got, err := catalog.ParseClusterURL(text); got != want || err != nil {
			t.Errorf("ParseClusterURL(%q) = %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestParseClusterURLRejects(t *testing.T) {
	for _, text := range []string{"symbols", "/ui/", "/", "symbols/ui/", "https://ann:secret@symbols/ui/", "https://symbols/?a=b"} {
		if got, err := catalog.ParseClusterURL(text); err == nil {
			t.Errorf("ParseClusterURL(%q) = %q, want an error", text, got)
		}
	}
}

func FuzzParseClusterURL(f *testing.F) {
	f.Add("https://example.org/symbols/ui/cluster#settings")
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := catalog.ParseClusterURL(text)
		if err == nil && catalog.CheckURL(parsed) != nil {
			t.Errorf("ParseClusterURL(%q) = %q, which cannot be stored", text, parsed)
		}
	})
}
