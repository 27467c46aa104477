package nodeauth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"

	"symkeep/internal/catalog"
)

// A browserAuthority signs certificates for HTTPS clients that do not support Ed25519, such as browsers and Windows.
// Nodes do not accept its certificates from each other.
//
// The authority and its certificates depend only on the cluster key. A browser ties an accepted warning to one
// certificate, so the warning does not return after a restart. Firefox refuses two different certificates with the
// same issuer and serial number, so a change to a template also needs other serial numbers.
type browserAuthority struct {
	cert      *x509.Certificate
	key, leaf *ecdsa.PrivateKey
}

func (k Key) browserAuthority() (*browserAuthority, error) {
	a := &browserAuthority{key: k.deriveECDSA("symkeep browser authority"), leaf: k.deriveECDSA("symkeep browser certificate")}
	public, err := a.key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	template := authorityTemplate(authorityPrefix+k.String()+" for browsers", public)
	a.cert, err = create(template, template, a.key.Public(), deterministic{a.key})
	return a, err
}

// sign returns a certificate of a node for its hosts, which are names and IP addresses.
func (a *browserAuthority) sign(node catalog.NodeID, hosts []string) (*tls.Certificate, error) {
	serial := sha256.Sum256(fmt.Appendf(nil, "%s %q", node, hosts))
	leaf, err := create(nodeTemplate(new(big.Int).SetBytes(serial[:16]), node, hosts), a.cert, a.leaf.Public(), deterministic{a.key})
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw, a.cert.Raw}, PrivateKey: a.leaf, Leaf: leaf}, nil
}

// deriveECDSA returns a key on P-256 for one purpose. It does not use ecdsa.GenerateKey, whose result for the same
// random bytes may differ between calls and Go versions. Source: FIPS 186-5 appendix A.2.2, rejection sampling.
func (k Key) deriveECDSA(label string) *ecdsa.PrivateKey {
	for attempt := 0; ; attempt++ {
		key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), k.derive(fmt.Sprintf("%s %d", label, attempt), 32))
		if err == nil { // one of 2^32 values is too large
			return key
		}
	}
}

// deterministic signs as RFC 6979 describes, so the same input always gets the same signature.
type deterministic struct{ key *ecdsa.PrivateKey }

// Public implements crypto.Signer.
func (d deterministic) Public() crypto.PublicKey { return d.key.Public() }

// Sign implements crypto.Signer.
func (d deterministic) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	return d.key.Sign(nil, digest, opts)
}
