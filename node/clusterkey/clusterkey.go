// Package clusterkey chooses the cluster key with which a node starts: the key in its data directory, the key that its
// configuration names, a new key, or none.
//
// Package internal/auth/nodeauth uses the key. Package node/membership changes the key of a running cluster.
package clusterkey

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
)

// A Config has the flags of a node on which the cluster key depends.
type Config struct {
	DataDir              string
	PeerAddr, GossipAddr string
	File, Text           string // key for joining a cluster: the name of a file, or its text
	Secure               bool   // use a key even if no other host can reach this node
	Insecure             bool   // use no key even if other hosts can reach this node
	Founds               bool   // a node that is in no cluster founds one
}

// Reachable reports whether other hosts can reach the peer address or the gossip address.
func (c Config) Reachable() bool {
	return slices.ContainsFunc([]string{c.PeerAddr, c.GossipAddr}, func(addr string) bool {
		host, _, err := net.SplitHostPort(addr)
		return err == nil && !catalog.IsLoopback(host)
	})
}

// Check returns an error if this node needs a cluster key to join its first cluster and the configuration names none, or if
// that key is not valid. It changes nothing.
func (c Config) Check() error {
	for _, name := range []string{"cluster-id", filepath.Join("security", nodeauth.KeyFile)} {
		if _, err := os.Stat(filepath.Join(c.DataDir, name)); err == nil {
			return nil // Open decides
		}
	}
	key, err := c.configuredKey()
	if err != nil || key != nil || c.Insecure || c.Founds || !c.Secure && !c.Reachable() {
		return err
	}
	return fmt.Errorf("this node needs the cluster key to join a cluster: "+
		"copy security/cluster.key from a member's data directory and pass it with --cluster-key-file; if the cluster has no key, "+
		"use --insecure-cluster; to create a new cluster, use --new-cluster: %w", catalog.ErrInvalid)
}

// configuredKey returns the key that the configuration names, or nil if it names none.
func (c Config) configuredKey() (*nodeauth.Ring, error) {
	var text io.Reader = strings.NewReader(c.Text)
	from := "SYMKEEP_CLUSTER_KEY"
	if c.File != "" {
		f, err := os.Open(c.File)
		if err != nil {
			return nil, fmt.Errorf("cluster-key-file: %v: %w", err, catalog.ErrInvalid)
		}
		defer f.Close()
		text, from = f, "cluster-key-file "+c.File
	} else if c.Text == "" {
		return nil, nil
	}
	r, err := nodeauth.ReadRing(text)
	if err == nil && !r.Newest().Secure() {
		err = nodeauth.ErrBadKey
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	if c.Founds {
		r = r.Newest()
	} else {
		r = r.Joining()
	}
	return &r, nil
}

// A Node describes the node that uses the keys.
type Node struct {
	ID      catalog.NodeID
	Cluster func() catalog.ClusterID // empty before it joins one
	Member  bool                     // the node has been in a cluster, because its catalog lists members
}

// Open reads the keys in the data directory. If the node has not been in a cluster, Open stores the key that the
// configuration names. If there is none and the node founds a cluster that other hosts can reach, it creates a new key.
// Errors about flags wrap catalog.ErrInvalid.
func Open(c Config, n Node, log *slog.Logger) (*nodeauth.Keys, error) {
	dir, err := filepath.Abs(filepath.Join(c.DataDir, "security"))
	if err != nil {
		return nil, err
	}
	keys, err := nodeauth.Load(dir, n.ID, n.Cluster)
	if err != nil {
		return nil, fmt.Errorf("%w; restore the file, or copy it from another member", err)
	}
	if err := keys.UpdateAuthorityFile(); err != nil { // a node with a full disk has to start
		log.Warn("security/ca.crt is outdated and cannot be written: copy it from another node", "err", err)
	}
	if n.Member {
		return keys, c.checkMember(keys, log)
	}
	given, err := c.configuredKey()
	if err != nil {
		return nil, err
	}
	switch {
	case given != nil && (n.Cluster() == "" || !keys.Ring().Secure()):
		return keys, keys.Change(*given) // an earlier start may have been given a wrong key
	case keys.Ring().Secure():
		return keys, nil
	case c.Insecure:
		log.Warn("nodes do not authenticate each other, so anyone who can reach the peer and gossip ports can read and change all data; run `symkeep cluster secure` to fix this")
		return keys, nil
	case !c.Reachable() && !c.Secure:
		return keys, nil
	}
	if err := keys.Change(nodeauth.Single(nodeauth.NewKey())); err != nil {
		return nil, err
	}
	log.Info("created a cluster key: copy this file to each joining node and pass it with --cluster-key-file", "path", keys.Path())
	return keys, nil
}

// checkMember returns an error or logs a message if the flags of a node that has been in a cluster do not fit its keys. It
// does not change the keys.
func (c Config) checkMember(keys *nodeauth.Keys, log *slog.Logger) error {
	switch {
	case keys.Ring().Secure():
		if c.Insecure {
			log.Info("ignoring --insecure-cluster because this cluster has a key")
		}
	case c.Reachable() && !c.Insecure:
		return fmt.Errorf("peer-addr %q or gossip-addr %q is reachable from other hosts, but this node has no cluster key: if other members have a key, copy it to %s; "+
			"if not, start the node with --insecure-cluster, then run `symkeep cluster secure`: %w", c.PeerAddr, c.GossipAddr, keys.Path(), catalog.ErrInvalid)
	case c.Secure || c.File != "" || c.Text != "":
		log.Warn("ignoring --secure and --cluster-key-file because this node belongs to a cluster without a key: run `symkeep cluster secure`, or copy the key if other members have one", "path", keys.Path())
	case c.Reachable():
		log.Warn("nodes do not authenticate each other: run `symkeep cluster secure` (no restart is needed)")
	}
	return nil
}
