package ops_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"golang.org/x/text/encoding/unicode"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/errmsg"
	"symkeep/ops"
)

// TestTokenFile: a token works however it was saved, and a wrong one is found before any request.
func TestTokenFile(t *testing.T) {
	var got string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { got = r.Header.Get("Authorization") }))
	defer s.Close()
	secret, file := access.NewSecret(access.API), filepath.Join(t.TempDir(), "token")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(secret + "\r\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, text, want string }{
		{"plain", secret, ""},
		{"Unix", secret + "\n", ""},
		{"notepad", "\ufeff" + secret + "\r\n", ""},
		{"PowerShell", utf16, ""},
		{"empty", "\r\n", "is empty"},
		{"cut", secret[:20], "copied the whole token"},
		{"two", secret + "\n" + secret, "copied the whole token"},
		{"endless", strings.Repeat(" ", 2<<20), "larger than 1 MiB"},
		{"missing", "", "token-file: open"},
	} {
		os.Remove(file)
		if tt.name != "missing" {
			if err := os.WriteFile(file, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var servers ops.Servers
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		servers.Add(f)
		if err := f.Parse([]string{"--server", s.URL, "--token-file", file}); err != nil {
			t.Fatal(err)
		}
		clients, err := servers.Dial()
		if tt.want != "" {
			if ops.ExitCode(err) != ops.ExitUsage || !strings.Contains(errmsg.Line(err), tt.want) || strings.Contains(errmsg.Line(err), secret[4:20]) {
				t.Errorf("%s: %v, want a usage error with %q", tt.name, err, tt.want)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		got = ""
		if err := clients[0].ClearAlarms(t.Context(), api.AlarmRequest{}); err != nil || got != "Bearer "+secret {
			t.Errorf("%s: the request came with %q, %v", tt.name, got, err)
		}
		clients[0].Close()
	}
}
