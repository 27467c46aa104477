// Package datadir reads and writes the small files of a data directory that say which node it belongs to, which cluster that
// node is in, and whether a node may start on it: node-id, cluster-id, founding, restoring and diverged. It also knows the user who owns
// the directory, for advice that operators can paste, and for repairs that run as root.
//
// OpenKeys chooses the cluster key with which a node starts: the key in its data directory, the key that its configuration names,
// a new key, or none. Package membership changes the key of a running cluster.
//
// Other packages own the remaining files: raftfsm the catalog, node/internal/cluster/raftstore the Raft log, internal/store/blobstore the blobs,
// and internal/auth/nodeauth the cluster key. An open catalog is locked, so only one process at a time can use a data directory.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"uuid"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/acl"
	"symkeep/internal/sys/durable"
)

const (
	nodeFile     = "node-id"
	clusterFile  = "cluster-id"
	foundingFile = "founding" // contains the cluster ID until the Raft log has begun and the expected nodes have joined
	divergedFile = "diverged" // contains the reason

	// RestoringFile exists until a restore into the directory has finished. Until then no node starts on the directory.
	RestoringFile = "restoring"

	// AlarmFile contains the code and the text of an alarm, separated by a space. The node raises it when it next starts.
	AlarmFile = "last-alarm"
)

// An Identity has the ids of the node and of the cluster to which a data directory belongs. The node id never changes. The
// cluster id is empty until the node founds or joins a cluster, and never changes afterwards.
type Identity struct {
	dir     string
	Node    catalog.NodeID
	Cluster catalog.ClusterID
}

// Open reads the identity of a directory. If there is no directory or no node id, it creates them. Errors wrap
// catalog.ErrConflict if no node may start on the directory.
func Open(dir string) (*Identity, error) {
	if err := acl.MkdirPrivate(dir); err != nil { // other users of this machine must not read it
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, RestoringFile)); err == nil {
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("run the same restore again, or empty the directory"),
			"data directory %s contains an unfinished restore", dir)
	}
	node, err := ReadNode(dir)
	if errors.Is(err, catalog.ErrNotFound) {
		if _, err := os.Stat(filepath.Join(dir, "fsm.db")); err == nil {
			return nil, errmsg.New(nil, remedy.Say("restore the node-id file, or empty the directory and join again"),
				"data directory %s contains fsm.db, but no node-id", dir)
		}
		node = catalog.NodeID(uuid.NewV4().String())
		err = writeLine(dir, nodeFile, string(node))
	}
	if err != nil {
		return nil, err
	}
	cluster, err := ReadCluster(dir)
	if err != nil {
		return nil, err
	}
	return &Identity{dir: dir, Node: node, Cluster: cluster}, CheckDiverged(dir)
}

// OpenUsed is Open for a directory on which a node has run before. Errors wrap catalog.ErrNotFound if none has, and
// catalog.ErrConflict if that node was never in a cluster.
func OpenUsed(dir string) (*Identity, error) {
	if _, err := ReadNode(dir); err != nil {
		return nil, err
	}
	id, err := Open(dir)
	if err == nil && id.Cluster == "" {
		err = errmsg.Errorf(catalog.ErrConflict, "data directory %s: its node has never been in a cluster", dir)
	}
	return id, err
}

// ReadNode returns the node id of a directory. The error wraps catalog.ErrNotFound if no node has run on it.
func ReadNode(dir string) (catalog.NodeID, error) {
	id, err := readID(dir, nodeFile)
	if id == "" && err == nil {
		err = errmsg.New(catalog.ErrNotFound, remedy.Say("set --data-dir to a node's data directory"), "data directory %s contains no node-id", dir)
	}
	return catalog.NodeID(id), err
}

// ReadCluster returns the cluster id of a directory, empty if it has none.
func ReadCluster(dir string) (catalog.ClusterID, error) {
	id, err := readID(dir, clusterFile)
	return catalog.ClusterID(id), err
}

// Write writes the IDs of a new node into a directory that a restore has filled, and records that the node founds the cluster.
func Write(dir string, node catalog.NodeID, cluster catalog.ClusterID) error {
	if err := writeLine(dir, foundingFile, string(cluster)); err != nil {
		return err
	}
	if err := writeLine(dir, clusterFile, string(cluster)); err != nil {
		return err
	}
	return writeLine(dir, nodeFile, string(node))
}

// SetCluster records the cluster that the node is in from now on. The error wraps catalog.ErrConflict if it is in another
// one already.
func (id *Identity) SetCluster(c catalog.ClusterID) error {
	if id.Cluster != "" && id.Cluster != c {
		return errmsg.New(catalog.ErrConflict, remedy.Say("use another directory"),
			"data directory %s belongs to cluster %s, but the node was told to join %s", id.dir, id.Cluster, c)
	}
	if err := writeLine(id.dir, clusterFile, string(c)); err != nil {
		return err
	}
	id.Cluster = c
	return nil
}

// BeginFounding returns the id of a new cluster, and records that this node founds it. If the process dies before
// EndFounding, the next process finds this record with IsFounding, and completes the cluster.
func (id *Identity) BeginFounding() (catalog.ClusterID, error) {
	c := uuid.NewV4().String()
	return catalog.ClusterID(c), writeLine(id.dir, foundingFile, c)
}

// IsFounding reports whether this node has begun to found its cluster, but has not called EndFounding.
func (id *Identity) IsFounding() (bool, error) {
	c, err := readID(id.dir, foundingFile)
	return c != "" && catalog.ClusterID(c) == id.Cluster, err
}

// EndFounding records that the cluster is complete.
func (id *Identity) EndFounding() error {
	if err := os.Remove(filepath.Join(id.dir, foundingFile)); err != nil {
		return err
	}
	return durable.Sync(id.dir)
}

// MarkDiverged records that the catalog in this directory is wrong, and why. No node starts on the directory afterwards.
func (id *Identity) MarkDiverged(reason string) error { return writeLine(id.dir, divergedFile, reason) }

// CheckDiverged returns an error that wraps catalog.ErrConflict if MarkDiverged has marked the directory.
func CheckDiverged(dir string) error {
	b, err := os.ReadFile(filepath.Join(dir, divergedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errmsg.New(catalog.ErrConflict, remedy.Say("save a copy of the directory, then empty it and start the node with --join"),
		"the catalog in data directory %s differs from the cluster's catalog (%.500s)", dir, strings.TrimSpace(string(b)))
}

// readID returns the UUID in a file, empty if the file does not exist.
func readID(dir, name string) (string, error) {
	path := filepath.Join(dir, name)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	u, err := uuid.Parse(strings.TrimSpace(string(b)))
	if err != nil {
		return "", errmsg.New(nil, remedy.Say("restore the file from a backup"), "%s: %.80q is not a UUID", path, b)
	}
	return u.String(), nil
}

func writeLine(dir, name, text string) error { return durable.WriteFile(dir, name, []byte(text+"\n")) }
