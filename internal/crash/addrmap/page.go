package addrmap

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
	"sort"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// pageSize is the size at which the writer ends a page. Larger pages compress better, but a lookup unpacks a whole page.
	pageSize = 32 << 10
	// maxValue is the size of the largest value, so that no page has more than maxPage bytes, packed or not.
	maxValue = 64 << 10
	maxPage  = 128 << 10
)

// A page is a part of a table, unpacked. Values are parts of one string, so that a lookup returns names without copying them.
type page struct {
	keys   []uint64
	starts []uint32 // value i is values[starts[i]:starts[i+1]]
	values string
}

// find returns the entry of a table with the largest key that is not above key. The value is empty if there is none.
func (x *Index) find(table int, key uint64) (found uint64, value string, err error) {
	slots := x.tables[table]
	n := sort.Search(len(slots), func(i int) bool { return slots[i].first > key })
	if n == 0 {
		return 0, "", nil
	}
	s := &slots[n-1]
	p := s.cached()
	if p == nil {
		if p, err = x.readPage(s); err != nil {
			return 0, "", err
		}
		x.cache.add(s, p)
	}
	i := int(min(key-s.first, uint64(len(p.keys)-1))) // right at once for texts, whose keys have no gaps
	if p.keys[i] > key {
		i, _ = slices.BinarySearch(p.keys[:i], key+1)
		i--
	}
	return p.keys[i], p.values[p.starts[i]:p.starts[i+1]], nil
}

var unpacker = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxPage), zstd.WithDecoderConcurrency(0))
})

// unpackBuffers have spare room after the largest page, which lets zstd copy in larger steps.
var unpackBuffers = sync.Pool{New: func() any { return new([maxPage + 64]byte) }}

func (x *Index) readPage(s *slot) (*page, error) {
	packed, err := x.read(s.offset, s.size)
	if err != nil {
		return nil, err
	}
	if crc32.Checksum(packed, castagnoli) != s.sum {
		return nil, damaged("checksum mismatch in the page at byte %d", s.offset)
	}
	z, err := unpacker()
	if err != nil {
		return nil, err
	}
	buffer := unpackBuffers.Get().(*[maxPage + 64]byte)
	defer unpackBuffers.Put(buffer)
	plain, err := z.DecodeAll(packed, buffer[:0])
	if err != nil {
		return nil, damaged("cannot decompress the page at byte %d: %v", s.offset, err)
	}
	p := decodePage(string(plain), s.first)
	if p == nil {
		return nil, damaged("the page at byte %d is malformed", s.offset)
	}
	return p, nil
}

// decodePage returns the page whose first key is first, or nil if it is malformed.
func decodePage(plain string, first uint64) *page {
	d := decoder{data: plain}
	n := d.count()
	if n == 0 {
		return nil
	}
	p := &page{keys: make([]uint64, n), starts: make([]uint32, n+1), values: plain}
	p.keys[0] = first
	for i := 1; i < n; i++ {
		if p.keys[i] = p.keys[i-1] + d.number(); p.keys[i] <= p.keys[i-1] {
			return nil
		}
	}
	total := 0
	for i := range n {
		if total += d.count(); total > d.left() {
			return nil
		}
		p.starts[i+1] = uint32(total)
	}
	if d.failed || total != d.left() {
		return nil
	}
	for i := range p.starts {
		p.starts[i] += uint32(len(plain) - total)
	}
	return p
}

// bytes returns the memory that the page uses.
func (p *page) bytes() int64 {
	const fixed = 256 // the page itself, and its place in the cache
	return int64(fixed + 8*len(p.keys) + 4*len(p.starts) + len(p.values))
}

// A pageWriter writes the tables of an index, one after another. After an error it writes nothing, and close returns the error.
type pageWriter struct {
	out       io.Writer
	packer    *zstd.Encoder
	err       error
	directory []byte

	// The current table.
	pages     uint64
	slots     []byte
	lastFirst uint64

	// The current page.
	entries             uint64
	first, last         uint64
	keys, sizes, values []byte

	plain, packed []byte
}

// newPageWriter starts an index whose directory begins with head.
func newPageWriter(out io.Writer, head []byte) (*pageWriter, error) {
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithEncoderCRC(false), zstd.WithWindowSize(maxPage))
	if err != nil {
		return nil, err
	}
	_, err = io.WriteString(out, magic)
	return &pageWriter{out: out, packer: packer, directory: head}, err
}

// add adds an entry to the current table. Keys must rise, and a value has at most maxValue bytes.
func (w *pageWriter) add(key uint64, value []byte) {
	if w.entries == 0 {
		w.first = key
	} else {
		w.keys = binary.AppendUvarint(w.keys, key-w.last)
	}
	w.entries++
	w.last = key
	w.sizes = binary.AppendUvarint(w.sizes, uint64(len(value)))
	w.values = append(w.values, value...)
	if len(w.keys)+len(w.sizes)+len(w.values) >= pageSize {
		w.endPage()
	}
}

func (w *pageWriter) endPage() {
	if w.entries == 0 {
		return
	}
	w.plain = binary.AppendUvarint(w.plain[:0], w.entries)
	w.plain = append(append(append(w.plain, w.keys...), w.sizes...), w.values...)
	w.packed = w.packer.EncodeAll(w.plain, w.packed[:0])
	w.write(w.packed)
	w.slots = appendNumbers(w.slots, w.first-w.lastFirst, uint64(len(w.packed)), uint64(crc32.Checksum(w.packed, castagnoli)))
	w.pages++
	w.lastFirst = w.first
	w.entries, w.keys, w.sizes, w.values = 0, w.keys[:0], w.sizes[:0], w.values[:0]
}

func (w *pageWriter) endTable() {
	w.endPage()
	w.directory = append(binary.AppendUvarint(w.directory, w.pages), w.slots...)
	w.pages, w.slots, w.lastFirst = 0, w.slots[:0], 0
}

// close writes the directory and the trailer.
func (w *pageWriter) close() error {
	end := binary.LittleEndian.AppendUint32(w.directory, uint32(len(w.directory)))
	w.write(binary.LittleEndian.AppendUint32(end, crc32.Checksum(w.directory, castagnoli)))
	return w.err
}

func (w *pageWriter) write(b []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(b)
	}
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}
