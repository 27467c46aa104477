package addrmap

import "math"

// A span gives the addresses from start up to end to an item of a list.
type span struct {
	start, end uint64
	id         int32 // index in the list
}

// none is the id of addresses that belong to no item.
const none = -1

// spanAt returns the id at address, and the next address at which the id may change. The spans are sorted and do not overlap.
// It removes the spans that end before, so addresses must not fall between calls.
func spanAt(spans *[]span, address uint64) (id int32, next uint64) {
	rest := *spans
	for len(rest) > 0 && rest[0].end <= address {
		rest = rest[1:]
	}
	*spans = rest
	switch {
	case len(rest) == 0:
		return none, math.MaxUint64
	case rest[0].start > address:
		return none, rest[0].start
	}
	return rest[0].id, rest[0].end
}

// A flattener resolves overlaps of spans. It reuses its memory.
type flattener struct {
	open []span // a heap with the largest id first
}

// flatten appends to flat the parts of spans that no span with a larger id covers. The spans are sorted by start.
func (f *flattener) flatten(flat, spans []span) []span {
	f.open = f.open[:0]
	var address uint64
	for len(spans) > 0 || len(f.open) > 0 {
		if len(f.open) == 0 {
			address = spans[0].start
		}
		for len(spans) > 0 && spans[0].start <= address {
			f.push(spans[0])
			spans = spans[1:]
		}
		top := f.open[0]
		if len(spans) > 0 {
			top.end = min(top.end, spans[0].start)
		}
		if top.end > address {
			if n := len(flat) - 1; n >= 0 && flat[n].id == top.id && flat[n].end == address {
				flat[n].end = top.end
			} else {
				flat = append(flat, span{address, top.end, top.id})
			}
			address = top.end
		}
		for len(f.open) > 0 && f.open[0].end <= address {
			f.pop()
		}
	}
	return flat
}

// push and pop do not use container/heap, which would allocate for each of millions of spans.
func (f *flattener) push(s span) {
	f.open = append(f.open, s)
	h := f.open
	for i := len(h) - 1; i > 0 && h[i].id > h[(i-1)/2].id; i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
}

func (f *flattener) pop() {
	last := len(f.open) - 1
	f.open[0] = f.open[last]
	f.open = f.open[:last]
	h := f.open
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && h[child+1].id > h[child].id {
			child++
		}
		if h[i].id >= h[child].id {
			break
		}
		h[i], h[child] = h[child], h[i]
	}
}
