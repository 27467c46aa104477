package conns

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"software.sslmate.com/src/go-pkcs12"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/textfile"
)

// maxPFX is the size limit for a PFX file, in bytes.
const maxPFX = 1 << 20

// OpenPFX is OpenCertificate for a PKCS #12 file, as exported by Windows. Leave passwordFile empty if there is no password.
func OpenPFX(file, passwordFile string, log *slog.Logger) (*CertificateFiles, error) {
	return openCertificate(&CertificateFiles{cert: file, password: passwordFile, log: log})
}

// pfxContents returns the PFX file and its password.
func (f *CertificateFiles) pfxContents() (read [2][]byte, err error) {
	file, err := durable.Open(f.cert)
	if err != nil {
		return read, fmt.Errorf("tls-cert: %w", err)
	}
	defer file.Close()
	read[0], err = io.ReadAll(io.LimitReader(file, maxPFX+1))
	if err != nil {
		return read, fmt.Errorf("tls-cert: %w", err)
	}
	if f.password == "" {
		return read, nil
	}
	lines, err := textfile.ReadLines(f.password)
	if err != nil {
		return read, fmt.Errorf("tls-password-file: %w", err)
	}
	password, err := textfile.Secret(lines)
	if err != nil {
		return read, fmt.Errorf("tls-password-file %s: %w", f.password, err)
	}
	read[1] = []byte(password)
	return read, nil
}

func isPEM(data []byte) bool { return bytes.Contains(data, []byte("-----BEGIN ")) }

func parsePFX(data []byte, password string) (*tls.Certificate, error) {
	if len(data) > maxPFX {
		return nil, fmt.Errorf("the file is too large for a PFX file: the limit is %d MiB", maxPFX>>20)
	}
	key, first, others, err := pkcs12.DecodeChain(data, password)
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, errmsg.New(nil, remedy.Say("save it in a file, and pass that file with --tls-password-file"), "the password is wrong or missing")
	case err != nil && isPEM(data):
		return nil, errors.New("this is a PEM file, so --tls-key is required")
	case err != nil:
		return nil, fmt.Errorf("expected a PFX file with one private key, or a PEM file together with --tls-key: %.100v", err)
	}
	// The certificates in the file are unordered, but TLS requires each one to precede its issuer.
	rest := append(others, first)
	next := slices.IndexFunc(rest, func(c *x509.Certificate) bool { return matchesKey(c, key) })
	if next < 0 {
		return nil, errmsg.New(nil, remedy.Say("export the file again"), "none of the certificates in the file matches its private key")
	}
	chain := &tls.Certificate{PrivateKey: key, Leaf: rest[next]}
	for len(rest) > 0 {
		last := rest[next]
		chain.Certificate = append(chain.Certificate, last.Raw)
		rest = slices.Delete(rest, next, next+1)
		issuer := slices.IndexFunc(rest, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
		next = max(issuer, 0) // if the issuer is missing, continue with any certificate
	}
	return chain, nil
}

func matchesKey(c *x509.Certificate, key crypto.PrivateKey) bool {
	signer, isSigner := key.(crypto.Signer)
	public, isComparable := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return isSigner && isComparable && public.Equal(signer.Public())
}
