package misses

import (
	"math"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// Merge adds the counts of several nodes. It returns each key and refusal once, in the order of the first appearance.
func Merge(lists ...[]Miss) []Miss {
	var all []Miss
	type identity struct {
		key     symid.IndexKey
		refusal api.Refusal
	}
	at := map[identity]int{}
	for _, list := range lists {
		for _, m := range list {
			index := identity{m.Key.Index(), m.Refusal}
			i, seen := at[index]
			if !seen {
				at[index] = len(all)
				all = append(all, m)
				continue
			}
			all[i] = all[i].plus(m)
		}
	}
	return all
}

// plus returns the sum of two counts of the same key.
func (m Miss) plus(other Miss) Miss {
	if m.Last.Before(other.Last) {
		m, other = other, m
	}
	if m.Key.Name == "" {
		m.Key = other.Key
	}
	if other.First.Before(m.First) {
		m.First = other.First
	}
	past := int(m.Day(0) - other.Day(0))
	counts := make([]uint16, Days)
	copy(counts, m.Counts)
	for i := past; i < min(Days, past+len(other.Counts)); i++ {
		counts[i] = uint16(min(int(counts[i])+int(other.Counts[i-past]), math.MaxUint16))
	}
	m.Counts = trimmed(counts)
	return m
}
