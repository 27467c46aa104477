package dropin_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestDelWithOldServer expects that an imported ID deletes nothing if the server cannot say what it means on a file share.
func TestDelWithOldServer(t *testing.T) {
	s := newShare(t)
	client, err := api.NewClient(s.c.URLs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	opened, err := client.Open(t.Context(), api.OpenRequest{IdempotencyKey: "k", Product: "app", Version: "1", Labels: map[string]string{"symstore-id": "0000000007"}})
	if err != nil {
		t.Fatal(err)
	}
	target, _ := url.Parse(s.c.URLs()[0])
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/api/v1/shares/") {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set(api.HeaderNode, "old")
			w.WriteHeader(http.StatusNotFound)
			w.Write([]byte(`{"code":"` + api.CodeNotFound + `","message":"no such route","node":"old"}`))
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer old.Close()
	code, out := s.symstore(`symstore del /i 0000000007 /s ` + old.URL)
	if code != 1 || !strings.Contains(out, "too old") || !strings.Contains(out, "/i "+string(opened.Package)) || s.c.Packages()[0].State == catalog.StateTrashed {
		t.Errorf("del = exit %d, and the package is %s, want 1, the package ID and no deletion:\n%s", code, s.c.Packages()[0].State, out)
	}
}
