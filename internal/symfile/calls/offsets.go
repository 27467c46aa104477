package calls

import (
	"math/bits"
	"sort"
)

// offsets is a set of offsets in some sections.
type offsets struct {
	sections []Section
	bits     [][]uint64 // for each section
}

// newOffsets returns an empty set. The sections are sorted.
func newOffsets(sections []Section) offsets {
	set := offsets{sections: sections}
	for _, s := range sections {
		set.bits = append(set.bits, make([]uint64, s.Content.Size()/64+1))
	}
	return set
}

// add ignores an offset outside the sections.
func (o offsets) add(offset uint64) {
	if i := sectionAt(o.sections, offset); i >= 0 {
		at := offset - o.sections[i].Start
		o.bits[i][at/64] |= 1 << (at % 64)
	}
}

func (o offsets) has(offset uint64) bool {
	i := sectionAt(o.sections, offset)
	if i < 0 {
		return false
	}
	at := offset - o.sections[i].Start
	return o.bits[i][at/64]>>(at%64)&1 != 0
}

func (o offsets) sorted() (all []uint64) {
	for i, words := range o.bits {
		for n, word := range words {
			for ; word != 0; word &= word - 1 {
				all = append(all, o.sections[i].Start+uint64(64*n+bits.TrailingZeros64(word)))
			}
		}
	}
	return all
}

// sectionAt returns the index of the section with an offset, or -1.
func sectionAt(sections []Section, offset uint64) int {
	i := sort.Search(len(sections), func(i int) bool { return sections[i].Start > offset }) - 1
	if i < 0 || offset-sections[i].Start >= uint64(sections[i].Content.Size()) {
		return -1
	}
	return i
}
