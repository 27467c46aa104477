package conns_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/symhttp/conns"
)

// makePFX returns a file in which another certificate comes before the certificate for name.
func makePFX(t *testing.T, enc *pkcs12.Encoder, name, password string) []byte {
	t.Helper()
	own, ownErr := tls.X509KeyPair(makeCertificate(t, name))
	other, otherErr := tls.X509KeyPair(makeCertificate(t, "authority"))
	pfx, err := enc.Encode(own.PrivateKey, other.Leaf, []*x509.Certificate{own.Leaf}, password)
	if err := errors.Join(ownErr, otherErr, err); err != nil {
		t.Fatal(err)
	}
	return pfx
}

func TestPFX(t *testing.T) {
	t.Parallel()
	pem, _ := makeCertificate(t, "symbols")
	aes := makePFX(t, pkcs12.Modern2023, "symbols", "pä")
	for _, tt := range []struct {
		name           string
		file           []byte
		password, want string
	}{
		{"AES", aes, "pä\r\n", ""},
		{"Triple DES, password in UTF-16", makePFX(t, pkcs12.LegacyDES, "symbols", "pä"), "\xff\xfep\x00\xe4\x00\r\x00\n\x00", ""},
		{"empty password", makePFX(t, pkcs12.LegacyRC2, "symbols", ""), "", ""},
		{"wrong password", aes, "other", "--tls-password-file"},
		{"no password", aes, "", "--tls-password-file"},
		{"cut", aes[:100], "pä", "expected a PFX file"},
		{"too large", make([]byte, 1<<20+1), "", "the limit is 1 MiB"},
		{"PEM", pem, "", "--tls-key is required"},
	} {
		file, password := filepath.Join(t.TempDir(), "cert"), ""
		os.WriteFile(file, tt.file, 0o600)
		if tt.password != "" {
			password = file + ".password"
			os.WriteFile(password, []byte(tt.password), 0o600)
		}
		f, err := conns.OpenPFX(file, password, slog.New(slog.DiscardHandler))
		if tt.want != "" || err != nil {
			if tt.want == "" || !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(errmsg.Line(err), tt.want) {
				t.Errorf("%s: OpenPFX = %v, want %q", tt.name, err, tt.want)
			}
		} else if c, _ := f.Certificate(nil); c.Leaf.Subject.CommonName != "symbols" || len(c.Certificate) != 2 || string(c.Certificate[0]) != string(c.Leaf.Raw) {
			t.Errorf("%s: %d certificates for %s, want 2, beginning with symbols", tt.name, len(c.Certificate), c.Leaf.Subject)
		}
	}
}

func TestPFXRenewal(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cert.pfx")
	os.WriteFile(file, makePFX(t, pkcs12.Modern2023, "old", ""), 0o600)
	f, err := conns.OpenPFX(file, "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	os.WriteFile(file, makePFX(t, pkcs12.Modern2023, "new", ""), 0o600)
	go f.Run(t.Context())
	f.Reload()
	eventually(t, "the new certificate is in use", func() bool {
		c, _ := f.Certificate(nil)
		return c.Leaf.Subject.CommonName == "new"
	})
}
