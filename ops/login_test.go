package ops

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLoginCovers(t *testing.T) {
	l := Login{Servers: []string{"https://Symbols.example.org", "https://sym2:8480/keep", "http://[::1]:8480"}}
	for server, want := range map[string]bool{
		"https://symbols.example.org":          true,
		"HTTPS://SYMBOLS.example.org:443/":     true,
		"https://sym2:8480/keep/":              true,
		"[::1]:8480":                           true,
		"symbols.example.org":                  false, // means http
		"http://symbols.example.org:443":       false,
		"https://symbols.example.org:8480":     false,
		"https://symbols.example.org.evil.org": false,
		"https://symbols.example.org@evil.org": false,
		"https://me:pw@symbols.example.org":    false, // its own credentials take precedence
		"https://symbols.example.org/other":    false,
		"https://sym2:8480":                    false,
		"https://sym2:8480/keep/../other":      false,
		"https://sym2:8480/KEEP":               false,
		"https://%zz":                          false,
		"":                                     false,
	} {
		if got := l.covers(server); got != want {
			t.Errorf("covers(%q) = %v, want %v", server, got, want)
		}
	}
}

func TestLoginURL(t *testing.T) {
	for typed, want := range map[string]string{
		"symbols:8480":                        "https://symbols:8480",
		"localhost:8480":                      "http://localhost:8480",
		"http://symbols:8480/":                "http://symbols:8480",
		" https://symbols:8480/ui/ ":          "https://symbols:8480",
		"https://example.org/keep/ui/login?x": "https://example.org/keep",
		"https://":                            "https://",
		"https://symbols/ui/packages/A?b=c#d": "https://symbols",
		"https://symbols/ui/#charts":          "https://symbols",
		"https://example.org/ui/symbols":      "https://example.org/ui/symbols",
		"https://example.org/ui/symbols/ui/":  "https://example.org/ui/symbols",
		"https://ui":                          "https://ui",
		"https://ui/uid":                      "https://ui/uid",
	} {
		if got := loginURL(typed); got != want {
			t.Errorf("loginURL(%q) = %q, want %q", typed, got, want)
		}
	}
}

// FuzzReadLogin expects that no content of the file lets a login cover a server that it does not name.
func FuzzReadLogin(f *testing.F) {
	f.Add([]byte(`{"servers":["https://symbols:8480"],"token":"skt_x"}`))
	f.Add([]byte(`{"servers":["", "%"],"token":"skt_x"}`))
	f.Add([]byte(`{"token":`))
	path := filepath.Join(f.TempDir(), "login.json")
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		l, _ := ReadLogin(path)
		if l.covers("https://elsewhere") && !strings.Contains(strings.ToLower(strings.Join(l.Servers, ",")), "elsewhere") {
			t.Errorf("login for %q covers another server", l.Servers)
		}
	})
}
