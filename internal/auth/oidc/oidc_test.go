package oidc_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A clock is moved by the test.
type clock struct{ ahead atomic.Int64 }

func (c *clock) now() time.Time          { return time.Now().Add(time.Duration(c.ahead.Load())) }
func (c *clock) advance(d time.Duration) { c.ahead.Add(int64(d)) }

func TestVerify(t *testing.T) {
	issuer := oidctest.New(t)
	v := oidc.NewVerifier(time.Now)
	good := issuer.Token(nil)
	head, rest, _ := strings.Cut(good, ".")
	for _, tt := range []struct{ name, token, want string }{
		{"right", good, ""},
		{"expired", issuer.Token(map[string]any{"exp": time.Now().Add(-time.Minute).Unix()}), "expired at"},
		{"not yet valid", issuer.Token(map[string]any{"nbf": time.Now().Add(time.Hour).Unix()}), "before"},
		{"no expiry", issuer.Token(map[string]any{"exp": nil}), "expired at"},
		{"alg none", issuer.Unsigned(nil), "not valid"},
		{"alg HS256", symmetric(rest), "not valid"},
		{"other claims", head + "." + strings.Split(issuer.Token(map[string]any{"repository_id": "1"}), ".")[1] + "." + strings.Split(good, ".")[2], "not valid"},
		{"no token", "skt_abc", "not valid"},
		{"long", strings.Repeat("x", oidc.MaxToken+1), "not valid"},
	} {
		claims, err := v.Verify(t.Context(), oidc.Signer{Issuer: issuer.URL}, tt.token)
		if tt.want == "" {
			if err != nil || !claims.Has("repository_id", "42") {
				t.Errorf("%s: %v, %v", tt.name, claims, err)
			}
			continue
		}
		if err == nil || !strings.Contains(errmsg.Line(err), tt.want) || errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("%s: error %v, want %q", tt.name, err, tt.want)
		}
	}
}

// symmetric signs the claims of a token with a text that everybody knows.
func symmetric(rest string) string {
	claims, _, _ := strings.Cut(rest, ".")
	text := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256","kid":"1"}`)) + "." + claims
	mac := hmac.New(sha256.New, []byte("public"))
	mac.Write([]byte(text))
	return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func TestRotatedKey(t *testing.T) {
	issuer, c := oidctest.New(t), &clock{}
	v := oidc.NewVerifier(c.now)
	old := issuer.Token(map[string]any{"exp": time.Now().Add(9 * time.Hour).Unix()})
	verify := func(token string) error {
		_, err := v.Verify(t.Context(), oidc.Signer{Issuer: issuer.URL}, token)
		return err
	}
	if err := verify(old); err != nil {
		t.Fatal(err)
	}
	issuer.Rotate()
	c.advance(time.Minute)
	for range 20 {
		if err := verify(issuer.Token(nil)); err != nil {
			t.Fatalf("new key: %v", err)
		}
	}
	for range 20 {
		if err := verify(old); err == nil {
			t.Fatal("a key that is not published any more was accepted")
		}
	}
	if n := issuer.Fetched.Load(); n != 2 {
		t.Errorf("keys fetched %d times, want 2: unknown keys must not cause a request each", n)
	}
}

// While an issuer is down, nothing is said about a token.
func TestIssuerDown(t *testing.T) {
	issuer, c := oidctest.New(t), &clock{}
	v := oidc.NewVerifier(c.now)
	if err := v.Probe(t.Context(), oidc.Signer{Issuer: issuer.URL}); err != nil {
		t.Fatal(err)
	}
	issuer.Close()
	_, err := v.Verify(t.Context(), oidc.Signer{Issuer: issuer.URL}, issuer.Token(nil))
	if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(errmsg.Line(err), issuer.URL) {
		t.Errorf("Verify = %v, want ErrUnavailable and the URL", err)
	}
	c.advance(2 * time.Hour)
	if err := v.Probe(t.Context(), oidc.Signer{Issuer: issuer.URL}); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Probe hours later = %v, want ErrUnavailable", err)
	}
}

// A document of the issuer cannot lead a node to another server.
func TestOtherServer(t *testing.T) {
	var asked atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Store(true) }))
	defer other.Close()
	for name, answer := range map[string]func(w http.ResponseWriter, r *http.Request, self string){
		"redirect": func(w http.ResponseWriter, r *http.Request, _ string) {
			http.Redirect(w, r, other.URL, http.StatusFound)
		},
		"keys": func(w http.ResponseWriter, _ *http.Request, self string) {
			json.NewEncoder(w).Encode(map[string]string{"issuer": self, "jwks_uri": other.URL + "/keys"})
		},
		"endless": func(w http.ResponseWriter, _ *http.Request, _ string) { w.Write(make([]byte, 2<<20)) },
	} {
		var self string
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { answer(w, r, self) }))
		self = s.URL
		token := strings.Join([]string{
			base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"RS256"}`)),
			base64.RawURLEncoding.EncodeToString([]byte(`{"iss":"` + self + `"}`)), "c2lnbmF0dXJl",
		}, ".")
		if _, err := oidc.NewVerifier(time.Now).Verify(t.Context(), oidc.Signer{Issuer: self}, token); !errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("%s: %v, want ErrUnavailable", name, err)
		}
		s.Close()
	}
	if asked.Load() {
		t.Error("another server was asked")
	}
}

// An operator who adds a slash is told the right URL.
func TestMisspeltIssuer(t *testing.T) {
	issuer := oidctest.New(t)
	err := oidc.NewVerifier(time.Now).Probe(t.Context(), oidc.Signer{Issuer: issuer.URL + "/"})
	if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), `"`+issuer.URL+`"`) {
		t.Errorf("Probe = %v, want an ErrInvalid that names %s", err, issuer.URL)
	}
}

func TestCheckIssuer(t *testing.T) {
	for issuer, ok := range map[string]bool{
		"https://gitlab.com": true, "http://127.0.0.1:8": true, "http://[::1]:8": true, "http://localhost": true,
		"http://gitlab.com": false, "http://10.0.0.1": false, "http://127.0.0.1.nip.io": false, "gitlab.com": false, "": false,
		"file:///etc/passwd": false, "ftp://127.0.0.1": false,
	} {
		if err := oidc.CheckIssuer(issuer); (err == nil) != ok || err != nil && !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("CheckIssuer(%q) = %v, want ok %t", issuer, err, ok)
		}
	}
}

func parse(t *testing.T, text string) (c oidc.Claims) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestHas(t *testing.T) {
	c := parse(t, `{"s":"42","n":42,"big":12345678901234567890,"b":true,"null":null,"list":["a",7],"empty":"","o":{"a":"b"},"deep":[["a"]],"none":[]}`)
	for _, tt := range []struct {
		name, want string
		has        bool
	}{
		{"s", "42", true}, {"s", "4", false}, {"n", "42", true}, {"n", "42.0", false}, {"big", "12345678901234567890", true},
		{"b", "true", true}, {"b", "True", false}, {"null", "null", false}, {"null", "", false}, {"empty", "", false},
		{"list", "a", true}, {"list", "7", true}, {"list", "b", false}, {"list", `["a",7]`, false}, {"none", "", false},
		{"o", `{"a":"b"}`, false}, {"deep", "a", false}, {"deep", `["a"]`, false}, {"missing", "", false}, {"S", "42", false},
	} {
		if got := c.Has(tt.name, tt.want); got != tt.has {
			t.Errorf("Has(%q, %q) = %t", tt.name, tt.want, got)
		}
	}
}

func TestMatch(t *testing.T) {
	rule := func(issuer string, role catalog.Role, products []string, claims ...string) catalog.JobRule {
		r := catalog.JobRule{Issuer: issuer, Audience: "symkeep", Claims: map[string]string{}, Grant: catalog.Grant{Role: role, Products: products}}
		for _, c := range claims {
			name, value, _ := strings.Cut(c, "=")
			r.Claims[name] = value
		}
		return r
	}
	rules := map[string]catalog.JobRule{
		"a": rule("https://ci", catalog.RolePusher, []string{"app"}, "repository_id=42", "ref=refs/heads/main"),
		"b": rule("https://ci", catalog.RolePusher, []string{"lib", "app"}, "repository_id=42"),
		"c": rule("https://ci", catalog.RoleReader, nil, "owner=acme"),
		"d": rule("https://ci", catalog.RolePusher, nil, "repository_id=99", "owner=secret"),
		"e": rule("https://other", catalog.RoleOperator, nil, "owner=acme"),
	}
	for _, tt := range []struct {
		claims string
		want   catalog.Grant
		err    string
	}{
		{`{"aud":"symkeep","repository_id":"42","ref":"refs/heads/main"}`, catalog.Grant{Role: catalog.RolePusher, Products: []string{"app", "lib"}}, ""},
		{`{"aud":["x","symkeep"],"repository_id":42,"owner":"acme"}`, catalog.Grant{Role: catalog.RolePusher, Products: []string{"app", "lib"}}, ""},
		{`{"aud":"symkeep","owner":"acme"}`, catalog.Grant{Role: catalog.RoleReader}, ""},
		{`{"aud":"https://github.com/acme","repository_id":"42"}`, catalog.Grant{}, `rule b is the closest, but aud is "https://github.com/acme"`},
		{`{"aud":"symkeep","repository_id":"43"}`, catalog.Grant{}, `rule b is the closest, but repository_id is "43"`},
		{`{"aud":"symkeep","owner":"secret"}`, catalog.Grant{}, `rule b is the closest, but repository_id is missing`},
	} {
		got, err := oidc.Match(rules, "https://ci", parse(t, tt.claims))
		if !reflect.DeepEqual(got, tt.want) || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.err) {
			t.Errorf("Match(%s) = %+v, %v, want %+v, %q", tt.claims, got, err, tt.want, tt.err)
		}
		if err != nil && (strings.Contains(errmsg.Line(err), "42") || strings.Contains(errmsg.Line(err), "99")) {
			t.Errorf("the error shows a value of a rule: %v", err)
		}
	}
	if _, err := oidc.Match(rules, "https://new", nil); err == nil || !strings.Contains(errmsg.Line(err), "trust add") {
		t.Errorf("issuer without a rule: %v", err)
	}
}

func TestJob(t *testing.T) {
	for text, want := range map[string]string{
		`{"repository":"acme/app","run_id":"4711","sub":"x"}`:                                                   "acme/app run 4711",
		`{"project_path":"acme/tools/app","pipeline_id":"12"}`:                                                  "acme/tools/app run 12",
		`{"organization_slug":"acme","pipeline_slug":"app","pipeline_id":"0184","build_number":3,"sub":"long"}`: "acme/app run 3",
		`{"sub":"job:7"}`: "job:7",
		`{}`:              "",
	} {
		if got := parse(t, text).Job(); got != want {
			t.Errorf("Job of %s = %q, want %q", text, got, want)
		}
	}
}

func FuzzIssuerOf(f *testing.F) {
	f.Add("e30.eyJpc3MiOiJodHRwczovL2NpIn0.e30")
	f.Add("..")
	f.Fuzz(func(t *testing.T, token string) {
		if issuer, err := oidc.IssuerOf(token); (err == nil) != (issuer != "") {
			t.Errorf("IssuerOf(%q) = %q, %v", token, issuer, err)
		}
	})
}

// If several rules differ in one claim, the error is about the rule that was probably meant.
func TestClosestRule(t *testing.T) {
	ann := parse(t, `{"aud":"web","email":"ann@example.org","roles":["reader"],"hasgroups":true}`)
	rules := map[string]catalog.JobRule{}
	for _, tt := range []struct{ id, audience, claim, value, want string }{
		{"a", "symkeep", "roles", "reader", "needs the client ID"},
		{"b", "web", "roles", "operator", `rule b is the closest, but roles is ["reader"]`},
		{"c", "web", "groups", "0a1b", "too many groups"},
	} {
		rules[tt.id] = catalog.JobRule{Issuer: "sso", Audience: tt.audience, Claims: map[string]string{tt.claim: tt.value}}
		if _, err := oidc.Match(rules, "sso", ann); err == nil || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("Match with rule %s = %v, want %q", tt.id, err, tt.want)
		}
	}
}
