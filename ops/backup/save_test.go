package backup_test

import (
	"errors"
	"net/http"
	"path/filepath"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
	"symkeep/ops/backup"
)

// A save tries the next server only after catalog.ErrUnavailable.
func TestSaveFromStalledServer(t *testing.T) {
	for name, begin := range map[string]func(http.ResponseWriter){
		"before the header": func(http.ResponseWriter) {},
		"in the body": func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", "1000")
			w.(http.Flusher).Flush()
		},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				c := simulatedServer(t, func(w http.ResponseWriter, r *http.Request) {
					begin(w)
					<-r.Context().Done()
				})
				_, err := backup.SaveFrom(t.Context(), c, filepath.Join(t.TempDir(), "x.bak"))
				if code := ops.ExitCode(err); !errors.Is(err, catalog.ErrUnavailable) || code != ops.ExitUnavailable {
					t.Errorf("SaveFrom = %v, exit status %d, want ErrUnavailable, %d", err, code, ops.ExitUnavailable)
				}
			})
		})
	}
}

// simulatedServer starts a server on a network in memory, and returns its client.
func simulatedServer(t *testing.T, handler http.HandlerFunc) *api.Client {
	network := new(memnet.Network)
	ln, err := network.Listen("tcp", "127.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: handler}
	go s.Serve(ln)
	t.Cleanup(func() { s.Close() })
	c, err := api.NewClient("http://127.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	c.UseDialer(network.DialContext)
	return c
}
