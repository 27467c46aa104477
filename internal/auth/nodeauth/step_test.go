package nodeauth

import (
	"errors"
	"math/rand/v2"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
)

// TestNext: in whatever order members follow, and whoever leads meanwhile, all end with the same ring, and any
// two of them accept each other's connections at every moment.
func TestNext(t *testing.T) {
	a := NewKey()
	for _, tt := range []struct {
		name string
		from Ring
		goal Goal
		good func(Ring) bool
	}{
		{"secure", Single(Plain), Secure, func(r Ring) bool { return r.Secure() && r.Strict() }},
		{"rotate", Single(a), Rotate, func(r Ring) bool { return r.Strict() && !r.accepts(a) }},
		{"finish", Single(a), Finish, func(r Ring) bool { return r.accepts(a) }},
		{"secure again", Single(a), Secure, func(r Ring) bool { return r.accepts(a) }},
		{"undo nothing", Single(Plain), Undo, func(r Ring) bool { return !r.Secure() }},
	} {
		for seed := range uint64(fulltest.Rounds(40, 200)) {
			rings := converge(t, []Ring{tt.from, tt.from, tt.from}, tt.goal, rand.New(rand.NewPCG(seed, 0)), -1)
			if !tt.good(rings[0]) {
				t.Fatalf("%s ends with %s", tt.name, rings[0])
			}
		}
	}
}

// TestUndo: until a member refuses plain connections there is a way back, then there is none.
func TestUndo(t *testing.T) {
	undone := 0
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		rings := converge(t, []Ring{Single(Plain), Single(Plain), Single(Plain)}, Secure, rnd, rnd.IntN(9))
		strict := rings[0].Strict() || rings[1].Strict() || rings[2].Strict()
		others := []State{rings[1].State(), rings[2].State()}
		_, _, err := Next(rings[0], others, Undo)
		if strict != errors.Is(err, catalog.ErrConflict) {
			t.Fatalf("Next of %s with %v to undo: error = %v, want one only if a member refuses plain connections", rings[0], others, err)
		}
		if err == nil {
			undone++
			if rings = converge(t, rings, Undo, rnd, -1); !rings[0].accepts(Plain) || len(rings[0].keys) != 1 {
				t.Fatalf("undone is %s, want plain", rings[0])
			}
		}
	}
	if undone == 0 || undone == 300 {
		t.Errorf("%d of 300 changes could be undone, want some", undone)
	}
}

// TestCatchUp: a member with a ring of the past gets the present one.
func TestCatchUp(t *testing.T) {
	a, b, c := NewKey(), NewKey(), NewKey()
	for name, own := range map[string]Ring{"one key": Single(b), "two keys": at(b, c, 1)} {
		for _, old := range []Ring{at(a, b, 1), at(a, b, 2)} {
			next, done, err := Next(own, []State{own.State(), old.State()}, Finish)
			if done || err != nil || !next.State().Equal(own.State()) {
				t.Errorf("%s: Next with a member that has %s = %s, %t, %v, want %s for it", name, old, next, done, err, own)
			}
		}
	}
}

// TestJoining expects that a node can join with a copy of the key that was made during a change, in every later step of it.
func TestJoining(t *testing.T) {
	a, b := NewKey(), NewKey()
	for copied := 1; copied < last; copied++ {
		joiner := at(a, b, copied).Joining()
		for now := copied; now <= last; now++ {
			if member := at(a, b, now); !member.accepts(joiner.inUse()) || !joiner.accepts(member.inUse()) {
				t.Errorf("a node with %s cannot join members with %s", joiner, member)
			}
		}
		if r := at(Plain, b, copied).Joining(); !r.Strict() {
			t.Errorf("a copy from a cluster that gets its first key: the node has %s, want it to refuse plain connections", r)
		}
	}
}

// TestChangedMinds: whatever operators ask for meanwhile, members accept each other's connections, and the cluster can
// be secured.
func TestChangedMinds(t *testing.T) {
	for seed := range uint64(fulltest.Rounds(50, 500)) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		rings := []Ring{Single(Plain), Single(Plain), Single(Plain)}
		for range 30 {
			lead := rnd.IntN(len(rings))
			if next, _, err := Next(rings[lead], statesOf(rings, lead), Goal(rnd.IntN(4))); err == nil {
				follow(t, rings, next, rnd, 1+rnd.IntN(len(rings)))
			}
		}
		if converge(t, rings, Secure, rnd, -1); !rings[0].Strict() {
			t.Fatalf("seed %d ends with %s, want a key", seed, rings[0])
		}
	}
}

// statesOf returns what all but one member say.
func statesOf(rings []Ring, lead int) (states []State) {
	for i, r := range rings {
		if i != lead {
			states = append(states, r.State())
		}
	}
	return states
}

// follow gives the next ring to at most so many members, and checks at each moment that all accept each other.
func follow(t *testing.T, rings []Ring, next Ring, rnd *rand.Rand, most int) (changes int) {
	t.Helper()
	for _, i := range rnd.Perm(len(rings)) {
		if changes == most || rings[i].State().Equal(next.State()) {
			continue
		}
		changes++
		rings[i] = next
		for _, x := range rings {
			for _, y := range rings {
				if !y.accepts(x.inUse()) {
					t.Fatalf("%s is refused by %s", x, y)
				}
			}
		}
	}
	return changes
}

// converge lets members follow one at a time, with a new leader now and then, until Next says done or after a
// number of single changes.
func converge(t *testing.T, rings []Ring, goal Goal, rnd *rand.Rand, stop int) []Ring {
	t.Helper()
	for range 100 {
		lead := rnd.IntN(len(rings))
		next, done, err := Next(rings[lead], statesOf(rings, lead), goal)
		if err != nil {
			t.Fatalf("Next(%s, %v, %d): %v", rings[lead], statesOf(rings, lead), goal, err)
		}
		if done {
			return rings
		}
		if goal == Rotate {
			goal = Finish
		}
		most := 1 + rnd.IntN(len(rings)) // the leader may end before all have followed
		if stop >= 0 {
			most = min(most, stop)
		}
		changes := follow(t, rings, next, rnd, most)
		if stop >= 0 {
			if stop -= changes; stop == 0 {
				return rings
			}
		}
	}
	t.Fatalf("goal %d is not reached: %v", goal, rings)
	return nil
}
