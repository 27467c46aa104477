package addrmap

import "symkeep/internal/symfile/debuginfo"

// texts gives numbers to names and paths. The index stores only those that its entries use.
type texts struct {
	demangle     func(string) string
	names, paths map[string]debuginfo.Text
	list         []text // by number
}

type text struct {
	value    string
	readable bool // it needs no demangling
	used     bool
}

func newTexts(demangle func(string) string) *texts {
	return &texts{demangle: demangle, names: map[string]debuginfo.Text{}, paths: map[string]debuginfo.Text{}, list: []text{{readable: true}}}
}

// number returns the number of b in known, which is t.names or t.paths.
func (t *texts) number(known map[string]debuginfo.Text, b []byte) debuginfo.Text {
	b = b[:min(len(b), debuginfo.MaxText)]
	n, ok := known[string(b)]
	if !ok && len(b) > 0 {
		value := string(b)
		n = debuginfo.Text(len(t.list))
		known[value], t.list = n, append(t.list, text{value: value})
	}
	return n
}

func (t *texts) use(n debuginfo.Text) { t.list[n].used = true }

// raw returns a text as the file has it.
func (t *texts) raw(n debuginfo.Text) string { return t.list[n].value }

// readable returns a text as the index stores it.
func (t *texts) readable(n debuginfo.Text) string {
	if t.list[n].readable {
		return t.list[n].value
	}
	name := t.demangle(t.list[n].value)
	return name[:min(len(name), debuginfo.MaxText)]
}

func (t *texts) write(out *pageWriter) {
	var value []byte
	for n := 1; n < len(t.list); n++ {
		if value = value[:0]; t.list[n].used {
			value = append(value, t.readable(debuginfo.Text(n))...)
		}
		out.add(uint64(n), value)
	}
	out.endTable()
}
