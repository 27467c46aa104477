package api_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestErrorsSurviveTheWire(t *testing.T) {
	for _, want := range []error{catalog.ErrInvalid, catalog.ErrNotFound, catalog.ErrConflict, catalog.ErrUnavailable,
		catalog.ErrStaleToken, catalog.ErrFull, api.ErrNotLeader, api.ErrRefused} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			e := api.NewError(fmt.Errorf("package X: some cause: %w", want), "n1")
			w.WriteHeader(e.Status)
			json.NewEncoder(w).Encode(map[string]any{"error": e})
		}))
		c, err := api.NewClient(srv.URL)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Cluster(context.Background())
		var answer *api.Error
		if !errors.Is(err, want) || !errors.As(err, &answer) {
			t.Errorf("error over the wire = %v, want one that is %v, from a server that answered", err, want)
		}
		srv.Close()
	}
}

func TestClientOfSomethingElse(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		body   string
		want   error
	}{
		{"a proxy's page", 502, "<html>bad gateway</html>", catalog.ErrUnavailable},
		{"a login page", 401, "who are you", api.ErrRefused},
		{"success that is not JSON", 200, "<html>", api.ErrWrongServer},
		{"no body, as to a HEAD", 409, "", catalog.ErrConflict},
	} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.status)
			io.WriteString(w, tt.body)
		}))
		c, err := api.NewClient(srv.URL + "/")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Cluster(context.Background()); !errors.Is(err, tt.want) || errors.Is(err, api.ErrElsewhere) {
			t.Errorf("%s: %v, want %v and no more", tt.name, err, tt.want)
		}
		srv.Close()
	}
	c, err := api.NewClient("http://127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Cluster(context.Background()); !errors.Is(err, catalog.ErrUnavailable) || errors.As(err, new(*api.Error)) {
		t.Errorf("a closed port: %v, want ErrUnavailable from nobody", err)
	}
	for _, bad := range []string{"", "localhost:8480", "ftp://x", "http://"} {
		if _, err := api.NewClient(bad); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("NewClient(%q) = %v, want ErrInvalid", bad, err)
		}
	}
}

func TestCauseOmitsTheFile(t *testing.T) {
	e := api.NewError(&api.FileError{File: "a: b.zip", Err: errmsg.Errorf(catalog.ErrInvalid, "it is empty")}, "n1")
	if e.Text != "a: b.zip: it is empty" || e.Cause != "it is empty" || e.Code != api.CodeInvalid {
		t.Errorf("error = %#v, want an invalid file with its cause", *e)
	}
}
