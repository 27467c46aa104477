package api_test

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// TestToken checks that requests contain the token, also together with a password for a proxy, and that texts
// do not contain it.
func TestToken(t *testing.T) {
	secret := access.NewSecret(access.API)
	for _, tt := range []struct{ user, header, want string }{
		{"", "Authorization", "Bearer " + secret},
		{"bot:s3cret@", api.HeaderToken, secret},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get(tt.header); got != tt.want {
				t.Errorf("%s %s: header %s = %q, want %q", r.Method, r.URL, tt.header, got, tt.want)
			}
			w.Header().Set(api.HeaderNode, "n1")
			w.WriteHeader(http.StatusForbidden)
			io.WriteString(w, `{"error":{"code":"refused","message":"product app: not yours","node":"n1"}}`)
		}))
		c, err := api.NewClient(strings.Replace(s.URL, "//", "//"+tt.user, 1))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.UseToken(" " + secret + "\r\n"); err != nil {
			t.Fatal(err)
		}
		ask := func() []error {
			_, cluster := c.Cluster(t.Context())
			_, _, state := c.UploadOffset(t.Context(), "", catalog.Digest{})
			_, sent := c.Upload(t.Context(), "", catalog.Digest{}, 0, 1, strings.NewReader("x"))
			_, _, blob := c.Blob(t.Context(), catalog.Digest{})
			return []error{cluster, state, sent, blob}
		}
		told := ask()
		for _, err := range told {
			if !errors.Is(err, api.ErrRefused) || strings.Count(errmsg.Line(err), "SYMKEEP_TOKEN") != 1 {
				t.Errorf("a refusal = %v, want ErrRefused that names SYMKEEP_TOKEN once", err)
			}
		}
		s.Close()
		if text := fmt.Sprintf("%s %v %+v", c.Base(), told, ask()); strings.Contains(text, secret[4:]) {
			t.Errorf("texts = %s, want them without the token", text)
		}
	}
}

func TestUseToken(t *testing.T) {
	good := access.NewSecret(access.API)
	for _, tt := range []struct{ url, secret, want string }{
		{"http://127.0.0.1:8480", good, ""},
		{"http://localhost:8480", good, ""},
		{"http://[::1]:8480/symbols", good, ""},
		{"https://symbols", good, ""},
		{"http://symbols:8480", good, "use https://symbols:8480"},
		{"http://bot:s3cret@symbols:8480", good, "use https://symbols:8480"},
		{"http://127.0.0.1.example.org", good, "only sent over HTTPS"},
		{"https://symbols", good[:30], "copied the whole token"},
		{"https://symbols", access.NewSecret(access.Debugger), "a debugger token"},
		{"https://symbols", "", "must start with"},
	} {
		c, err := api.NewClient(tt.url)
		if err != nil {
			t.Fatal(err)
		}
		err = c.UseToken(tt.secret)
		if (tt.want == "") != (err == nil) || err != nil && (!errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want)) {
			t.Errorf("UseToken at %s = %v, want %q", tt.url, err, tt.want)
		}
		if err != nil && (strings.Contains(errmsg.Line(err), good[4:20]) || strings.Contains(errmsg.Line(err), "s3cret")) {
			t.Errorf("error quotes a secret: %v", err)
		}
	}
}

func TestTrustCA(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"cluster_id":"c"}`) }))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.TrustCA([]byte("-----BEGIN")); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("TrustCA of no certificate = %v, want ErrInvalid", err)
	}
	if err := c.TrustCA(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Cluster(t.Context()); err != nil {
		t.Errorf("Cluster at a server of a trusted authority: %v", err)
	}
	if err := c.Live(t.Context()); err != nil {
		t.Errorf("Live at a server of a trusted authority: %v", err)
	}
}
