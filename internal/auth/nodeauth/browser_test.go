package nodeauth_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

// Hellos of two kinds of HTTPS clients.
var (
	ofBrowser = &tls.ClientHelloInfo{ServerName: "symbols.example.org", SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.PSSWithSHA256}}
	ofOpenSSL = &tls.ClientHelloInfo{ServerName: "symbols.example.org", SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.Ed25519}}
)

// fixedRing returns the key for which an earlier version wrote testdata/earlier.crt.
func fixedRing(t *testing.T) nodeauth.Ring {
	t.Helper()
	r, err := nodeauth.ParseRing(strings.Repeat("0123456789abcdef", 4))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func authorityPath(k *nodeauth.Keys) string {
	return filepath.Join(filepath.Dir(k.Path()), nodeauth.AuthorityFile)
}

func certificateFor(t *testing.T, k *nodeauth.Keys, hello *tls.ClientHelloInfo) *tls.Certificate {
	t.Helper()
	c, err := k.Certificate(hello, "10.1.2.3")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// verify returns the error of a client that trusts the authorities in a file.
func verify(c *tls.Certificate, file []byte, host string) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(file)
	_, err := c.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host})
	return err
}

// TestAuthoritiesNeverChange compares with files that people have copied and imported. They must fit all nodes, also those
// that were built with another version of Go.
func TestAuthoritiesNeverChange(t *testing.T) {
	want := append(readFile(t, "testdata/browsers.crt"), readFile(t, "testdata/earlier.crt")...)
	for _, id := range []catalog.NodeID{nodeA, nodeB} {
		if got := readFile(t, authorityPath(member(t, id, cluster, fixedRing(t)))); !bytes.Equal(got, want) {
			t.Errorf("ca.crt of node %s:\n%s\nwant:\n%s", id, got, want)
		}
	}
	const accepted = "8d963393d342bd37de59568f8c5945080cf857603cb2d4fcb49760d7554f315a" // browsers remember it
	leaf := certificateFor(t, member(t, nodeA, cluster, fixedRing(t)), ofBrowser).Leaf
	if got := fmt.Sprintf("%x", sha256.Sum256(leaf.Raw)); got != accepted {
		t.Errorf("SHA-256 of the certificate for browsers = %s, want %s", got, accepted)
	}
}

func TestKindOfCertificate(t *testing.T) {
	k := member(t, nodeA, cluster, fixedRing(t))
	file := readFile(t, authorityPath(k))
	first, _ := pem.Decode(file)
	for name, tt := range map[string]struct {
		hello *tls.ClientHelloInfo
		file  []byte
		want  x509.PublicKeyAlgorithm
	}{
		"browser":                         {ofBrowser, file, x509.ECDSA},
		"import of the first certificate": {ofBrowser, pem.EncodeToMemory(first), x509.ECDSA},
		"OpenSSL":                         {ofOpenSSL, file, x509.Ed25519},
		"file of an earlier version":      {ofOpenSSL, readFile(t, "testdata/earlier.crt"), x509.Ed25519},
	} {
		c := certificateFor(t, k, tt.hello)
		if c.Leaf.PublicKeyAlgorithm != tt.want {
			t.Errorf("%s: key is %v, want %v", name, c.Leaf.PublicKeyAlgorithm, tt.want)
		}
		for _, host := range []string{tt.hello.ServerName, "10.1.2.3"} {
			if err := verify(c, tt.file, host); err != nil {
				t.Errorf("%s, as %s: %v", name, host, err)
			}
		}
	}
}

// TestSerialNumbers expects that different certificates have different numbers, because Firefox refuses them otherwise.
func TestSerialNumbers(t *testing.T) {
	seen := map[string]bool{}
	for _, id := range []catalog.NodeID{nodeA, nodeB} {
		k := member(t, id, cluster, fixedRing(t))
		for _, name := range []string{"", "a", "b"} {
			seen[certificateFor(t, k, &tls.ClientHelloInfo{ServerName: name}).Leaf.SerialNumber.String()] = true
		}
	}
	if len(seen) != 6 {
		t.Errorf("6 certificates have %d serial numbers", len(seen))
	}
}

// TestBrowserDuringRotation expects that browsers get certificates of the old key until the change has ended.
func TestBrowserDuringRotation(t *testing.T) {
	before, after := fixedRing(t), nodeauth.Single(nodeauth.NewKey())
	changing, err := nodeauth.ParseRing(strings.TrimSpace(before.Secret()) + " accept\n" + after.Secret())
	if err != nil {
		t.Fatal(err)
	}
	old, k := readFile(t, "testdata/browsers.crt"), member(t, nodeA, cluster, changing)
	both := readFile(t, authorityPath(k))
	if err := verify(certificateFor(t, k, ofBrowser), old, "10.1.2.3"); err != nil {
		t.Errorf("during the change, with the old file: %v", err)
	}
	if err := k.Change(after); err != nil {
		t.Fatal(err)
	}
	c := certificateFor(t, k, ofBrowser)
	if verify(c, old, "10.1.2.3") == nil {
		t.Error("after the change, the old key still signs")
	}
	if err := verify(c, both, "10.1.2.3"); err != nil {
		t.Errorf("after the change, with a file that was copied during it: %v", err)
	}
}
