package postings

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// A Class has the attributes by which queries can select packages without reading their rows.
type Class struct {
	Product     string
	State       catalog.State
	Limit       catalog.Limit // of the token that pushed the package
	PullRequest bool
	Guest       bool // all the package's rows in the queried group or tier are restricted
}

func classOf(p *schema.PackageRow) Class {
	return Class{Product: p.Product, State: p.State, Limit: p.LimitedTo, PullRequest: p.Labels[catalog.LabelChange] != ""}
}

// IsGood reports whether the packages are served.
func (c Class) IsGood() bool { return c.State == catalog.StateGood }

func (c Class) encode() string {
	fields := []string{string(c.State), strconv.FormatBool(c.PullRequest)}
	return strings.Join(append(fields, c.Limit...), "\x00")
}

func decodeClass(product string, data []byte) Class {
	fields := strings.Split(string(data), "\x00")
	return Class{Product: product, State: catalog.State(fields[0]), PullRequest: fields[1] == "true", Limit: fields[2:]}
}

// A position identifies a package in bitsets. Each product numbers its packages from zero, which keeps the sets dense.
type position struct {
	product string
	number  int
}

func productPrefix(kind byte, product string) []byte {
	return slices.Concat([]byte{kind}, []byte(product), []byte{0})
}

// memberKey sorts the highest number first.
func (p position) memberKey() []byte {
	return binary.BigEndian.AppendUint32(productPrefix(kindMember, p.product), ^uint32(p.number))
}

func positionKey(id []byte) []byte { return append([]byte{kindPosition}, id...) }

const maxCachedPositions = 1 << 16

func (r *Reader) findPosition(id []byte) (position, bool) {
	if p, cached := r.positions[catalog.PackageID(id)]; cached {
		return p, true
	}
	value := r.get(positionKey(id))
	if value == nil {
		return position{}, false
	}
	if len(r.positions) == maxCachedPositions {
		clear(r.positions)
	}
	p := position{product: string(value[4:]), number: int(binary.BigEndian.Uint32(value))}
	r.positions[catalog.PackageID(id)] = p
	return p, true
}

// position returns the position of a package that has rows.
func (r *Reader) position(id []byte) position {
	p, found := r.findPosition(id)
	if !found {
		panic("raftfsm: the lookup index does not contain package " + strconv.Quote(string(id)))
	}
	return p
}

// A storedSeries contains all packages of a series. Every indexed package is in exactly one.
type storedSeries struct {
	id      uint32
	class   Class
	numbers bitset
}

func (r *Reader) storedSeries(product string) []storedSeries {
	all, cached := r.series[product]
	if cached {
		return all
	}
	for id, value := range r.scan(productPrefix(kindSeries, product)) {
		numbers, class := mustCutBitset(value)
		all = append(all, storedSeries{binary.BigEndian.Uint32(id), decodeClass(product, class), numbers})
	}
	r.series[product] = all
	return all
}

// PackageWritten must be called when a package row is added or changed.
func (w *Writer) PackageWritten(p *schema.PackageRow) {
	if w.covers(schema.BucketPackages, []byte(p.ID)) {
		w.indexPackage(p)
	}
}

func (w *Writer) indexPackage(p *schema.PackageRow) {
	w.put(versionRowKey(p), []byte{1})
	if p.Released { // it has no rows left
		w.removePackage(p.ID)
		return
	}
	class, member := classOf(p), Member{ID: p.ID}
	if class.IsGood() {
		member.VerdictIndex = p.VerdictIndex
	}
	at, known := w.r.findPosition([]byte(p.ID))
	if !known {
		at = w.assignPosition(p)
	}
	if p.Pin != "" || !known && w.hasPinnableVersion(p) {
		w.addTo(pinnableList, at)
	}
	if known {
		unchanged := w.seriesAt(at).class.encode() == class.encode() && w.r.member(at) == member
		if unchanged {
			return
		}
		w.leaveSeries(at)
	}
	w.put(at.memberKey(), append(binary.BigEndian.AppendUint64(nil, member.VerdictIndex), member.ID...))
	series := w.seriesFor(class, member, at.number)
	series.numbers.add(at.number)
	w.putSeries(series)
}

func (w *Writer) assignPosition(p *schema.PackageRow) position {
	at := position{product: p.Product}
	prefix := productPrefix(kindMember, p.Product)
	if highest, _ := w.r.search.Seek(prefix); bytes.HasPrefix(highest, prefix) {
		at.number = int(^binary.BigEndian.Uint32(highest[len(prefix):])) + 1
	}
	w.put(positionKey([]byte(p.ID)), append(binary.BigEndian.AppendUint32(nil, uint32(at.number)), p.Product...))
	return at
}

func (w *Writer) removePackage(id catalog.PackageID) {
	at, known := w.r.findPosition([]byte(id))
	if !known {
		return
	}
	w.leaveSeries(at)
	w.removeFrom(pinnableList, at)
	w.delete(at.memberKey())
	w.delete(positionKey([]byte(id)))
	delete(w.r.positions, id)
}

func (w *Writer) seriesAt(at position) storedSeries {
	all := w.r.storedSeries(at.product)
	return all[slices.IndexFunc(all, func(s storedSeries) bool { return s.numbers.has(at.number) })]
}

func (w *Writer) leaveSeries(at position) {
	series := w.seriesAt(at)
	series.numbers.remove(at.number)
	w.putSeries(series)
}

// seriesFor returns the first series of a class that stays sorted if a package joins it, or else a new one.
func (w *Writer) seriesFor(class Class, member Member, number int) storedSeries {
	var unusedID uint32
	for _, s := range w.r.storedSeries(class.Product) {
		unusedID = s.id + 1
		if s.class.encode() != class.encode() {
			continue
		}
		before, after := s.numbers.previous(number), s.numbers.next(number)
		followsPrevious := before == none || w.r.member(position{class.Product, before}).precedes(member)
		precedesNext := after == none || member.precedes(w.r.member(position{class.Product, after}))
		if followsPrevious && precedesNext {
			return s
		}
	}
	return storedSeries{id: unusedID, class: class}
}

func (w *Writer) putSeries(s storedSeries) {
	delete(w.r.series, s.class.Product)
	key := binary.BigEndian.AppendUint32(productPrefix(kindSeries, s.class.Product), s.id)
	if s.numbers.isEmpty() {
		w.delete(key)
		return
	}
	w.put(key, append(s.numbers.appendTo(nil), s.class.encode()...))
}
