package peerapi

import (
	"context"
	"errors"
	"net/netip"
	"net/url"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/misses"
)

// Status answers GET /peer/v1/status. It describes the node that answers.
type Status struct {
	ID           catalog.NodeID `json:"id"`
	Name         string         `json:"name"`
	Version      string         `json:"version"`
	PeerAddr     string         `json:"peer_addr,omitempty"`
	Term         uint64         `json:"term"`
	Leader       catalog.NodeID `json:"leader"`
	IsLeader     bool           `json:"is_leader"`
	LastIndex    uint64         `json:"last_index"`
	AppliedIndex uint64         `json:"applied_index"`
	Blobs        int            `json:"blobs"`
	Missing      int            `json:"missing"`
	FSMHash      string         `json:"fsm_hash"`
	Contents     []CatalogHash  `json:"contents,omitempty"` // digests of the rows
	Unfit        string         `json:"unfit,omitempty"`    // why another member should lead

	Feature     int             `json:"feature"` // highest feature level that the node supports
	Holds       int64           `json:"blob_count"`
	HoldsBytes  int64           `json:"blob_bytes"`
	MissBytes   int64           `json:"missing_bytes"`
	Queue       int             `json:"repair_queue"`
	Quarantined int             `json:"quarantined"`
	Orphans     int             `json:"orphans"`
	Disk        api.DiskStatus  `json:"disk"`
	Now         int64           `json:"now_ms"` // wall clock, Unix milliseconds
	Repl        *api.ReplStatus `json:"repl,omitempty"`
	Alarms      []catalog.Alarm `json:"alarms,omitempty"` // current ones; the catalog has those that were raised and not cleared

	Keys nodeauth.State `json:"keys,omitzero"` // cluster keys of the node

	FolderBackup api.FolderBackup `json:"folder_backup,omitzero"` // through this node

	Shares []api.ShareStatus `json:"shares,omitempty"`

	// Checking has the number of checked files for each package that the node validates.
	Checking map[catalog.PackageID]int `json:"checking,omitempty"`
}

// RowDigest returns the digest of the node's rows after a log index. It is empty if the node has not computed one.
func (s Status) RowDigest(index uint64) string {
	for _, d := range s.Contents {
		if d.Index == index {
			return d.Hash
		}
	}
	return ""
}

// A CatalogHash is the digest of the rows after a log index. It is the same on every node.
type CatalogHash struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash"` // hex
}

// Check answers GET /peer/v1/check?ask=NODE. It describes the clock and the disk of a node, and its connections to other
// members.
type Check struct {
	NowMS   int64             `json:"now_ms"`
	SyncMS  int64             `json:"fsync_p99_ms"`
	Reaches map[string]string `json:"reaches"` // error text by "peer NODE", "gossip-tcp NODE" and "gossip-udp NODE"; empty on success

	// ForeignSeeds has the node's join addresses that belong to another cluster. The node checks them if it is asked about itself.
	ForeignSeeds map[string]catalog.ClusterID `json:"foreign_seeds,omitempty"`

	// LocalPorts describes the ports that the node advertises to other hosts although it listens on loopback.
	LocalPorts string `json:"local_ports,omitempty"`
}

// Ports of a member, as Check names them.
const (
	PortPeer      = "peer"
	PortGossipTCP = "gossip-tcp"
	PortGossipUDP = "gossip-udp"
)

// ReachKey returns a key of Check.Reaches.
func ReachKey(port string, id catalog.NodeID) string { return port + " " + string(id) }

// ReachError returns nil if the node has connected to a port of a member.
func (c Check) ReachError(port string, id catalog.NodeID) error {
	text, tried := c.Reaches[ReachKey(port, id)]
	switch {
	case !tried:
		return errors.New("it does not know this member yet")
	case text != "":
		return errors.New(text)
	}
	return nil
}

// Misses answers GET /peer/v1/missing. It has the counts of one node.
type Misses struct {
	Misses   []misses.Miss `json:"misses"`
	Refusals []misses.Miss `json:"refusals,omitempty"` // separate, because an older node would list them as not found
}

// Status returns the status of a node.
func (c *Client) Status(ctx context.Context, addr string) (Status, error) {
	return get[Status](ctx, c.at(addr), "/peer/v1/status")
}

// Check makes a node check itself and its connections to the members in ask.
func (c *Client) Check(ctx context.Context, addr string, ask []catalog.NodeID) (Check, error) {
	q := url.Values{}
	for _, id := range ask {
		q.Add("ask", string(id))
	}
	return get[Check](ctx, c.at(addr), "/peer/v1/check?"+q.Encode())
}

// Audit returns the newest entries in the audit log of one member.
func (c *Client) Audit(ctx context.Context, addr string, q api.AuditQuery) ([]audit.Entry, error) {
	return get[[]audit.Entry](ctx, c.at(addr), "/peer/v1/audit?"+q.Encode())
}

// DebuggerRequests returns the latest requests that debuggers sent from an address to one member.
func (c *Client) DebuggerRequests(ctx context.Context, addr string, from netip.Addr, test string) ([]api.DebuggerRequest, error) {
	query := url.Values{"from": {from.String()}, "test": {test}}
	return get[[]api.DebuggerRequest](ctx, c.at(addr), "/peer/v1/debugger-requests?"+query.Encode())
}

// Misses returns how often debuggers asked one node for symbols that the cluster does not have, or that it refused.
func (c *Client) Misses(ctx context.Context, addr string) ([]misses.Miss, error) {
	out, err := get[Misses](ctx, c.at(addr), "/peer/v1/missing")
	return append(out.Misses, out.Refusals...), err
}
