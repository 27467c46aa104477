package backup_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/memnet"
	"symkeep/ops"
	"symkeep/ops/backup"
	backupfile "symkeep/raftfsm/backup"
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

// TestSaveRoundTrips counts the round trips that a save waits for. Each takes one second of virtual time.
func TestSaveRoundTrips(t *testing.T) {
	const blobs = 128
	for name, tt := range map[string]struct{ listedSize, want int64 }{"small": {1000, 2}, "large": {1 << 30, blobs / 4}} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				var list []backupfile.Blob
				packed := map[string][]byte{}
				for i := range blobs {
					raw := fmt.Append(nil, i)
					d := catalog.Digest(sha256.Sum256(raw))
					list = append(list, backupfile.Blob{Digest: d, Packed: catalog.Packed{Size: tt.listedSize}})
					packed[d.String()] = packBytes(t, raw)
				}
				c := simulatedServer(t, func(w http.ResponseWriter, r *http.Request) {
					time.Sleep(time.Second)
					w.Write(packed[path.Base(r.URL.Path)])
				})
				start := time.Now()
				fetched, err := backup.KeepAll(t.Context(), t.TempDir(), c, list)
				if trips := int64(time.Since(start) / time.Second); err != nil || fetched != blobs || trips != tt.want {
					t.Errorf("copied %d blobs in %d round trips, %v; want %d in %d", fetched, trips, err, blobs, tt.want)
				}
			})
		})
	}
}

func packBytes(t *testing.T, raw []byte) []byte {
	file, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w, err := cab.NewWriter(file, cab.Options{RawSize: int64(len(raw)), Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	w.Write(raw)
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
	packed, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return packed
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
