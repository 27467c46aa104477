package datadir

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A KeyConfig has the flags of a node on which the cluster key depends.
type KeyConfig struct {
	DataDir              string
	HTTPAddr             string
	PeerAddr, GossipAddr string
	File, Text           string // key for joining a cluster: the name of a file, or its text
	Secure               bool   // use a key even if no other host can reach this node
	Insecure             bool   // use no key even if other hosts can reach this node
	Founds               bool   // a node that is in no cluster founds one
}

// Reachable reports whether other hosts can reach the peer address or the gossip address.
func (c KeyConfig) Reachable() bool { return isReachable(c.PeerAddr) || isReachable(c.GossipAddr) }

func isReachable(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && !catalog.IsLoopback(host)
}

// WantsKey reports whether a node with this configuration has a key and requires tokens if it is the only member of its cluster.
func (c KeyConfig) WantsKey() bool {
	asked := c.Secure || c.File != "" || c.Text != ""
	return !c.Insecure && (asked || c.Reachable() || isReachable(c.HTTPAddr))
}

// Check returns an error if this node needs a cluster key to join its first cluster and the configuration names none, or if
// that key is not valid. It changes nothing.
func (c KeyConfig) Check() error {
	for _, name := range []string{"cluster-id", filepath.Join("security", nodeauth.KeyFile)} {
		if _, err := os.Stat(filepath.Join(c.DataDir, name)); err == nil {
			return nil // OpenKeys decides
		}
	}
	key, err := c.configuredKey()
	if err != nil || key != nil || c.Insecure || c.Founds || !c.Secure && !c.Reachable() {
		return err
	}
	return errmsg.New(catalog.ErrInvalid, remedy.Say("copy security/cluster.key from a member's data directory, and pass it with --cluster-key-file"),
		"this node needs the cluster key to join a cluster (--new-cluster would create one, and --insecure-cluster join one without a key)")
}

// configuredKey returns the key that the configuration names, or nil if it names none.
func (c KeyConfig) configuredKey() (*nodeauth.Ring, error) {
	var text io.Reader = strings.NewReader(c.Text)
	from := "SYMKEEP_CLUSTER_KEY"
	if c.File != "" {
		f, err := os.Open(c.File)
		if err != nil {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "cluster-key-file: %v", err)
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

// A KeyUser describes the node that uses the keys.
type KeyUser struct {
	ID      catalog.NodeID
	Cluster func() catalog.ClusterID // empty before it joins one
	Member  bool                     // the node has been in a cluster, because its catalog lists members
	Single  bool                     // it is the only one

	// CheckJoin returns an error if the join addresses lead to another cluster, whose key a single node must not store. It may be nil.
	CheckJoin func() error
}

// OpenKeys reads the keys in the data directory. If the node has not been in a cluster, or is its only member, OpenKeys stores the key that
// the configuration names. If there is none and other hosts can reach such a node, it creates a new key.
// Errors about flags wrap catalog.ErrInvalid.
func OpenKeys(c KeyConfig, n KeyUser, log *slog.Logger) (*nodeauth.Keys, *Confinement, error) {
	dir, err := filepath.Abs(filepath.Join(c.DataDir, "security"))
	if err != nil {
		return nil, nil, err
	}
	keys, err := nodeauth.Load(dir, n.ID, n.Cluster)
	if err != nil {
		return nil, nil, errmsg.Advise(err, remedy.Say("restore the file, or copy it from another member"))
	}
	if err := keys.UpdateAuthorityFile(); err != nil { // a node with a full disk has to start
		log.Warn("security/ca.crt is outdated and cannot be written: copy it from another node", "err", err)
	}
	confinement := loadConfinement(keys, c.Insecure)
	switch {
	case !n.Member:
		err = c.keyNewNode(keys, n, log)
		if err == nil && keys.Ring().Secure() { // the cluster that it founds or joins decides
			err = confinement.lift()
		}
	case n.Single && !keys.Ring().Secure() && c.WantsKey():
		err = c.keySingleNode(keys, n, confinement, log)
	default:
		err = c.checkMember(keys, log)
	}
	return keys, confinement, err
}

// keyNewNode chooses the key of a node that has not been in a cluster, or has been restored.
func (c KeyConfig) keyNewNode(keys *nodeauth.Keys, n KeyUser, log *slog.Logger) error {
	given, err := c.configuredKey()
	if err != nil {
		return err
	}
	switch {
	case given != nil && (n.Cluster() == "" || !keys.Ring().Secure()):
		return keys.Change(*given) // an earlier start may have been given a wrong key
	case keys.Ring().Secure():
		return nil
	case c.Insecure:
		log.Warn("nodes do not authenticate each other, so anyone who can reach the peer and gossip ports can read and change all data; run `symkeep cluster secure` to fix this")
		return nil
	case c.Reachable() || c.Secure || c.Founds && c.WantsKey():
		return createKey(keys, log)
	}
	return nil
}

// keySingleNode gives the only member of a cluster its first key. The node requires tokens once it leads.
func (c KeyConfig) keySingleNode(keys *nodeauth.Keys, n KeyUser, confinement *Confinement, log *slog.Logger) error {
	given, err := c.configuredKey()
	if given != nil && n.CheckJoin != nil {
		err = n.CheckJoin()
	}
	if err != nil {
		return err
	}
	err = confinement.mark() // first, because the node may die before it requires tokens
	switch {
	case err != nil:
	case given != nil:
		err = keys.Change(given.Newest())
	default:
		err = createKey(keys, log)
	}
	if err != nil && !c.Reachable() { // a node with a full disk has to start
		log.Error("cannot store a cluster key, so the API is available only on this machine: fix this, and restart the node", "err", err)
		return nil
	}
	return err
}

func createKey(keys *nodeauth.Keys, log *slog.Logger) error {
	if err := keys.Change(nodeauth.Single(nodeauth.NewKey())); err != nil {
		return err
	}
	log.Info("created a cluster key: copy this file to each joining node and pass it with --cluster-key-file", "path", keys.Path())
	return nil
}

// checkMember returns an error or logs a message if the flags of a node that has been in a cluster do not fit its keys. It
// does not change the keys.
func (c KeyConfig) checkMember(keys *nodeauth.Keys, log *slog.Logger) error {
	_, err := os.Stat(filepath.Join(filepath.Dir(keys.Path()), nodeauth.AuthorityFile))
	hadKey := err == nil // that file is derived from the key
	switch {
	case keys.Ring().Secure():
		if c.Insecure {
			log.Info("ignoring --insecure-cluster because this cluster has a key")
		}
	case c.Reachable() && !c.Insecure && hadKey:
		return errmsg.New(catalog.ErrInvalid, remedy.Say("copy it from another member"), "the cluster key %s is missing", keys.Path())
	case c.Reachable() && !c.Insecure:
		return errmsg.New(catalog.ErrInvalid, remedy.Say("start the node with --insecure-cluster, then run `symkeep cluster secure`"),
			"peer-addr %q or gossip-addr %q is reachable from other hosts, but this node has no cluster key in %s", c.PeerAddr, c.GossipAddr, keys.Path())
	case hadKey:
		log.Warn("the cluster key is missing: copy it from another member", "path", keys.Path())
	case c.Secure || c.File != "" || c.Text != "":
		log.Warn("ignoring --secure and --cluster-key-file because this node belongs to a cluster without a key: run `symkeep cluster secure`")
	case c.Reachable():
		log.Warn("nodes do not authenticate each other: run `symkeep cluster secure` (no restart is needed)")
	case c.WantsKey():
		log.Warn("this cluster has no key, so other machines get only symbols: run `symkeep cluster secure` on this machine")
	}
	return nil
}
