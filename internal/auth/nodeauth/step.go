package nodeauth

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A State describes a Ring without revealing a key, so that members can tell each other how far they are.
type State struct {
	Keys []string `json:"keys"` // names of the accepted keys, the older one first; "plain" stands for no key
	Use  int      `json:"use"`  // index of the key for connections that the node opens
}

// State describes the ring.
func (r Ring) State() State {
	s := State{Use: r.use}
	for _, k := range r.keys {
		s.Keys = append(s.Keys, k.String())
	}
	return s
}

// Equal reports whether both describe the same ring.
func (s State) Equal(o State) bool { return s.Use == o.Use && slices.Equal(s.Keys, o.Keys) }

// String says in a few words what connections the node opens and accepts.
func (s State) String() string {
	if len(s.Keys) == 0 {
		return "unknown"
	}
	name := func(key string) string {
		if key == Plain.String() {
			return "plain"
		}
		return "TLS with key " + key
	}
	text := name(s.Keys[min(max(s.Use, 0), len(s.Keys)-1)])
	if len(s.Keys) == 2 {
		text += ", accepts " + name(s.Keys[1-min(max(s.Use, 0), 1)])
	}
	return text
}

// A Goal is what an operator wants of the keys of a cluster.
type Goal int

// Goals.
const (
	Secure Goal = iota // from Plain to a key
	Undo               // back to Plain, unless a member already refuses plain connections
	Rotate             // from the present key to a new one
	Finish             // complete what has begun, and begin nothing
)

// The change from key A to key B has four positions. Nodes at one position and at the next one always accept
// each other's connections.
//
//	0  A
//	1  A, accepts B
//	2  B, accepts A
//	3  B
const last = 3

func at(a, b Key, position int) Ring {
	switch position {
	case 0:
		return Single(a)
	case last:
		return Single(b)
	}
	return Ring{keys: []Key{a, b}, use: position - 1}
}

// Next returns the ring that every member should have next, given the ring of this node and the states of the
// others, who have all answered it. Those that have another ring may change to it at once, in any order. done says that
// the goal is reached. Errors wrap catalog.ErrConflict.
func Next(own Ring, others []State, goal Goal) (next Ring, done bool, err error) {
	if len(own.keys) == 1 {
		return nextOfSingle(own, others, goal)
	}
	a, b := own.keys[0], own.keys[1]
	if goal == Rotate && a == Plain {
		return own, false, errmsg.New(catalog.ErrConflict, remedy.Say("finish that first with `symkeep cluster secure`"),
			"the cluster is being secured")
	}
	least, most := 1+own.use, 1+own.use
	for _, s := range others {
		p := position(s, a, b)
		if p < 0 {
			return own, false, nil
		}
		least, most = min(least, p), max(most, p)
	}
	if goal != Undo {
		return at(a, b, least+1), false, nil
	}
	if a != Plain || most == last {
		return own, false, errTooLate
	}
	return at(a, b, most-1), false, nil
}

// position returns where a member is in the change from a to b, -1 if it has other keys. Such a member accepts the key
// that this node uses, or it could not have answered, so it can get the ring of this node: the leader that made its new
// key ended before others had it, or its data directory is an older copy.
func position(s State, a, b Key) int {
	for p := range last + 1 {
		if at(a, b, p).State().Equal(s) {
			return p
		}
	}
	return -1
}

// nextOfSingle is Next for a node that has one key: a change has not begun, has ended, or has not come to this
// node yet.
func nextOfSingle(own Ring, others []State, goal Goal) (next Ring, done bool, err error) {
	k := own.keys[0]
	begun, same := false, true
	for _, s := range others {
		begun = begun || len(s.Keys) == 2 && s.Keys[0] == k.String() && s.Use == 0
		same = same && s.Equal(own.State())
	}
	switch {
	case goal == Undo && k != Plain:
		return own, false, errTooLate
	case goal == Rotate && k == Plain:
		return own, false, errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep cluster secure`"), "the cluster has no key yet")
	case goal == Rotate, goal == Secure && k == Plain, goal != Undo && begun:
		return at(k, NewKey(), 1), false, nil
	}
	return own, same, nil
}

var errTooLate = errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep cluster secure` to finish"),
	"too late to undo, because members already reject connections without a key")
