package node

import (
	"context"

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
