package ops

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
)

// TestDialAwaitsStart connects before the node has created any file, as `docker exec` can directly after `docker run -d`.
func TestDialAwaitsStart(t *testing.T) {
	dir := t.TempDir()
	s := Servers{dataDir: dir}
	opened := make(chan net.Listener, 1)
	time.AfterFunc(4*startPoll, func() {
		os.Mkdir(filepath.Join(dir, "security"), 0o700)
		ln, err := api.ListenLocal(dir)
		if err != nil {
			t.Error(err)
		}
		opened <- ln
	})
	began := time.Now()
	_, err := s.Clients()
	if gaveUp := time.Since(began) >= startPatience; err != nil && !gaveUp { // a busy machine may delay the socket that long
		t.Errorf("Clients = %v, want it to wait for the node", err)
	}
	if ln := <-opened; ln != nil {
		ln.Close()
	}
}
