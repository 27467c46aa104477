package textfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"io"
)

// ReadCertificates returns the content of a small file of certificates as PEM. The file may also have the binary form DER,
// which Windows exports by default.
func ReadCertificates(path string) ([]byte, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	certs, err := x509.ParseCertificates(raw)
	if err != nil {
		return io.ReadAll(NewReader(bytes.NewReader(raw)))
	}
	var text []byte
	for _, c := range certs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text, nil
}
