package api

import (
	"context"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// ClusterStatus is GET /api/v1/cluster and the one line of `cluster status --json`.
type ClusterStatus struct {
	ClusterID  catalog.ClusterID `json:"cluster_id"`
	AnsweredBy catalog.NodeID    `json:"answered_by"`       // the node that was asked
	Leader     catalog.NodeID    `json:"leader"`            // empty when there is none
	Term       uint64            `json:"term"`              // of Raft; it grows with each election
	Healthy    bool              `json:"healthy"`           // nothing needs attention; otherwise see Reasons
	Tolerates  int               `json:"tolerates"`         // members that may fail with nothing lost and writes going on
	Reasons    []string          `json:"reasons,omitempty"` // why it is not healthy
	Replicas   int               `json:"replicas"`
	Commit     uint64            `json:"commit_index"`                 // index of the last committed Raft log entry
	Blobs      int               `json:"blobs"`                        // number of blobs that packages refer to
	Under      int               `json:"under_replicated"`             // of those, with fewer copies than wanted; at most, just after a member was removed
	Lost       int               `json:"lost_blobs,omitempty"`         // of those, without a copy on a running member
	Packages   map[string]int    `json:"packages,omitempty"`           // by state
	MailQueue  int               `json:"mail_queue"`                   // number of pending notifications
	Feature    int               `json:"feature"`                      // level of the commands and rows in use
	Layout     uint64            `json:"layout_version"`               // version of the replica placement
	Moving     int               `json:"layouts_kept,omitempty"`       // earlier layouts that members still move away from
	Paused     bool              `json:"repair_paused,omitempty"`      // background repair is paused
	Frozen     int64             `json:"retiring_frozen_ms,omitempty"` // no blob is retired for so long
	Access     ClusterAccess     `json:"access,omitzero"`
	Alarms     []catalog.Alarm   `json:"alarms"`
	Nodes      []NodeStatus      `json:"nodes"`
	Upstreams  []upstream.State  `json:"upstreams,omitempty"` // they do not count for Healthy

	RetentionPaused bool     `json:"retention_paused,omitempty"` // see Retention.Paused
	InvalidPinTags  []string `json:"invalid_pin_tags,omitempty"` // stored tag patterns that no Git tag can match, which pause retention

	// Replicating means that the cluster is not healthy only because nodes are fetching replicas, as they do after every push.
	Replicating bool `json:"replicating,omitempty"`

	// Partial means that the token is scoped to products, so the status has only the leader, the members and the health.
	Partial bool `json:"partial,omitempty"`

	FolderBackup FolderBackup  `json:"folder_backup,omitzero"` // as far as the members that answer know
	Bucket       *BucketStatus `json:"bucket,omitempty"`       // nil if the cluster has none
}

// WithoutDetails returns what a job needs to wait for the cluster. It omits everything that may name a product or tell its size.
func (st ClusterStatus) WithoutDetails() ClusterStatus {
	brief := ClusterStatus{
		ClusterID: st.ClusterID, AnsweredBy: st.AnsweredBy, Leader: st.Leader, Term: st.Term, Healthy: st.Healthy, Tolerates: st.Tolerates,
		Replicas: st.Replicas, Feature: st.Feature, Replicating: st.Replicating, Partial: true, Alarms: []catalog.Alarm{}, Nodes: []NodeStatus{},
	}
	if !st.Healthy {
		brief.Reasons = []string{"the cause is shown only to tokens that can read all products"}
	}
	for _, n := range st.Nodes {
		brief.Nodes = append(brief.Nodes, NodeStatus{ID: n.ID, Name: n.Name, Role: n.Role, State: n.State, Version: n.Version, Feature: n.Feature})
	}
	return brief
}

// RunningCopies answers GET /api/v1/cluster/copies. Unlike ClusterStatus, it does not count copies on dead members.
type RunningCopies struct {
	Away   int `json:"away"`             // members whose copies are not counted
	Wanted int `json:"wanted"`           // copies that each blob should have
	Fewest int `json:"fewest"`           // copies that each blob has at least; 0 if there is no blob
	Under  int `json:"under_replicated"` // blobs with fewer copies than wanted
}

// Copies counts the copies on running members, which may take seconds in a large cluster.
func (c *Client) Copies(ctx context.Context) (RunningCopies, error) {
	return get[RunningCopies](ctx, c, "/api/v1/cluster/copies")
}

// A NodeStatus is one member of a ClusterStatus.
type NodeStatus struct {
	ID           catalog.NodeID `json:"id"`
	Name         string         `json:"name"`        // of the node
	Role         string         `json:"role"`        // its role in Raft; one of: voter, nonvoter
	State        string         `json:"state"`       // whether it runs; one of: alive, suspect, dead, left, draining
	HTTPAddr     string         `json:"http_addr"`   // for clients, as HOST:PORT
	PeerAddr     string         `json:"peer_addr"`   // for Raft and replication
	GossipAddr   string         `json:"gossip_addr"` // for gossip and joining
	Zone         string         `json:"zone"`
	Version      string         `json:"version"` // of symkeep on the node
	AppliedIndex uint64         `json:"applied_index"`
	Synced       bool           `json:"synced"`              // it has fetched its replicas since it joined
	JoinedAt     time.Time      `json:"joined_at,omitzero"`  // when it became a member
	Missing      int            `json:"missing"`             // blobs it should hold and does not yet
	Comparing    bool           `json:"comparing,omitempty"` // it does not know all of Missing yet, since its start
	LastContact  int64          `json:"last_contact_ms"`     // milliseconds since it last responded; -1 if it never has

	Lag         uint64         `json:"applied_lag"`              // log entries behind the leader's commit index
	Feature     int            `json:"feature"`                  // highest level its build understands
	Weight      int            `json:"weight"`                   // its relative share of the replicas
	MissBytes   int64          `json:"missing_bytes"`            // packed bytes of Missing
	Holds       int64          `json:"blobs"`                    // copies on it
	HoldsBytes  int64          `json:"blob_bytes"`               // their compressed size
	Queue       int            `json:"repair_queue"`             // blobs to bring, compare or remove
	Quarantined int            `json:"quarantined"`              // damaged copies kept aside
	Orphans     int            `json:"orphans"`                  // copies the catalog knows nothing of
	Maintenance int64          `json:"maintenance_ms,omitempty"` // its absence is planned for so long
	Drain       *DrainProgress `json:"drain,omitempty"`          // while it is draining
	Disk        DiskStatus     `json:"disk"`
	Clock       int64          `json:"clock_skew_ms"`    // its wall clock minus the responding node's
	Links       string         `json:"links,omitempty"`  // how it connects to other nodes: plain, or TLS with the name of the key
	Shares      []ShareStatus  `json:"shares,omitempty"` // its file shares, if it responds
}

// Running reports whether the member is alive, even if it is draining.
func (s NodeStatus) Running() bool { return s.State == "alive" || s.State == "draining" }

// A DrainProgress says how far a draining member is.
type DrainProgress struct {
	Blobs    int64 `json:"blobs"`    // copies still listed on it
	Bytes    int64 `json:"bytes"`    // their compressed size
	Needed   int64 `json:"needed"`   // of them, those without which a blob would have too few copies
	Finished bool  `json:"finished"` // nothing is needed: it can be removed
}

// A DiskStatus is how full and how fast a node's disk is.
type DiskStatus struct {
	Used   int64   `json:"used_bytes"`
	Avail  int64   `json:"avail_bytes"`  // free space in bytes
	Share  float64 `json:"share"`        // used part and what is promised to files on their way; over 1 if others took that space
	Level  string  `json:"level"`        // how full the disk is; one of: ok, warn, no-rebalance, no-ingest, read-only
	SyncMS int64   `json:"fsync_p99_ms"` // 99th percentile of the time to sync a write, in milliseconds

	// Exhausted says that there is no space even for dumps, indexes and files from upstreams.
	Exhausted bool `json:"exhausted,omitempty"`

	Growth *DiskGrowth `json:"growth,omitempty"` // missing until the node has run for a week
}

// ClusterJoinRequest is POST /api/v1/cluster/join: it tells a running fresh node
// to join the cluster that these gossip addresses belong to.
type ClusterJoinRequest struct {
	Addrs []string `json:"addrs"` // gossip addresses of members, as HOST:PORT
}

// NodeRequest names a member by id or name, for remove, drain, maintenance and
// transfer-leader.
type NodeRequest struct {
	Node  string `json:"node"`             // transfer-leader: may be empty, any voter then
	Undo  bool   `json:"undo,omitempty"`   // drain, maintenance: take the member back
	For   int64  `json:"for_ms,omitempty"` // maintenance: how long
	Force bool   `json:"force,omitempty"`  // remove: even if it is alive
}

// MaxHave is the largest number of digests in one request that asks which blobs are stored.
const MaxHave = 4096

// MakesUnhealthy reports whether the cluster is unhealthy while an alarm with this code stands. The other alarms are about
// damage that was already repaired, or about delays. A full disk makes the cluster unhealthy through its level, not through
// its alarm. ClusterStatus.Reasons lists the alarms for which it is true.
func MakesUnhealthy(code catalog.AlarmCode) bool {
	switch code {
	case catalog.AlarmDiverged, catalog.AlarmSuspectDisk, catalog.AlarmDiskHung, catalog.AlarmSnapshotLoop, catalog.AlarmStuck, catalog.AlarmNodeUnreachable:
		return true
	}
	return false
}
