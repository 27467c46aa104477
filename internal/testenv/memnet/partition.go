package memnet

import (
	"context"
	"slices"
)

// A Host owns some sockets of a Network, so that a partition can separate them from those of other hosts. All hosts share the
// addresses and ports of the Network. No partition affects the sockets that the Network opens itself.
type Host struct{ network *Network }

// NewHost returns a Host without sockets.
func (n *Network) NewHost() *Host { return &Host{n} }

type partition struct {
	a, b  []*Host
	lasts context.Context // ends when the partition heals
}

// Partition separates the hosts in a from those in b until heal is called. Packets between them are lost. Like with TCP, dials
// wait, and readers get the bytes and the end of a connection after the partition. Partitions may overlap.
func (n *Network) Partition(a, b []*Host) (heal func()) {
	lasts, end := context.WithCancel(context.Background())
	p := &partition{slices.Clone(a), slices.Clone(b), lasts}
	n.partitionsMu.Lock()
	defer n.partitionsMu.Unlock()
	n.partitions = append(n.partitions, p)
	return func() {
		n.partitionsMu.Lock()
		defer n.partitionsMu.Unlock()
		n.partitions = slices.DeleteFunc(n.partitions, func(other *partition) bool { return other == p })
		end()
	}
}

// partitionFrom returns a partition that separates two hosts, or nil.
func (h *Host) partitionFrom(other *Host) *partition {
	h.network.partitionsMu.RLock()
	defer h.network.partitionsMu.RUnlock()
	for _, p := range h.network.partitions {
		if slices.Contains(p.a, h) && slices.Contains(p.b, other) || slices.Contains(p.b, h) && slices.Contains(p.a, other) {
			return p
		}
	}
	return nil
}
