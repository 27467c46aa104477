package node

import (
	"net"
	"os"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/members"
	"symkeep/node/internal/datadir"
)

// hasClusterSetting reports whether the configuration says anything about how this node gets its cluster.
func (c *Config) hasClusterSetting() bool {
	hasKey := c.ClusterKey != "" || c.ClusterKeyFile != ""
	return hasKey || c.InsecureCluster || len(c.Join) > 0 || c.BootstrapExpect != 0 || c.Advertise != "" || c.NewCluster != Automatic
}

// applyStandalone completes the configuration of a single server, so that it needs only the addresses on which it listens.
func (c *Config) applyStandalone() {
	needsAdvertise := c.Advertise == "" && slices.ContainsFunc([]string{c.HTTPAddr, c.PeerAddr, c.GossipAddr}, func(addr string) bool {
		host, _, err := net.SplitHostPort(addr)
		return err == nil && members.IsWildcard(host)
	})
	if cluster, _ := datadir.ReadCluster(c.DataDir); cluster != "" && !needsAdvertise {
		return
	}
	reachable := c.keyConfig().Reachable()
	if reachable && !c.hasClusterSetting() {
		c.NewCluster = Yes // so that the node notices if another cluster expects a member here
	}
	if !needsAdvertise || !c.foundsCluster() {
		return
	}
	c.standalone = true
	c.HostNames = slices.Concat(c.HostNames, []string{"127.0.0.1", "::1"}) // for a published port
	machine, _ := os.Hostname()
	if a, err := members.ParseAdvertisement(machine); err == nil && a.Host != "" {
		c.Advertise = machine
	} else if !reachable { // otherwise Validate asks for --advertise
		c.Advertise = "localhost"
	}
}

// checkStandalone rejects an existing data directory that was started without its settings by mistake. The node would announce a wrong
// address to its peers.
func (n *Node) checkStandalone() error {
	if n.cfg.standalone && n.fsm.MemberCount() > 1 {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("start the node with its usual settings, including --advertise"),
			"data directory %s belongs to a cluster that has other members", n.cfg.DataDir)
	}
	return nil
}

// peerAdvertisement returns how other nodes reach this one. If it listens for them only on loopback, the advertised host is just
// the name that clients use.
func (n *Node) peerAdvertisement() members.Advertisement {
	mapsPorts := n.advertise.Peer != ""
	if n.cfg.keyConfig().Reachable() || n.advertise.IsLoopback() || mapsPorts {
		return n.advertise
	}
	return members.Advertisement{}
}
