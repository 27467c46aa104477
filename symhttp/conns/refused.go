package conns

import (
	"crypto/tls"
	"net/netip"
	"slices"
)

// OnRefusal sets a function that gets the address of each client that has received the certificate and left without a request. That is
// the only sign of a refused certificate, because clients with GnuTLS verify it after the handshake, and send no error. Browsers do not
// count, because they open spare connections. Call OnRefusal after Public, and before the server runs.
func (c *Conns) OnRefusal(refused func(client netip.Addr)) {
	certificate := c.tls.GetCertificate
	if certificate == nil {
		return
	}
	c.refused = refused
	c.tls.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := certificate(hello)
		hello.Conn.(*recordConn).mayRefuse = cert != nil && !slices.ContainsFunc(hello.Extensions, ofBrowser)
		return cert, err
	}
}

// ofBrowser reports whether an extension is typical of browsers: a GREASE value (RFC 8701), or encrypted_client_hello.
func ofBrowser(extension uint16) bool { return extension&0x0f0f == 0x0a0a || extension == 0xfe0d }

// reportRefusal is called when a connection ends before its first request.
func (c *Conn) reportRefusal() {
	if l := c.secure.Load(); l != nil && l.out.mayRefuse {
		c.server.refused(c.client)
	}
}
