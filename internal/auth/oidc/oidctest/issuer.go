// Package oidctest has an issuer of OpenID Connect tokens for tests. It listens on loopback.
package oidctest

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// An Issuer signs tokens as CI systems do, and lets a person log in: see ActAs.
type Issuer struct {
	*httptest.Server
	Fetched atomic.Int32 // requests for the keys

	mu     sync.Mutex
	kid    int
	key    *rsa.PrivateKey
	actsAs Provider
}

// New starts an issuer that stops with the test.
func New(t testing.TB) *Issuer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return NewOn(t, ln)
}

// NewOn is New with a listener of the caller.
func NewOn(t testing.TB, ln net.Listener) *Issuer {
	i := &Issuer{actsAs: Keycloak()}
	i.Rotate()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, map[string]any{
			"userinfo_endpoint": i.URL + "/userinfo", "scopes_supported": append([]string{"openid", "email", "profile"}, i.provider().Offers...),
			"issuer": i.URL, "jwks_uri": i.URL + "/keys", "authorization_endpoint": i.URL + "/authorize", "token_endpoint": i.URL + "/token",
		})
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		i.Fetched.Add(1)
		i.mu.Lock()
		defer i.mu.Unlock()
		reply(w, map[string][]map[string]string{"keys": {{
			"kty": "RSA", "use": "sig", "alg": "RS256", "kid": fmt.Sprint(i.kid),
			"n": encode(i.key.N.Bytes()), "e": "AQAB",
		}}})
	})
	i.addLogin(mux)
	i.Server = &httptest.Server{Listener: ln, Config: &http.Server{Handler: mux}} // started once its handlers can read the field
	i.Start()
	t.Cleanup(i.Close)
	return i
}

func reply(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(v)
}

// Rotate replaces the key. Its predecessor is not published any more.
func (i *Issuer) Rotate() {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.kid++
	i.key = key
}

// Claims are those of a job of the repository with the id 42, for the usual audience, valid for five minutes, with
// changes: a nil value removes a claim. The names follow docs.github.com, "OpenID Connect reference".
func (i *Issuer) Claims(changes map[string]any) map[string]any {
	c := map[string]any{
		"iss": i.URL, "aud": "symkeep", "sub": "repo:acme/app:ref:refs/heads/main", "iat": time.Now().Unix(),
		"exp": time.Now().Add(5 * time.Minute).Unix(), "repository": "acme/app", "repository_id": "42",
		"ref": "refs/heads/main", "run_id": "4711",
	}
	maps.Copy(c, changes)
	maps.DeleteFunc(c, func(_ string, v any) bool { return v == nil })
	return c
}

// Token signs Claims(changes).
func (i *Issuer) Token(changes map[string]any) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	text := part(map[string]string{"alg": "RS256", "kid": fmt.Sprint(i.kid)}) + "." + part(i.Claims(changes))
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(rand.Reader, i.key, crypto.SHA256, sum[:])
	if err != nil {
		panic(err)
	}
	return text + "." + encode(signature)
}

// Unsigned is Token with the algorithm none.
func (i *Issuer) Unsigned(changes map[string]any) string {
	return part(map[string]string{"alg": "none"}) + "." + part(i.Claims(changes)) + "."
}

func part(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return encode(b)
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }
