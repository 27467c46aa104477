package addrmap

import (
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
)

// siteBlock is the number of offsets whose calls and jumps share an entry.
const siteBlock = 1 << 10

// sites has the entries of the table of sites while an index is written.
type sites struct {
	keys   []uint64
	starts []int // of the values
	values []byte
	last   uint64 // the end of the last site
}

// AddCalls adds the calls and tail calls of an image. Call it once, after the functions, symbols and rules, which tell where a tail
// call may lead. The error is the reader's.
func (w *Writer) AddCalls(image calls.Image) error { return image.Find(w.starts, w.sites.add) }

// starts yields the offsets at which functions may start. In a stripped image, only the rules tell them.
func (w *Writer) starts(yield func(uint64) bool) {
	for _, p := range w.named {
		if !yield(p.Start) {
			return
		}
	}
	for _, s := range w.symbols {
		if !yield(s.Addr) {
			return
		}
	}
	for _, s := range w.rules.spans {
		if !yield(s.start) {
			return
		}
	}
}

func (t *sites) add(s calls.Site) {
	if key := s.End / siteBlock; len(t.keys) == 0 || key != t.keys[len(t.keys)-1] {
		t.keys, t.starts, t.last = append(t.keys, key), append(t.starts, len(t.values)), key*siteBlock
	}
	head := (s.End-t.last)<<4 | uint64(s.Kind)<<1
	if s.Jump {
		head |= 1
	}
	if t.values, t.last = appendNumbers(t.values, head), s.End; s.Kind.HasTarget() {
		t.values = appendNumbers(t.values, s.Target)
	}
}

func (t *sites) write(out *pageWriter) {
	t.starts = append(t.starts, len(t.values))
	for i, key := range t.keys {
		out.add(key, t.values[t.starts[i]:t.starts[i+1]])
	}
	out.endTable()
}

// Sites returns the calls and possible tail calls that end within a range. Its time grows with the size of the range.
func (x *Index) Sites(ends symfile.Range) (found []calls.Site, err error) {
	for block := ends.Start / siteBlock; ends.Start < ends.End && block <= (ends.End-1)/siteBlock; block++ {
		key, value, err := x.find(siteTable, block)
		if err != nil {
			return nil, err
		}
		end := block * siteBlock
		for d := (decoder{data: value}); key == block && d.left() > 0 && end < ends.End; {
			head := d.number()
			end += head >> 4
			s := calls.Site{Callee: calls.Callee{Kind: calls.Kind(head >> 1 & 7)}, End: end, Jump: head&1 != 0}
			if s.Kind.HasTarget() {
				s.Target = d.number()
			}
			if d.failed || s.Kind > calls.Entry {
				return nil, damaged("the calls at offset %#x are malformed", block*siteBlock)
			}
			if end >= ends.Start && end < ends.End {
				found = append(found, s)
			}
		}
	}
	return found, nil
}
