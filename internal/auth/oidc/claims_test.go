package oidc_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestNestedClaims(t *testing.T) {
	for _, tt := range []struct {
		claims, name, value string
		want                bool
	}{
		{`{"realm_access": {"roles": ["a", "reader"]}}`, "realm_access.roles", "reader", true},
		{`{"realm_access": {"roles": ["reader"]}}`, "roles", "reader", false},
		{`{"realm_access": {"roles": ["reader"]}}`, "realm_access", "roles", false},
		{`{"resource_access": {"web.example.org": {"roles": ["reader"]}}}`, "resource_access.web.example.org.roles", "reader", true},
		{`{"kubernetes.io": {"pod": {"name": "ci"}}}`, "kubernetes.io.pod.name", "ci", true},
		{`{"oidc.circleci.com/project-id": "7"}`, "oidc.circleci.com/project-id", "7", true},
		{`{"a.b": "1", "a": {"b": "2"}}`, "a.b", "2", false},
		{`{"urn:roles": {"reader": {"17": "example.org"}}}`, "urn:roles", "reader", true},
		{`{"urn:roles": [{"reader": {"17": "example.org"}}]}`, "urn:roles", "reader", true},
		{`{"urn:roles": {"reader": {"17": "example.org"}}}`, "urn:roles.reader.17", "example.org", true},
		{`{"roles": {"reader": true, "admin": false}}`, "roles", "reader", true},
		{`{"roles": {"reader": true, "admin": false}}`, "roles", "admin", false},
		{`{"roles": {"admin": {}}}`, "roles", "admin", false},
		{`{"a": "{\"b\": \"1\"}"}`, "a.b", "1", false},
	} {
		if got := parse(t, tt.claims).Has(tt.name, tt.value); got != tt.want {
			t.Errorf("%s has %s=%s: %t, want %t", tt.claims, tt.name, tt.value, got, tt.want)
		}
	}
}

// FuzzClaims expects that the first value of a listed claim can be used in a rule, unless two claims have the same name.
func FuzzClaims(f *testing.F) {
	f.Add(`{"a": {"b.c": ["d", {"e": true}]}, "exp": 1, "f": null}`)
	f.Fuzz(func(t *testing.T, text string) {
		var claims oidc.Claims
		if json.Unmarshal([]byte(text), &claims) != nil {
			return
		}
		for _, c := range claims.List() {
			mayBeAmbiguous := strings.Count(c.Name, ".") > 0 && strings.Contains(text, ".") || strings.Contains(text, `""`) || strings.Contains(text, `\`)
			if len(c.Values) > 0 && !claims.Has(c.Name, c.Values[0]) && !mayBeAmbiguous {
				t.Errorf("%s lists %+v, but does not have it", text, c)
			}
		}
	})
}

func TestLoginAdvice(t *testing.T) {
	rules := map[string]catalog.JobRule{"a": {Issuer: "https://ci", Audience: oidc.Audience, Claims: map[string]string{"groups": "dev"}}}
	for claims, want := range map[string]string{
		`{"aud":"symkeep","exp":1,"memberOf":["dev"],"realm":{"roles":["a"]}}`: "groups is missing (received: aud, memberOf, realm.roles)",
		`{"aud":"api://AzureADTokenExchange","groups":"dev"}`:                  "`--audience api://AzureADTokenExchange`",
	} {
		if _, err := oidc.Match(rules, "https://ci", parse(t, claims)); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("Match(%s) = %v, want %q", claims, err, want)
		}
	}
	issuer := oidctest.New(t)
	_, rest, _ := strings.Cut(issuer.Token(nil), ".")
	token := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256"}`)) + "." + rest
	if _, err := oidc.NewVerifier(time.Now).Verify(t.Context(), oidc.Signer{Issuer: issuer.URL}, token); err == nil || !strings.Contains(errmsg.Line(err), "select a signing key") {
		t.Errorf("Verify of a token with HS256 = %v, want advice", err)
	}
}
