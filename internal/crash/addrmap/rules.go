package addrmap

import (
	"cmp"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// rules collects the rules for unwinding. A module has few different ones.
type rules struct {
	numbers  map[string]int32
	programs []cfi.Rule
	spans    []span // id is an index in programs
}

func (r *rules) add(code symfile.Range, rule cfi.Rule) {
	if code.Start >= code.End {
		return
	}
	if len(rule) > maxValue {
		rule = nil
	}
	n, ok := r.numbers[string(rule)]
	if !ok {
		n = int32(len(r.programs))
		r.numbers[string(rule)], r.programs = n, append(r.programs, slices.Clone(rule))
	}
	r.spans = append(r.spans, span{code.Start, code.End, n})
}

func (r *rules) write(out *pageWriter) {
	order := make([]span, len(r.spans))
	for i, s := range r.spans {
		order[i] = span{s.start, s.end, int32(i)}
	}
	slices.SortFunc(order, func(a, b span) int { return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(b.id, a.id)) })
	programs := make([]int32, len(order))
	for i := range order { // of overlapping rules, the last one in this order counts
		programs[i], order[i].id = r.spans[order[i].id].id, int32(i)
	}
	flat := new(flattener).flatten(r.spans[:0], order)
	for i, s := range flat {
		if i == 0 || flat[i-1].end < s.start || programs[flat[i-1].id] != programs[s.id] {
			out.add(s.start, r.programs[programs[s.id]])
		}
		if i+1 == len(flat) || s.end < flat[i+1].start {
			out.add(s.end, nil)
		}
	}
	out.endTable()
}
