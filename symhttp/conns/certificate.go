package conns

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// certificateEvery is how often the files are read to see if they have changed. File notifications are not enough: Kubernetes
// replaces a mounted secret by changing a symbolic link to its directory.
const certificateEvery = 2 * time.Second

// CertificateFiles are a certificate with its chain, and a key, in two PEM files or one PFX file. If the files change, the new
// certificate is used.
type CertificateFiles struct {
	cert, key string // key is empty for a PFX file
	password  string // file with the password of a PFX file; may be empty
	log       *slog.Logger
	now       atomic.Pointer[tls.Certificate]
	reload    chan struct{}

	read    [2][]byte // the last contents
	used    [2][]byte // the contents of the certificate in use
	refused bool      // the last contents are no certificate, and this was logged
}

// OpenCertificate reads both files. Errors wrap catalog.ErrInvalid.
func OpenCertificate(cert, key string, log *slog.Logger) (*CertificateFiles, error) {
	return openCertificate(&CertificateFiles{cert: cert, key: key, log: log})
}

func openCertificate(f *CertificateFiles) (*CertificateFiles, error) {
	f.reload = make(chan struct{}, 1)
	var err error
	if f.read, err = f.contents(); err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
	}
	c, err := f.parse(f.read)
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
	}
	f.use(c)
	return f, nil
}

// Certificate returns the latest good certificate, for Conns.Public.
func (f *CertificateFiles) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return f.now.Load(), nil
}

// Expires returns when the certificate in use expires.
func (f *CertificateFiles) Expires() time.Time { return f.now.Load().Leaf.NotAfter }

// HasName reports whether the certificate in use is valid for a host name.
func (f *CertificateFiles) HasName(name string) bool {
	return f.now.Load().Leaf.VerifyHostname(name) == nil
}

// Reload makes Run read the files now. It returns at once.
func (f *CertificateFiles) Reload() {
	select {
	case f.reload <- struct{}{}:
	default:
	}
}

// Run reads the files again when they change, until ctx ends.
func (f *CertificateFiles) Run(ctx context.Context) error {
	tick := time.NewTicker(certificateEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-f.reload:
			f.refused = false
		case <-tick.C:
		}
		f.refresh()
	}
}

// refresh reads the files and uses the certificate if it is valid. The two files may be replaced one after the other, so an invalid
// pair is logged only if it is still the same at the next refresh. It is logged once.
func (f *CertificateFiles) refresh() {
	read, err := f.contents()
	same := bytes.Equal(read[0], f.read[0]) && bytes.Equal(read[1], f.read[1])
	f.read, f.refused = read, f.refused && same
	if err == nil && bytes.Equal(read[0], f.used[0]) && bytes.Equal(read[1], f.used[1]) {
		return // a PFX file is expensive to decrypt
	}
	var c *tls.Certificate
	if err == nil {
		c, err = f.parse(read)
	}
	if err == nil && time.Now().After(c.Leaf.NotAfter) && c.Leaf.NotAfter.Before(f.Expires()) {
		err = fmt.Errorf("tls-cert %s: expired at %s", f.cert, c.Leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	switch {
	case err == nil:
		f.use(c)
	case same && !f.refused:
		f.refused = true
		f.log.Error("rejected the new TLS certificate, still using the old one", "err", err, "expires", f.now.Load().Leaf.NotAfter)
	}
}

// use serves c from now on.
func (f *CertificateFiles) use(c *tls.Certificate) {
	f.now.Store(c)
	f.used = f.read
	level, msg := slog.LevelInfo, "TLS certificate loaded"
	if time.Now().After(c.Leaf.NotAfter) {
		level, msg = slog.LevelError, "TLS certificate has expired"
	}
	f.log.Log(context.Background(), level, msg, "file", f.cert, "names", c.Leaf.DNSNames, "expires", c.Leaf.NotAfter)
}

func (f *CertificateFiles) contents() (read [2][]byte, err error) {
	if f.key == "" {
		return f.pfxContents()
	}
	for i, path := range []string{f.cert, f.key} {
		if read[i], err = textfile.ReadSmall(path); err != nil {
			return read, fmt.Errorf("%s: %w", []string{"tls-cert", "tls-key"}[i], err)
		}
	}
	return read, nil
}

// parse reads the certificate and its key.
func (f *CertificateFiles) parse(read [2][]byte) (*tls.Certificate, error) {
	if f.key == "" {
		c, err := parsePFX(read[0], string(read[1]))
		if err != nil {
			return nil, fmt.Errorf("tls-cert %s: %w", f.cert, err)
		}
		return c, nil
	}
	c, err := tls.X509KeyPair(read[0], read[1])
	if err == nil {
		return &c, nil
	}
	text, hint := strings.TrimPrefix(err.Error(), "tls: "), ""
	switch {
	case strings.Contains(text, "does not match"):
		hint = "the server certificate must come first in the file"
	case !isPEM(read[0]):
		hint = "for a PFX file, omit --tls-key and use --tls-password-file"
	case bytes.Contains(read[1], []byte("ENCRYPTED")):
		hint = "the key is encrypted, so remove its passphrase with `openssl pkey`"
	}
	return nil, errmsg.New(nil, remedy.Say("%s", hint), "tls-cert %s, tls-key %s: %s", f.cert, f.key, text)
}
