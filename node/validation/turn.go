package validation

import (
	"fmt"
	"hash/fnv"
	"slices"

	"symkeep/internal/catalog"
)

func (v *Validator) livingOthers() (others []catalog.NodeID) {
	for _, m := range v.fsm.Members() {
		if m.ID != v.cfg.Self && v.cluster.Alive(m.ID) {
			others = append(others, m.ID)
		}
	}
	return others
}

// turn returns how many other members may claim a package before this node. All members compute the same order from the id
// of the package.
func turn(self catalog.NodeID, others []catalog.NodeID, id catalog.PackageID, alarms []catalog.Alarm) (earlier int) {
	score := func(node catalog.NodeID) uint64 {
		h := fnv.New64a()
		fmt.Fprintf(h, "%s %s", id, node)
		// a member with a slow or full disk validates last, because it may have to fetch the files first
		if slices.ContainsFunc(alarms, func(a catalog.Alarm) bool { return a.Node == node && a.Code.IsDisk() }) {
			return h.Sum64() >> 1
		}
		return h.Sum64() | 1<<63
	}
	mine := score(self)
	for _, node := range others {
		if score(node) > mine {
			earlier++
		}
	}
	return earlier
}
