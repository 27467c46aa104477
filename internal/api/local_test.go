package api_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestLocal checks that the socket works in a deep directory and after a process was killed, and that only
// its owner can use it.
func TestLocal(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("there is no socket on Windows")
	}
	for name, dir := range map[string]string{"short": "d", "deep": strings.Repeat("deep/", 40)} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), dir)
			refused := func(want error, text string) {
				t.Helper()
				if _, err := api.NewLocalClient(dir); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
					t.Errorf("NewLocalClient = %v, want %v with %q", err, want, text)
				}
			}
			refused(catalog.ErrNotFound, "no node data found")
			if err := errors.Join(os.MkdirAll(filepath.Join(dir, "security"), 0o755), os.WriteFile(filepath.Join(dir, "node-id"), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			refused(catalog.ErrUnavailable, "its node is not running")
			for range 2 { // the second time over a stale socket
				ln, err := api.ListenLocal(dir)
				if err != nil {
					t.Fatal(err)
				}
				s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"api":"token","debuggers":"open"}`) })}
				served := make(chan error, 1)
				go func() { served <- s.Serve(ln) }()
				c, err := api.NewLocalClient(dir)
				if err != nil {
					t.Fatal(err)
				}
				if a, err := c.Access(t.Context()); err != nil || a.API != api.AccessToken {
					t.Errorf("Access = %+v, %v", a, err)
				}
				c.Close()
				s.Close()
				<-served
				refused(catalog.ErrUnavailable, "its node is not running")
			}
			if st, err := os.Stat(filepath.Join(dir, "security")); err != nil || st.Mode().Perm() != 0o700 {
				t.Errorf("mode of the directory = %v, %v, want 0700", st.Mode(), err)
			}
		})
	}
}
