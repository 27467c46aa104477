package nodeauth

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ErrOtherCluster is wrapped by the error about a connection from a member of another cluster.
var ErrOtherCluster = errmsg.New(nil, remedy.Say("check the --join addresses, and run `symkeep cluster check`"), "the node belongs to another cluster")

// ClaimedCluster returns the cluster that the certificate at the other end of conn names, or "" if there is none. It works without that
// cluster's key, so the result is not authenticated and must never grant access. The caller closes conn.
func ClaimedCluster(ctx context.Context, conn net.Conn, own catalog.ClusterID) (claimed catalog.ClusterID) {
	client := tls.Client(conn, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{protocol},
		ServerName:         string(own),
		InsecureSkipVerify: true, // VerifyConnection always ends the handshake
		VerifyConnection: func(cs tls.ConnectionState) error {
			if uris := cs.PeerCertificates[0].URIs; len(uris) == 1 && uris[0].Scheme == "symkeep" {
				claimed = catalog.ClusterID(uris[0].Host)
			}
			return errors.New("only the certificate was needed")
		},
	})
	_ = client.HandshakeContext(ctx)
	return claimed
}
