package node

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"

	"symkeep/symhttp/conns"
)

// openCertificate reads the certificate of the public server, if the configuration names one.
func (n *Node) openCertificate() (err error) {
	switch {
	case n.cfg.TLSKey != "":
		n.certificate, err = conns.OpenCertificate(n.cfg.TLSCert, n.cfg.TLSKey, n.log)
	case n.cfg.TLSCert != "":
		n.certificate, err = conns.OpenPFX(n.cfg.TLSCert, n.cfg.TLSPasswordFile, n.log)
	}
	return err
}

// ReloadCertificate makes the node read the files of Config.TLSCert and Config.TLSKey now. The node also reads them by
// itself when they change.
func (n *Node) ReloadCertificate() {
	if n.certificate != nil {
		n.certificate.Reload()
	}
}

// runCertificate reads the certificate again each time its files change, until ctx ends.
func (n *Node) runCertificate(ctx context.Context) error {
	if n.certificate == nil {
		return nil
	}
	return n.certificate.Run(ctx)
}

// Secure reports whether this node has a cluster key, with which nodes authenticate each other. If such a node founds a
// cluster, clients of the cluster need tokens.
func (n *Node) Secure() bool { return n.keys.Ring().Secure() }

// ownCertificate returns the certificate for HTTPS clients if no other one was configured. Clients trust it if they trust
// security/ca.crt. A node without a cluster key has none.
func (n *Node) ownCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	host, _, _ := net.SplitHostPort(n.httpAdvertised)
	hosts := []string{host}
	for _, name := range n.cfg.HostNames {
		if net.ParseIP(name) != nil { // clients send a hostname in the handshake, but not the IP address of a load balancer
			hosts = append(hosts, name)
		}
	}
	return n.keys.Certificate(hello, hosts...)
}

// logWebAddress tells people where to open the web interface, and which fingerprint `symkeep login` has to show.
func (n *Node) logWebAddress() {
	page := url.URL{Scheme: "http", Host: n.httpAdvertised, Path: "/ui/"}
	if n.certificate != nil || n.Secure() {
		page.Scheme = "https"
	}
	log := n.log.With("node", n.name, "url", page.String())
	if n.certificate == nil && n.Secure() {
		log = log.With("fingerprint", n.keys.Fingerprint())
	}
	log.Info("web interface")
}
