package oidc_test

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"symkeep/internal/auth/oidc"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
)

// TestVerifyForRules expects that a valid signature counts only for the rules that trust the same issuer and keys.
func TestVerifyForRules(t *testing.T) {
	issuer, other := oidctest.New(t), oidctest.New(t)
	rules := map[string]catalog.JobRule{ // they are tried in this order
		"1 discovered keys": {Issuer: issuer.URL},
		"2 other keys":      {Issuer: issuer.URL, KeysURL: other.URL + "/keys"},
		"3 other issuer":    {Issuer: other.URL},
		"4 discovered keys": {Issuer: issuer.URL},
	}
	v := oidc.NewVerifier(time.Now)
	for _, tt := range []struct {
		name, issuer, token string
		want                []string
	}{
		{"the issuer's key", issuer.URL, issuer.Token(nil), []string{"1 discovered keys", "4 discovered keys"}},
		{"the other key", issuer.URL, other.Token(map[string]any{"iss": issuer.URL}), []string{"2 other keys"}},
		{"the other issuer", other.URL, other.Token(nil), []string{"3 other issuer"}},
		{"a key that no rule of the issuer trusts", other.URL, issuer.Token(map[string]any{"iss": other.URL}), nil},
	} {
		claims, trusting, err := v.VerifyForRules(t.Context(), rules, tt.issuer, tt.token)
		if got := slices.Sorted(maps.Keys(trusting)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: trusted by %q, want %q", tt.name, got, tt.want)
		}
		isValid := len(tt.want) > 0
		if (err == nil) != isValid || (claims != nil) != isValid || errors.Is(err, catalog.ErrUnavailable) {
			t.Errorf("%s: claims = %v, error = %v, want a valid token: %t", tt.name, claims, err, isValid)
		}
	}
}
