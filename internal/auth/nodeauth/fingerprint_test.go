package nodeauth_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

// ofEarlier is the output of `openssl x509 -noout -fingerprint -sha256 -in testdata/earlier.crt`.
const ofEarlier = "88:D9:6C:0C:04:EE:08:95:C9:B9:46:09:D5:83:F7:B5:0E:94:60:E7:6F:05:21:A0:30:66:90:A1:D6:3B:D9:80"

func TestFingerprint(t *testing.T) {
	want := member(t, nodeA, cluster, fixedRing(t)).Fingerprint()
	for _, s := range []string{want, ofEarlier, strings.ReplaceAll(ofEarlier, ":", " ") + "\r\n"} {
		if got, err := nodeauth.ParseFingerprint(s); got != want || err != nil {
			t.Errorf("ParseFingerprint(%q) = %q, %v, want %q", s, got, err, want)
		}
	}
	for _, s := range []string{"", want[:40], want + "00", "x" + want[1:]} {
		if _, err := nodeauth.ParseFingerprint(s); !errors.Is(err, catalog.ErrInvalid) {
			t.Errorf("ParseFingerprint(%q) error = %v, want ErrInvalid", s, err)
		}
	}
	if got := member(t, nodeA, cluster, nodeauth.Single(nodeauth.Plain)).Fingerprint(); got != "" {
		t.Errorf("fingerprint without a key = %q, want none", got)
	}
}

func FuzzParseFingerprint(f *testing.F) {
	f.Add(ofEarlier)
	f.Fuzz(func(t *testing.T, s string) {
		if first, err := nodeauth.ParseFingerprint(s); err == nil {
			if second, err := nodeauth.ParseFingerprint(first); second != first {
				t.Errorf("ParseFingerprint(%q) = %q, %v, want the same", first, second, err)
			}
		}
	})
}
