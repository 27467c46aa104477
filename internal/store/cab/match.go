package cab

import (
	"encoding/binary"
	"math/bits"
)

const (
	minMatch = 3
	maxMatch = 258
	// maxDistance is the farthest zlib reaches. Deflate allows 262 bytes more;
	// readers in the field have met cabinets made with zlib for decades.
	maxDistance = 32768 - 262
)

// A position has two candidates for a match: the latest one with the same short key, and the latest one with the same long key.
// Chains of six candidates make files 3 % smaller, and take twice as long. Changing any of these numbers changes packed bytes.
const (
	shortKey  = minMatch // bytes
	longKey   = 6
	shortBits = 15 // of the hash
	longBits  = 16

	stretch   = 512 // bytes that are searched at a time
	leastGain = 12  // if the matches of a stretch save fewer tokens, as in compressed sections,
	skipped   = 7   // so many stretches behind it are not searched
)

// A token is a literal or a match. Its low half is the byte, or 256 + length - 3. Its high half is noDistance, or distance - 1.
type token uint32

const (
	numValues  = 512 // of the low half
	noDistance = 1<<15 - 1
)

func literal(b byte) token { return token(b) | noDistance<<16 }

// candidates are the positions that the short key and the long key lead to. They may be too far back, or have other bytes.
type candidates [2]uint16

// matcher finds repetitions within one group. Its positions have 16 bits and wrap around, so they need no bounds check.
// A processor cannot predict the matches of debug information, so the inner loops choose with masks instead of branches.
type matcher struct {
	ring    [2*blockSize + 16]byte // the block and the one before it; the rest continues the second half
	short   [1 << shortBits]uint16
	long    [1 << longBits]uint16
	earlier [stretch]candidates // by position in the stretch
	tokens  [blockSize]token
}

func (m *matcher) reset() {
	clear(m.short[:])
	clear(m.long[:])
	clear(m.earlier[:])
}

// scan returns the tokens of group[start:end], one block. It must see the blocks of a group in order, from the first, after a reset.
//
//go:norace
func (m *matcher) scan(group []byte, start, end int) []token {
	from := start % (2 * blockSize)
	to := from + end - start
	room := m.ring[from : to+8] // keys reach past the block; they overwrite only bytes beyond maxDistance
	clear(room[copy(room, group[start:]):])
	if from == 0 {
		copy(m.ring[2*blockSize:], m.ring[:])
	}
	n := 0
	for pos := from; from < to; from += stretch {
		stop, saved := min(from+stretch, to), pos-n
		m.link(from, stop)
		if pos, n = m.choose(pos, stop, to, n); pos-n < saved+leastGain {
			from += skipped * stretch
			for stop = min(from+stretch, to); pos < stop; pos, n = pos+1, n+1 {
				m.tokens[n] = literal(m.ring[pos])
			}
		}
	}
	return m.tokens[:n]
}

func (m *matcher) word(at uint16) uint64 { return binary.LittleEndian.Uint64(m.ring[at : int(at)+8]) }

// link finds the candidates of all positions. It loads each word a turn early, because many processors let no load pass a store
// whose address is still unknown.
//
//go:norace
func (m *matcher) link(pos, end int) {
	for next := m.word(uint16(pos)); pos < end; pos += 2 {
		v := next
		next = m.word(uint16(pos + 2))
		pair := (*[2]candidates)(m.earlier[pos&(stretch-2):][:2])
		m.insert(&pair[0], v, uint16(pos))
		m.insert(&pair[1], v>>8, uint16(pos+1))
	}
}

// insert makes pos the latest position with the keys at the low end of v, and sets c to the former ones.
func (m *matcher) insert(c *candidates, v uint64, pos uint16) {
	s := uint32(v) * (0x35A7BD << (32 - 8*shortKey)) >> (32 - shortBits)
	l := v * (0x79B185EBCA87 << (64 - 8*longKey)) >> (64 - longBits)
	c[0], c[1] = m.short[s], m.long[l]
	m.short[s], m.long[l] = pos, pos
}

// below returns all bits if a < b, and otherwise none.
func below(a, b int64) int64 { return (a - b) >> 63 }

const eachByte = 0x0101010101010101

// repeated compares v, the word at pos, with a candidate. The result has a 1 in each of the leading bytes that are equal.
func (m *matcher) repeated(v uint64, pos, at uint16) int64 {
	x := v ^ m.word(at)
	return int64((x-1)&^x>>7) & eachByte & below(int64(pos-at-1), maxDistance)
}

// choose sets m.tokens[n:] to the tokens that start before stop. The last one may reach to end. It returns the new from and n.
//
//go:norace
func (m *matcher) choose(from, stop, end, n int) (_, _ int) {
	for from < stop {
		pos := uint16(from)
		v, c := m.word(pos), &m.earlier[pos%stretch]
		short, long := m.repeated(v, pos, c[0]), m.repeated(v, pos, c[1])
		at, best := c[below(short, long)&1], short|long
		// A literal is better if the next position has a longer match.
		later := m.repeated(v>>8, pos+1, m.earlier[(pos+1)%stretch][1])
		length := int(best * eachByte >> 56 &^ below(best, later))
		if best == eachByte {
			at = c[long>>56&1]
			length = m.extend(pos, at)
		}
		length = min(length, end-from)
		miss := int(below(int64(length), minMatch))
		match := token(256+length-minMatch) | token(pos-at-1)<<16
		m.tokens[uint(n)%blockSize] = match ^ (match^literal(byte(v)))&token(miss)
		n, from = n+1, from+1+(length-1)&^miss
	}
	return from, n
}

// extend returns the length of a match whose first word is equal.
func (m *matcher) extend(pos, at uint16) int {
	for n := uint16(8); n < maxMatch; n += 8 {
		if x := m.word(pos+n) ^ m.word(at+n); x != 0 {
			return min(int(n)+bits.TrailingZeros64(x)>>3, maxMatch)
		}
	}
	return maxMatch
}
