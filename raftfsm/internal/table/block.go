package table

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync"

	"github.com/klauspost/compress/s2"
)

// These limits are part of the format. A block that exceeds one of them is split, unless it has only one row.
const (
	maxRows  = 32
	maxBytes = 8 << 10 // of suffixes and values, before compression
)

// maxDecodedBytes bounds the memory for a corrupt block. Every row is much smaller, because it comes from one log entry.
const maxDecodedBytes = 4 << 20

// blockMarker starts every block. No plain value in these buckets starts with it.
var blockMarker = []byte{0xff, 0x00}

var errMalformed = errors.New("malformed block")

// A row is the stored form of a key and a value. A keyCodec converts it to and from the full key.
type row struct {
	pkg    uint32 // package number; 0 if the layout has no package
	suffix []byte // of the key
	value  []byte
}

// A block holds decoded rows, and buffers that are reused for the next block.
type block struct {
	rows    []row
	decoded []byte // the rows point into it
	scratch []byte
}

var blockPool = sync.Pool{New: func() any { return new(block) }}

// decode replaces the rows with those of a stored block. After a success, there is at least one row.
func (b *block) decode(stored []byte) error {
	compressed, isBlock := bytes.CutPrefix(stored, blockMarker)
	size, err := s2.DecodedLen(compressed)
	if !isBlock || err != nil {
		return errMalformed
	}
	if size == 0 || size > maxDecodedBytes {
		return errMalformed
	}
	b.decoded, err = s2.Decode(b.decoded[:cap(b.decoded)], compressed)
	if err != nil {
		return errMalformed
	}
	b.rows = b.rows[:0]
	var r row
	for rest := b.decoded; len(rest) > 0; {
		delta, n := binary.Varint(rest)
		if n <= 0 || len(b.rows) == maxRows {
			return errMalformed
		}
		r.pkg += uint32(delta)
		r.suffix, rest = cutField(rest[n:])
		r.value, rest = cutField(rest)
		if r.value == nil {
			return errMalformed
		}
		b.rows = append(b.rows, r)
	}
	return nil
}

// cutField splits off a length-prefixed field. Both results are nil if data is truncated.
func cutField(data []byte) (field, rest []byte) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > uint64(len(data)-n) {
		return nil, nil
	}
	data = data[n:]
	return data[:size], data[size:]
}

// encode returns a new stored block with the given rows.
func (b *block) encode(rows []row) []byte {
	raw := b.scratch[:0]
	var previous uint32
	for _, r := range rows {
		raw = binary.AppendVarint(raw, int64(r.pkg)-int64(previous))
		raw = binary.AppendUvarint(raw, uint64(len(r.suffix)))
		raw = append(raw, r.suffix...)
		raw = binary.AppendUvarint(raw, uint64(len(r.value)))
		raw = append(raw, r.value...)
		previous = r.pkg
	}
	b.scratch = append(raw, blockMarker...)
	b.scratch = appendSnappy(b.scratch, raw)
	return bytes.Clone(b.scratch[len(raw):])
}

func needsSplit(rows []row) bool {
	size := 0
	for _, r := range rows {
		size += len(r.suffix) + len(r.value)
	}
	return len(rows) > maxRows || (size > maxBytes && len(rows) > 1)
}
