package raftfsm

import (
	"encoding/json"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// An Info identifies the state of a catalog: its cluster, and its position in the log.
type Info struct {
	Schema       int
	ClusterID    catalog.ClusterID
	AppliedIndex uint64
	AppliedTerm  uint64
	Feature      int
	Hash         catalog.Digest
}

// Info returns the Info of the current state.
func (f *FSM) Info() Info { return infoOf(f.head.Load()) }

// Path returns the path of the catalog file.
func (f *FSM) Path() string { return f.path }

func infoOf(h *schema.Head) Info {
	return Info{Schema: h.Schema, ClusterID: h.ClusterID, AppliedIndex: h.AppliedIndex, AppliedTerm: h.AppliedTerm,
		Feature: h.Feature, Hash: h.Hash}
}

// Configuration returns the latest raft configuration that was applied, and its log index. If there is none,
// it returns an empty configuration and 0.
func (f *FSM) Configuration() (raft.Configuration, uint64, error) {
	var row configurationRow
	err := f.view(func(tx *bolt.Tx) error {
		v := tx.Bucket(schema.BucketMeta).Get(schema.KeyConfiguration)
		if v == nil {
			return nil
		}
		return json.Unmarshal(v, &row)
	})
	return row.Configuration, row.Index, err
}
