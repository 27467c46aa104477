package api_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A door is a server that requires a token, and exchanges the tokens of CI jobs.
type door struct {
	t      *testing.T
	mu     sync.Mutex
	valid  string
	life   time.Duration
	logins int
	deaf   int // number of requests to refuse although their token is valid, as a node does that is not up to date
	bodies []string
	asked  chan struct{} // has one for each request without a valid token, if there is room
}

func (d *door) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w.Header().Set(api.HeaderNode, "n1")
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path == "/api/v1/token/exchange" {
		var req api.ExchangeRequest
		if json.Unmarshal(body, &req) != nil || req.IDToken != "a.b.c" {
			d.refuse(w, http.StatusForbidden, "no rule fits this CI job, see `symkeep cluster trust list`")
			return
		}
		d.logins++
		d.valid = access.NewSecret(access.API)
		json.NewEncoder(w).Encode(api.ExchangeResponse{Secret: d.valid, Expires: time.Now().Add(d.life)})
		return
	}
	if r.Header.Get("Authorization") != "Bearer "+d.valid || d.valid == "" {
		select {
		case d.asked <- struct{}{}:
		default:
		}
		d.refuse(w, http.StatusUnauthorized, "a token is needed")
		return
	}
	if d.deaf > 0 {
		d.deaf--
		d.refuse(w, http.StatusUnauthorized, "unknown token")
		return
	}
	d.bodies = append(d.bodies, string(body))
	w.Write([]byte(`{}`))
}

func (d *door) refuse(w http.ResponseWriter, status int, text string) {
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeRefused, Message: text, Node: "n1"}})
}

func (d *door) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func asJob(t *testing.T, token string, err error) context.Context {
	return api.WithJobToken(t.Context(), func(context.Context) (string, error) { return token, err })
}

// A CI job logs in when a server asks for a token, once for all requests, and again before the token expires.
func TestJobLogin(t *testing.T) {
	const requests = 8
	d := &door{t: t, life: time.Hour, deaf: 2, asked: make(chan struct{}, requests)}
	s := httptest.NewServer(d)
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	allAsked := sync.OnceFunc(func() { // a later request could log in again, because the server refuses valid tokens
		for range requests {
			<-d.asked
		}
	})
	ctx := api.WithJobToken(t.Context(), func(context.Context) (string, error) {
		allAsked()
		return "a.b.c", nil
	})
	var all sync.WaitGroup
	for range requests {
		all.Go(func() {
			if err := c.Delete(ctx, "p", api.DeleteRequest{Reason: "old"}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if d.logins != 1 || len(d.bodies) != 8 || !strings.Contains(d.bodies[0], "old") {
		t.Errorf("%d logins, bodies %q, want 1 login and 8 whole requests", d.logins, d.bodies)
	}

	d.set(func() { d.valid = "revoked" })
	_, err = c.Upload(ctx, "p", catalog.Digest{}, 0, 3, io.MultiReader(strings.NewReader("abc")))
	if !errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, api.ErrRefused) {
		t.Errorf("a body that is gone: %v, want an ErrUnavailable that has it sent again", err)
	}
	if _, err = c.Upload(ctx, "p", catalog.Digest{}, 0, 3, io.MultiReader(strings.NewReader("abc"))); err != nil || d.logins != 2 {
		t.Errorf("sent again: %v after %d logins, want success after 2", err, d.logins)
	}

	d.set(func() { d.valid, d.life = "revoked", 5*time.Minute })
	for range 2 {
		if err := c.Retry(ctx, "p"); err != nil {
			t.Error(err)
		}
	}
	if d.logins != 4 {
		t.Errorf("%d logins, want 4: a token that expires soon is replaced before the next request", d.logins)
	}
}

// Without a token that fits, the error says what to do and has the right kind.
func TestJobLoginRefused(t *testing.T) {
	d := &door{t: t, life: time.Hour}
	s := httptest.NewServer(d)
	defer s.Close()
	secret := access.NewSecret(access.API)
	for _, tt := range []struct {
		name  string
		ctx   context.Context
		token string
		want  error
		text  string
	}{
		{"no job", asJob(t, "", oidc.ErrNoJob), "", api.ErrRefused, "SYMKEEP_TOKEN"},
		{"no permission", asJob(t, "", errors.New("add id-token")), "", api.ErrRefused, "add id-token"},
		{"CI system down", asJob(t, "", catalog.ErrUnavailable), "", catalog.ErrUnavailable, "cannot authenticate this CI job"},
		{"no rule", asJob(t, "x.y.z", nil), "", api.ErrRefused, "no rule fits this CI job"},
		{"a token was given", asJob(t, "a.b.c", nil), secret, api.ErrRefused, "token"},
	} {
		c, err := api.NewClient(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		if tt.token != "" {
			if err := c.UseToken(tt.token); err != nil {
				t.Fatal(err)
			}
		}
		err = c.Retry(tt.ctx, "p")
		if !errors.Is(err, tt.want) || !strings.Contains(errmsg.Line(err), tt.text) {
			t.Errorf("%s: %v, want %q and %v", tt.name, err, tt.text, tt.want)
		}
		c.Close()
	}
	if d.logins != 0 {
		t.Errorf("%d logins, want none", d.logins)
	}
}

// An open server is never told of the job.
func TestOpenServer(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`{}`)) }))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := api.WithJobToken(t.Context(), func(context.Context) (string, error) {
		t.Error("the CI system was asked for a token")
		return "", oidc.ErrNoJob
	})
	if err := c.Retry(ctx, "p"); err != nil {
		t.Error(err)
	}
}
