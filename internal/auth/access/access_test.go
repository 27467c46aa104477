package access_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func TestSecrets(t *testing.T) {
	seen := map[string]bool{}
	for range 100 {
		for _, k := range []access.Kind{access.API, access.Debugger} {
			s := access.NewSecret(k)
			if got, err := access.ParseSecret(s); got != k || err != nil || seen[s] {
				t.Fatalf("ParseSecret(%q) = %q, %v", s, got, err)
			}
			seen[s] = true
		}
	}
	s := access.NewSecret(access.API)
	last := "0"
	if strings.HasSuffix(s, last) {
		last = "1"
	}
	for _, tt := range []struct{ text, want string }{
		{"", "must start with"},
		{"ghp_" + s[4:], "must start with"},
		{s[:20], "copied the whole token"},
		{s + "x", "copied the whole token"},
		{s[:len(s)-1] + last, "checksum"},
		{s[:10] + "-" + s[11:], "checksum"},
		{"skd_" + s[4:], "checksum"},
	} {
		_, err := access.ParseSecret(tt.text)
		if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) {
			t.Errorf("ParseSecret(%q) = %v, want an ErrInvalid with %q", tt.text, err, tt.want)
		}
		if len(tt.text) > 10 && strings.Contains(errmsg.Line(err), tt.text[4:]) {
			t.Errorf("error quotes the secret: %v", err)
		}
	}
}

func TestCanonical(t *testing.T) {
	debugger, api := access.NewSecret(access.Debugger), access.NewSecret(access.API)
	const mixed = "skd_OnlyForTests0123OnlyForTests01231y6uJI" // as earlier versions created them
	for text, want := range map[string]string{
		strings.ToUpper(debugger): debugger, strings.ToLower(debugger): debugger, api: api, mixed: mixed, "SKD_": "SKD_", "": "",
	} {
		if got := access.Canonical(text); got != want {
			t.Errorf("Canonical(%q) = %q, want %q", text, got, want)
		}
	}
	if _, err := access.ParseSecret(mixed); err != nil {
		t.Error(err)
	}
	if got := access.Redact(strings.ToUpper(debugger)); got != "SKD_..." {
		t.Errorf("Redact of a secret in upper case = %q", got)
	}
}

func FuzzParseSecret(f *testing.F) {
	f.Add(access.NewSecret(access.API))
	f.Add("skd_")
	f.Fuzz(func(t *testing.T, s string) {
		if k, err := access.ParseSecret(s); (err == nil) != (k != "") {
			t.Errorf("ParseSecret(%q) = %q, %v", s, k, err)
		}
	})
}

func TestCaller(t *testing.T) {
	if c := access.CallerOf(t.Context()); c.Token.Label != "" {
		t.Errorf("caller of a plain context = %+v", c)
	}
	ctx := access.WithCaller(t.Context(), access.Caller{Origin: catalog.Origin{User: "ann"}})
	if c := access.CallerOf(ctx); c.Origin.User != "ann" {
		t.Errorf("caller = %+v, want ann", c)
	}
}

func TestRedact(t *testing.T) {
	s := access.NewSecret(access.Debugger)
	for in, want := range map[string]string{
		"":                         "",
		"app.pdb/1/app.pdb":        "app.pdb/1/app.pdb",
		"http://h/t/" + s + "/a/b": "http://h/t/skd_.../a/b",
		`"Authorization: Bearer ` + s + `\r\nHost: h"`:              `"Authorization: Bearer ...\r\nHost: h"`,
		`authorization: basic eDpza3RfMTIz\r\n`:                     `authorization: basic ...\r\n`,
		"X-Symkeep-Token: " + access.NewSecret(access.API) + "\r\n": "X-Symkeep-Token: skt_...\r\n",
	} {
		if got := access.Redact(in); got != want {
			t.Errorf("Redact(%q) = %q, want %q", in, got, want)
		}
	}
}
