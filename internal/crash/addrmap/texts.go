package addrmap

import (
	"bytes"
	"hash/maphash"

	"symkeep/internal/symfile/debuginfo"
)

// texts gives numbers to names and paths. The index stores only those that its entries use.
type texts struct {
	demangle     func(string) string
	seeds        [2]maphash.Seed
	names, paths map[textHash]debuginfo.Text
	list         []text // by number
	store        textStore
}

// A textHash stands for a text, so that finding a repeated text reads nothing from the disk. Among 100 million texts, the chance of a
// collision is below 1e-13. The seeds are random, so a file cannot be made to collide.
type textHash [3]uint32

type text struct {
	textPlace
	readable bool // it needs no demangling
	reserved bool // it is internal to the C library. glibc starts the names of stdio with _IO_
	used     bool
}

func newTexts(demangle func(string) string) *texts {
	return &texts{
		demangle: demangle, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		names: map[textHash]debuginfo.Text{}, paths: map[textHash]debuginfo.Text{}, list: []text{{readable: true}},
	}
}

// number returns the number of b in known, which is t.names or t.paths.
func (t *texts) number(known map[textHash]debuginfo.Text, b []byte) debuginfo.Text {
	b = b[:min(len(b), debuginfo.MaxText)]
	first := maphash.Bytes(t.seeds[0], b)
	hash := textHash{uint32(first), uint32(first >> 32), uint32(maphash.Bytes(t.seeds[1], b))}
	n, ok := known[hash]
	if !ok && len(b) > 0 {
		n = debuginfo.Text(len(t.list))
		reserved := bytes.HasPrefix(b, []byte("__")) || bytes.HasPrefix(b, []byte("_IO_"))
		known[hash], t.list = n, append(t.list, text{textPlace: t.store.add(b), reserved: reserved})
	}
	return n
}

func (t *texts) use(n debuginfo.Text) { t.list[n].used = true }

// raw returns a text as the file has it.
func (t *texts) raw(n debuginfo.Text) string { return t.store.text(t.list[n].textPlace) }

// readable returns a text as the index stores it.
func (t *texts) readable(n debuginfo.Text) string {
	if t.list[n].readable {
		return t.raw(n)
	}
	name := t.demangle(t.raw(n))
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
