package peerapi

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A Kind is the protocol that a peer connection carries.
type Kind byte

// Kinds of peer connection.
const (
	KindRaft Kind = 1
	KindHTTP Kind = 2
)

// preambleSize is the length of the preamble, which opens every peer connection: "SYMK", version 1, the kind, ten zero bytes,
// and the 16 bytes of the cluster id. The id is zero if the sender has not joined a cluster. If the nodes have a cluster key,
// the preamble is sent inside TLS.
const preambleSize = 32

const preambleTimeout = 5 * time.Second

// ErrForeign says that the other end of a connection belongs to another cluster, or is not a node.
var ErrForeign = errors.New("not a peer of this cluster")

// ErrOtherCluster says that the other end of a connection is a member of another cluster. It wraps ErrForeign.
var ErrOtherCluster = fmt.Errorf("%w", ErrForeign)

// ErrHTTP says that an HTTP client has connected to the peer address.
var ErrHTTP = errors.New("sent HTTP without the peer preamble")

func preamble(kind Kind, cluster catalog.ClusterID) ([]byte, error) {
	b := make([]byte, preambleSize)
	copy(b, "SYMK")
	b[4], b[5] = 1, byte(kind)
	if cluster != "" {
		id, err := clusterBytes(cluster)
		if err != nil {
			return nil, err
		}
		copy(b[16:], id)
	}
	return b, nil
}

func clusterBytes(cluster catalog.ClusterID) ([]byte, error) {
	id, err := hex.DecodeString(strings.ReplaceAll(string(cluster), "-", ""))
	if err != nil || len(id) != 16 {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "cluster ID %.64q: not a UUID", cluster)
	}
	return id, nil
}

// ReadPreamble reads the preamble of an accepted connection within five seconds. joiner reports that the sender has no cluster
// yet. cluster is the cluster of this node. The error wraps ErrOtherCluster, ErrForeign or ErrHTTP if the sender is refused.
func ReadPreamble(conn net.Conn, cluster catalog.ClusterID) (kind Kind, joiner bool, err error) {
	var b [preambleSize]byte
	conn.SetReadDeadline(time.Now().Add(preambleTimeout))
	if _, err := io.ReadFull(conn, b[:]); err != nil {
		return 0, false, fmt.Errorf("peer %s: preamble: %w", conn.RemoteAddr(), err)
	}
	conn.SetReadDeadline(time.Time{})
	if method, _, ok := strings.Cut(string(b[:8]), " "); ok && slices.Contains([]string{"GET", "HEAD", "PUT", "POST"}, method) {
		return 0, false, fmt.Errorf("peer %s: %w", conn.RemoteAddr(), ErrHTTP)
	}
	if string(b[:4]) != "SYMK" || b[4] != 1 || [10]byte(b[6:16]) != [10]byte{} {
		return 0, false, fmt.Errorf("peer %s: the connection starts with %x, expected SYMK version 1: %w", conn.RemoteAddr(), b[:6], ErrForeign)
	}
	kind = Kind(b[5])
	if kind != KindRaft && kind != KindHTTP {
		return 0, false, fmt.Errorf("peer %s: unknown connection kind %d: %w", conn.RemoteAddr(), kind, ErrForeign)
	}
	if [16]byte(b[16:]) == [16]byte{} {
		return kind, true, nil
	}
	if ours, err := clusterBytes(cluster); err != nil || string(ours) != string(b[16:]) {
		return 0, false, fmt.Errorf("peer %s: belongs to cluster %x, but this node belongs to %q: %w", conn.RemoteAddr(), b[16:], cluster, ErrOtherCluster)
	}
	return kind, false, nil
}
