package postings

import (
	"encoding/binary"
	"iter"
	"sort"

	"symkeep/internal/catalog"
)

// A Member is a package in a series.
type Member struct {
	ID           catalog.PackageID
	VerdictIndex uint64 // 0 unless the package is good
}

func (m Member) precedes(other Member) bool {
	return m.ID < other.ID && m.VerdictIndex <= other.VerdictIndex
}

func (r *Reader) member(p position) Member {
	value := r.get(p.memberKey())
	return Member{ID: catalog.PackageID(value[8:]), VerdictIndex: binary.BigEndian.Uint64(value)}
}

// A Series is an immutable list of packages of one class, which is sorted by both ID and verdict. Concurrent pushes can finish in
// any order, so a class may need several series. The zero value is empty.
type Series struct {
	Class
	r          *Reader
	numbers    bitset
	start, end int // only the numbers in this half-open range count; both ends of the range are members
}

func (r *Reader) newSeries(class Class, numbers bitset) Series {
	return Series{Class: class, r: r, numbers: numbers}.slice(0, len(numbers)*wordBits)
}

func (s Series) slice(start, end int) Series {
	s.start = s.numbers.next(start)
	s.end = s.numbers.previous(end-1) + 1
	if s.start == none || s.start >= s.end {
		s.start, s.end = 0, 0
	}
	return s
}

func (s Series) at(number int) Member { return s.r.member(position{s.Product, number}) }

// IsEmpty reports whether the series has no packages.
func (s Series) IsEmpty() bool { return s.start == s.end }

// First returns the oldest package. The series must not be empty.
func (s Series) First() Member { return s.at(s.start) }

// Last returns the newest package. The series must not be empty.
func (s Series) Last() Member { return s.at(s.end - 1) }

// Len returns the number of packages.
func (s Series) Len() int { return s.numbers.countBelow(s.end) - s.numbers.countBelow(s.start) }

// WithoutLast returns the series without its newest package.
func (s Series) WithoutLast() Series { return s.slice(s.start, s.end-1) }

// Rest returns the series without its first package.
func (s Series) Rest() Series { return s.slice(s.start+1, s.end) }

// All yields the packages, oldest first.
func (s Series) All() iter.Seq[Member] {
	return func(yield func(Member) bool) {
		for rest := s; !rest.IsEmpty(); rest = rest.Rest() {
			if !yield(rest.First()) {
				return
			}
		}
	}
}

// From returns the packages that are new enough. If a package is, all later ones must be too.
func (s Series) From(newEnough func(Member) bool) Series {
	dropped := gallop(s.end-s.start, func(i int) bool { return newEnough(s.at(s.numbers.next(s.start + i))) })
	return s.slice(s.start+dropped, s.end)
}

// Until returns the packages that are old enough. If a package is, all earlier ones must be too.
func (s Series) Until(oldEnough func(Member) bool) Series {
	dropped := gallop(s.end-s.start, func(i int) bool { return oldEnough(s.at(s.numbers.previous(s.end - 1 - i))) })
	return s.slice(s.start, s.end-dropped)
}

// After returns the packages that follow a result of Until.
func (s Series) After(older Series) Series { return s.slice(max(s.start, older.end), s.end) }

// gallop is like sort.Search, but its cost depends on the result instead of n.
func gallop(n int, reached func(int) bool) int {
	low, high := 0, 0
	for high < n && !reached(high) {
		low = high + 1
		high = 2*high + 1
	}
	return low + sort.Search(min(high, n)-low, func(i int) bool { return reached(low + i) })
}
