package nodeauth

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// Fingerprint returns the SHA-256 of a certificate, as 64 hex digits in lower case.
func Fingerprint(cert *x509.Certificate) string { return fmt.Sprintf("%x", sha256.Sum256(cert.Raw)) }

// ParseFingerprint returns a fingerprint in the form of Fingerprint. It also accepts upper case, colons and blanks, as
// openssl and browsers print them. Errors wrap catalog.ErrInvalid.
func ParseFingerprint(s string) (string, error) {
	b, err := hex.DecodeString(strings.Join(strings.Fields(strings.ReplaceAll(s, ":", " ")), ""))
	if err != nil || len(b) != sha256.Size {
		return "", errmsg.Errorf(catalog.ErrInvalid, "fingerprint %.100q: expected 64 hex digits", s)
	}
	return hex.EncodeToString(b), nil
}

// Fingerprint identifies the authority that `symkeep login` sees at this node. It is empty if the node has no key.
func (k *Keys) Fingerprint() string {
	if a := k.current.Load().public; a != nil {
		return Fingerprint(a.cert)
	}
	return ""
}

// authorityPrefix begins the name of every authority of a cluster.
const authorityPrefix = "symkeep cluster "

// IsAuthority reports whether a certificate has the name of a cluster's authority. It verifies nothing.
func IsAuthority(cert *x509.Certificate) bool {
	return strings.HasPrefix(cert.Subject.CommonName, authorityPrefix)
}

// Authorities returns the content of AuthorityFile. It is empty if the node has no key.
func (k *Keys) Authorities() string { return string(k.current.Load().bundle) }
