package nodeauth

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

// Certificates are valid at any time that a clock may show: a leaked key is replaced, not waited for. RFC 5280
// section 4.1.2.5 names the end as the one of certificates without an expiration date.
var (
	validFrom  = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	validUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// An authority signs the certificates of nodes. It is the same on every node that has the key.
type authority struct {
	of   Key
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

func (k Key) authority() (*authority, error) {
	priv := ed25519.NewKeyFromSeed(k.derive("symkeep cluster authority", ed25519.SeedSize))
	template := authorityTemplate(authorityPrefix+k.String(), priv.Public().(ed25519.PublicKey))
	cert, err := create(template, template, priv.Public(), priv) // Ed25519 uses no randomness
	return &authority{k, cert, priv}, err
}

// sign returns a certificate of a node, for peers by its URI and for HTTPS clients by its hosts, which are names
// and IP addresses.
func (a *authority) sign(key ed25519.PrivateKey, cluster catalog.ClusterID, node catalog.NodeID, hosts []string) (*tls.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	template := nodeTemplate(serial, node, hosts)
	template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	template.URIs = []*url.URL{{Scheme: "symkeep", Host: string(cluster), Path: "/" + string(node)}}
	leaf, err := create(template, a.cert, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw, a.cert.Raw}, PrivateKey: key, Leaf: leaf}, nil
}

// authorityTemplate describes an authority with an encoded public key. It sets the id of the key as in RFC 7093
// section 2, because the default of crypto/x509 depends on the Go version.
func authorityTemplate(name string, public []byte) *x509.Certificate {
	id := sha256.Sum256(public)
	return &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: name},
		SubjectKeyId:          id[:20],
		NotBefore:             validFrom,
		NotAfter:              validUntil,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
	}
}

// nodeTemplate describes the certificate of an HTTPS server.
func nodeTemplate(serial *big.Int, node catalog.NodeID, hosts []string) *x509.Certificate {
	template := &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: "symkeep node " + string(node)},
		NotBefore:             validFrom,
		NotAfter:              validUntil,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if h != "" {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	return template
}

// create signs a certificate.
func create(template, issuer *x509.Certificate, public crypto.PublicKey, signer crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, public, signer)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// PEM returns a certificate as the text of a .crt file.
func PEM(cert *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
}

// errOtherKey says that a certificate is not of an accepted key.
var errOtherKey = errors.New("different cluster key")

// identify returns whose certificate the other end has shown, and which authority signed it.
func identify(cs tls.ConnectionState, trusted []*authority) (catalog.ClusterID, catalog.NodeID, *authority, error) {
	if len(cs.PeerCertificates) == 0 {
		return "", "", nil, errOtherKey
	}
	leaf := cs.PeerCertificates[0]
	for _, a := range trusted {
		roots := x509.NewCertPool()
		roots.AddCert(a.cert)
		_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, CurrentTime: validFrom.Add(time.Hour)})
		if err != nil {
			continue
		}
		if len(leaf.URIs) != 1 || leaf.URIs[0].Scheme != "symkeep" {
			return "", "", nil, fmt.Errorf("the certificate of %q contains no node ID", leaf.Subject.CommonName)
		}
		u := leaf.URIs[0]
		return catalog.ClusterID(u.Host), catalog.NodeID(strings.TrimPrefix(u.Path, "/")), a, nil
	}
	return "", "", nil, errOtherKey
}
