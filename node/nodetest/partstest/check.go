package partstest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"
)

// Get asks as a debugger does.
func (s *Server) Get(path string) (status int, body []byte) {
	s.T.Helper()
	resp, err := s.Web.Get(s.API.Base() + path)
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	if err != nil {
		s.T.Errorf("GET %s: %v", path, err)
	}
	return resp.StatusCode, body
}

// Serves checks that a node answers a key with the bytes of the file.
func (s *Server) Serves(f File) {
	s.T.Helper()
	if status, body := s.Get(f.Lookup()); status != http.StatusOK || !bytes.Equal(body, f.Bytes) {
		s.T.Errorf("GET %s = %d with %d bytes, want 200 with the %d pushed", f.Lookup(), status, len(body), len(f.Bytes))
	}
}

// Misses checks that a node answers with 404, and returns how long that took.
func (s *Server) Misses(path string) time.Duration {
	s.T.Helper()
	start := time.Now()
	if status, body := s.Get(path); status != http.StatusNotFound {
		s.T.Errorf("GET %s = %d with %d bytes, want 404", path, status, len(body))
	}
	return time.Since(start)
}

// Eventually polls until ok returns true. After the limit, it fails the test with the result of say.
func Eventually(t *testing.T, limit time.Duration, ok func() bool, say func() string) {
	t.Helper()
	for end := time.Now().Add(limit); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("after %s: %s", limit, say())
		}
	}
}

// WantError checks which of the catalog's conditions an error is.
func WantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error = %v, want one that wraps %q", what, err, want)
	}
}
