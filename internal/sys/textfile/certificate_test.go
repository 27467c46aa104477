package textfile_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"

	"symkeep/internal/sys/textfile"
)

func TestReadCertificates(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	want := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for form, content := range map[string][]byte{"DER": der, "PEM": want, "PEM in UTF-16": utf16(string(want))} {
		file := filepath.Join(t.TempDir(), "ca.cer")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := textfile.ReadCertificates(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("ReadCertificates(%s) = %q, %v, want %q", form, got, err, want)
		}
	}
}
