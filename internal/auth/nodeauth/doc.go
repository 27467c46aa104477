// Package nodeauth authenticates the nodes of a cluster to each other. They share one secret, the cluster key.
//
// Each node derives from it the key that encrypts gossip packets and the private key of the cluster's
// authority, and signs its own certificate with that at every start. Connections between nodes are TLS 1.3
// with client certificates. A node that has no key uses plain connections. HTTPS clients that do not support
// Ed25519 get a certificate of a second authority, which is also derived from the key.
//
// A Ring holds the key in use and, while a cluster changes from one key to the next, both. The absence of a
// key counts as a key here, Plain: so one sequence of steps secures a running cluster, undoes that, and
// replaces a key. Which member may speak is decided here; which member was removed is decided by the member
// table, in package node.
//
// All methods of Keys are safe for concurrent use.
package nodeauth
