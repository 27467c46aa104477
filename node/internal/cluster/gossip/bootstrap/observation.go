package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/gossip"
)

// An observation is what this node knows about the others at one moment.
type observation struct {
	self      gossip.Meta
	responses map[string][]gossip.Response // by join address
	others    map[string][]gossip.Response // by element of Config.Others
	peers     []gossip.Peer                // includes nodes that are not among the join addresses, and dead ones
	called    bool
}

// emptyNodes returns the nodes at the join addresses, or why no cluster may be created. previous is its last successful result.
func (o observation) emptyNodes(previous []gossip.Meta) ([]gossip.Meta, error) {
	listed, err := o.responders()
	if err := cmp.Or(o.checkNoCluster(), o.checkSettings(), err, o.checkOthers()); err != nil {
		return nil, err
	}
	// A hostname can stop resolving to a node that is down, and then all of its remaining addresses respond.
	if nominee := firstFounder(previous); isFounder(nominee) && !contains(listed, nominee.NodeID) && len(listed) < len(previous) {
		return nil, errmsg.New(nil, remedy.Say("start it again, or restart the waiting nodes if it is permanently lost"),
			"node %s is no longer at the join addresses, but may have created the cluster", nominee.Name)
	}
	return listed, nil
}

var ifDisksAreLost = remedy.Say("if the disks of most voters are empty, run `symkeep cluster recover` on a node that still has its data")

// isEmptied reports whether an empty node is running in the place of a dead member.
func (o observation) isEmptied(member gossip.Peer) bool {
	replaces := func(p gossip.Peer) bool { return p.Joiner() && isLive(p) && p.Name == member.Name }
	return o.self.Name == member.Name || slices.ContainsFunc(o.peers, replaces)
}

func (o observation) checkNoCluster() error {
	members := slices.DeleteFunc(slices.Clone(o.peers), gossip.Peer.Joiner)
	if i := slices.IndexFunc(members, isLive); i >= 0 {
		return errmsg.New(nil, ifDisksAreLost, "node %s belongs to cluster %s, waiting to join it", members[i].Name, members[i].ClusterID)
	}
	for _, p := range members {
		if !o.isEmptied(p) {
			return errmsg.New(nil, remedy.Say("start it again, or restart the waiting nodes if that cluster is permanently lost"),
				"node %s belongs to cluster %s, but is down", p.Name, p.ClusterID)
		}
	}
	if len(members) > 0 {
		return errmsg.New(nil, remedy.Say("if another member still has its data, run `symkeep cluster recover` there and start it; otherwise restart the waiting nodes to create a new cluster"),
			"node %s belonged to cluster %s, but its disk is empty now", members[0].Name, members[0].ClusterID)
	}
	for _, survey := range []map[string][]gossip.Response{o.responses, o.others} {
		for seed, responses := range survey {
			if i := slices.IndexFunc(responses, func(r gossip.Response) bool { return r.Cluster != "" }); i >= 0 {
				return errmsg.New(nil, ifDisksAreLost, "cluster %s already exists at %s, waiting to join it", responses[i].Cluster, seed)
			}
		}
	}
	if o.called {
		return errmsg.New(nil, ifDisksAreLost, "members of an existing cluster are connecting to this node, waiting to join it")
	}
	return nil
}

// checkSettings compares this node's settings with those of all founders, including founders that no join list names.
func (o observation) checkSettings() error {
	if !isFounder(o.self) {
		return nil
	}
	for _, other := range o.founders() {
		if err := checkConflict(o.self, other); err != nil {
			return err
		}
	}
	return nil
}

// founders returns the running founders that this node knows of. A founder may be returned more than once.
func (o observation) founders() []gossip.Meta {
	var nodes []gossip.Meta
	for _, survey := range []map[string][]gossip.Response{o.responses, o.others} {
		for _, seed := range slices.Sorted(maps.Keys(survey)) {
			for _, r := range survey[seed] {
				nodes = append(nodes, r.Node)
			}
		}
	}
	for _, p := range o.peers {
		if isLive(p) {
			nodes = append(nodes, p.Meta)
		}
	}
	return slices.DeleteFunc(nodes, func(m gossip.Meta) bool { return !isFounder(m) })
}

// responders returns the nodes at the join addresses, or an error unless all of them have responded.
func (o observation) responders() (listed []gossip.Meta, err error) {
	for _, seed := range slices.Sorted(maps.Keys(o.responses)) {
		if err := seedError(o.responses[seed]); err != nil {
			return nil, fmt.Errorf("waiting for %s to respond: %w", seed, err)
		}
		for _, r := range o.responses[seed] {
			if r.Err != nil {
				continue
			}
			node, known := o.identify(r)
			if !known { // it could not join the new cluster
				return nil, errmsg.New(nil, remedy.Say("if this persists, check that node's --advertise"), "waiting for gossip from %s", seed)
			}
			if !contains(listed, node.NodeID) {
				listed = append(listed, node)
			}
		}
	}
	return listed, nil
}

// identify returns the node that sent a response, and whether gossip knows that it is running.
func (o observation) identify(r gossip.Response) (gossip.Meta, bool) {
	if r.Node.NodeID == o.self.NodeID {
		return o.self, true
	}
	for _, p := range o.peers {
		if isLive(p) && p.NodeID == r.Node.NodeID {
			return r.Node, true
		}
	}
	return gossip.Meta{}, false
}

// checkOthers waits for further nodes that exist but don't respond, because they may be members that are still starting.
func (o observation) checkOthers() error {
	for addr, responses := range o.others {
		err := seedError(responses)
		var lookup *net.DNSError
		if noSuchHost := errors.As(err, &lookup) && lookup.IsNotFound; err != nil && !noSuchHost {
			return fmt.Errorf("waiting for all nodes at %s to respond: %w", addr, err)
		}
	}
	return nil
}

// checkChosen returns an error unless the empty nodes at the join addresses have chosen this node.
func (o observation) checkChosen(listed []gossip.Meta) error {
	const sameLists = "list all initial nodes in --join on every node"
	others := slices.DeleteFunc(slices.Clone(listed), func(m gossip.Meta) bool { return m.NodeID == o.self.NodeID })
	if found, expect := len(others)+1, int(o.self.Bootstrap.Expect); found < expect {
		return errmsg.New(nil, remedy.Say("%s", sameLists), "found %d of the %d nodes that --bootstrap-expect requires", found, expect)
	}
	if first := firstFounder(others); isFounder(first) && compareFounders(first, o.self) < 0 {
		return errmsg.New(nil, remedy.Say("if this persists, see its log"),
			"waiting for node %s, which creates the cluster once all nodes have been empty for %s", first.Name, quietPeriod)
	}
	for _, m := range others {
		if isFounder(m) && m.Bootstrap.Nominee == "" {
			return errmsg.New(nil, remedy.Say("if this persists, see its log"), "waiting for node %s to confirm that all nodes are empty", m.Name)
		}
	}
	nominatesSelf := func(m gossip.Meta) bool { return m.Bootstrap.Nominee == o.self.NodeID }
	if !contains(listed, o.self.NodeID) && !slices.ContainsFunc(others, nominatesSelf) {
		return errors.New("no node lists this one in --join, so it waits for another node to create the cluster")
	}
	for _, m := range o.founders() {
		nominee := m.Bootstrap.Nominee
		if nominee == "" || nominee == o.self.NodeID || m.NodeID == o.self.NodeID {
			continue
		}
		// A founder that this node doesn't list may nominate any node that it does list, because that node won't be chosen.
		if contains(others, m.NodeID) || !contains(others, nominee) {
			return errmsg.New(nil, remedy.Say("%s", sameLists),
				"node %s expects another node to create the cluster, because its join addresses differ", m.Name)
		}
	}
	return nil
}

// firstFounder returns the founder that sorts first, or the zero value if there is none.
func firstFounder(nodes []gossip.Meta) (first gossip.Meta) {
	for _, m := range nodes {
		if isFounder(m) && (!isFounder(first) || compareFounders(m, first) < 0) {
			first = m
		}
	}
	return first
}

// compareFounders orders by name, because names survive the loss of a disk.
func compareFounders(a, b gossip.Meta) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.NodeID, b.NodeID))
}

func isFounder(m gossip.Meta) bool { return m.Flags&gossip.Bootstrapping != 0 }

func isLive(p gossip.Peer) bool { return p.State == gossip.Alive || p.State == gossip.Suspect }

func contains(nodes []gossip.Meta, id catalog.NodeID) bool {
	return slices.ContainsFunc(nodes, func(m gossip.Meta) bool { return m.NodeID == id })
}

// seedError returns nil if all IPv4 addresses or all IPv6 addresses of a hostname have responded. Nodes may listen on only one of the two.
func seedError(responses []gossip.Response) error {
	byFamily := map[bool]error{}
	for _, r := range responses {
		ipv6 := strings.HasPrefix(r.Addr, "[")
		byFamily[ipv6] = cmp.Or(byFamily[ipv6], r.Err)
	}
	for _, err := range byFamily {
		if err == nil {
			return nil
		}
	}
	return cmp.Or(byFamily[false], byFamily[true])
}
