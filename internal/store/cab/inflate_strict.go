package cab

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"sync"
)

// strictInflater decodes the deflate bytes that a Writer of version 1 can have
// written, and refuses all others, RFC 1951 or not: the readers of cabinets differ
// in what they bear, and the strictest of them bears what a Writer writes. It
// shares no code with the encoder, nor with the inflater of Proof and VerifyRaw: this one reads
// every blob when it is packed, taken in or served, that one when its content is judged for the first time.
//
// It is reused, not shared; its memory is fixed.
type strictInflater struct {
	lit, dist, head decoder
	lens            [numLengths + numDistances]uint8
	in              blockBuffer // the deflate bytes of a block
	window          blockBuffer // for a block that is too close to the end of its group to be decoded in place
}

var strictInflaters = sync.Pool{New: func() any { return new(strictInflater) }}

// Numbers of symbols of RFC 1951 section 3.2.5, those that only a fixed code has
// included.
const (
	numLengths   = 288
	numDistances = 32
	numHead      = 19
)

// strictPadding is how many bytes a bitReader may read behind the deflate bytes.
const strictPadding = 16

// maxDeflated is more than the deflate bytes of any block, because a raw byte takes at most 15 bits.
const maxDeflated = 2*blockSize - strictPadding

// An entry of a decoder describes one symbol. From the lowest bit on, it has the bits of the code and its extra bits together (8), the
// bits of the code alone (8), the kind (8), the bits of the code if it is a literal (8), the mask of the extra bits (16), and the literal,
// length or distance that they add to (16).
type entry uint64

// Kinds of entries. A symbol that version 1 does not have is of no kind. An entry of 0 stands for a code that is too long for the table.
const (
	kindLiteral entry = 1 << (16 + iota)
	kindMatch
	kindEnd
)

func newEntry(kind entry, base, extra int) entry {
	return entry(extra) | kind | (1<<extra-1)<<32 | entry(base)<<48
}

// withCode returns the entry of the symbol for a code of n bits.
func (e entry) withCode(n entry) entry { return e + n + n<<8 + n*entry(e.literals())<<24 }

// literals returns 1 for a literal, and 0 for other symbols.
func (e entry) literals() int { return int(e / kindLiteral & 1) }

// bits returns the size of the symbol in the stream.
func (e entry) bits() uint { return uint(e) & 63 }

// skip returns the size of a literal in the stream, and 0 for other symbols. Only its lowest 6 bits are valid.
func (e entry) skip() uint { return uint(e >> 24) }

// value returns the literal, length or distance of the symbol at the low end of acc.
func (e entry) value(acc uint64) int { return int(e>>48) + int(uint16(acc>>(e>>8&63))&uint16(e>>32)) }

// The longest code that one look-up decodes, in bits. The tables fit into the first cache of a processor.
const (
	literalBits  = 11
	distanceBits = 8
	headBits     = 7

	literalMask  = 1<<literalBits - 1
	distanceMask = 1<<distanceBits - 1
)

// decoder decodes one prefix code that is complete.
type decoder struct {
	fast   [1 << literalBits]entry
	mask   uint64            // of the bits that index fast
	sorted [numLengths]entry // in the order of the codes
	count  [codeLimit + 1]int
}

var literalEntries, distanceEntries, headEntries = func() (lit [numLengths]entry, dist [numDistances]entry, head [numHead]entry) {
	for s := range endOfBlock {
		lit[s] = newEntry(kindLiteral, s, 0)
	}
	lit[endOfBlock] = kindEnd
	for l, c := range lengthClasses {
		if lit[c.symbol] == 0 {
			lit[c.symbol] = newEntry(kindMatch, l+minMatch, int(c.extra))
		}
	}
	for s := range numDistance {
		base, extra := s, 0
		if s >= 4 {
			extra = s/2 - 1
			base = (2 + s&1) << extra
		}
		dist[s] = newEntry(kindMatch, base+1, extra)
	}
	for s := range head {
		head[s] = newEntry(kindLiteral, s, 0)
	}
	return lit, dist, head
}()

// build makes d decode the canonical code of these lengths (RFC 1951 section
// 3.2.2). A code that is not complete is an error: so is one of a single symbol.
func (d *decoder) build(what string, lens []uint8, entries []entry, fastBits int) error {
	clear(d.count[:])
	space := 0
	for _, n := range lens {
		if n > 0 {
			d.count[n]++
			space += 1 << (codeLimit - n)
		}
	}
	if space != 1<<codeLimit {
		return fmt.Errorf("%w: %s code uses %d of %d slots, expected a complete Huffman code", ErrCorrupt, what, space, 1<<codeLimit)
	}
	var rank [codeLimit + 2]int // of the next symbol of each length
	for n := 1; n <= codeLimit; n++ {
		rank[n+1] = rank[n] + d.count[n]
	}
	for s, n := range lens {
		if n > 0 {
			d.sorted[rank[n]] = entries[s].withCode(entry(n))
			rank[n]++
		}
	}
	d.fill(fastBits)
	return nil
}

// fill makes the table of the codes of up to fastBits bits. It doubles the table for each length, which repeats the shorter codes.
func (d *decoder) fill(fastBits int) {
	d.fast[0], d.mask = 0, 1<<fastBits-1
	code, rest := uint16(0), d.sorted[:] // the code is at the high end
	for n := 1; n <= fastBits; n++ {
		copy(d.fast[1<<(n-1):], d.fast[:1<<(n-1)])
		for _, e := range rest[:d.count[n]] {
			d.fast[bits.Reverse16(code)] = e
			code += 1 << (16 - n)
		}
		rest = rest[d.count[n]:]
	}
}

// slow decodes the code at the low end of acc, of any length.
func (d *decoder) slow(acc uint64) entry {
	code, first, rank := 0, 0, 0
	for n := 1; n <= codeLimit; n++ {
		code = code<<1 | int(acc>>(n-1)&1)
		if code-first < d.count[n] {
			return d.sorted[rank+code-first]
		}
		rank += d.count[n]
		first = (first + d.count[n]) << 1
	}
	return 0 // not reached: the code is complete
}

// bitReader reads p, bits counted from the lowest of the first byte. It reads up
// to strictPadding bytes beyond size: those who use what it gives out compare
// used with size.
type bitReader struct {
	p    []byte
	size int // bytes that count
	pos  int // of the next byte to load
	acc  uint64
	held uint // bits in acc
}

// refill makes at least 56 bits available. It is false beyond the end.
func (b *bitReader) refill() bool {
	if b.pos > b.size+7 {
		return false
	}
	b.acc |= binary.LittleEndian.Uint64(b.p[b.pos:]) << (b.held & 63)
	b.pos += int(63-b.held) >> 3
	b.held |= 56
	return true
}

// take returns the next n bits, of those available.
func (b *bitReader) take(n uint) int {
	v := b.acc & (1<<n - 1)
	b.acc >>= n
	b.held -= n
	return int(v)
}

// symbol takes the next symbol of a code with its extra bits, at most 28 bits.
func (b *bitReader) symbol(d *decoder) (_ entry, value int) {
	e := d.fast[b.acc&d.mask]
	if e == 0 {
		e = d.slow(b.acc)
	}
	return e, e.value(uint64(b.take(e.bits())))
}

// used returns how many bits were taken.
func (b *bitReader) used() int { return b.pos*8 - int(b.held) }

// block decodes group[start:end], with the bytes before as history, from the front
// of p: one deflate block of type 1 or 2 that is not final, and an empty stored block
// that ends at a byte boundary. It returns how many bytes were read. Errors wrap ErrCorrupt.
func (z *strictInflater) block(group []byte, start, end int, p []byte) (int, error) {
	b := bitReader{p: z.in[:], size: copy(z.in[:maxDeflated], p)}
	clear(z.in[b.size:][:strictPadding]) // so that an error does not depend on earlier blocks
	b.refill()
	switch kind := b.take(3); kind {
	case 1 << 1:
		z.fixed()
	case 2 << 1:
		if err := z.dynamic(&b); err != nil {
			return 0, err
		}
	default:
		return 0, fmt.Errorf("%w: block starts with the bits %03b, expected a non-final block with fixed or dynamic Huffman codes", ErrCorrupt, kind)
	}
	history := min(start, blockSize)
	if err := z.decode(&b, group[start-history:], history, history+end-start); err != nil {
		return 0, err
	}
	return b.syncFlush()
}

// decode decodes the tokens of a block into p[out:end], with p[:out] as history. It may change the bytes behind end.
func (z *strictInflater) decode(b *bitReader, p []byte, out, end int) error {
	if len(p) >= len(blockBuffer{}) {
		return z.tokens((*blockBuffer)(p), b, out, end)
	}
	copy(z.window[:], p[:out])
	err := z.tokens(&z.window, b, out, end)
	copy(p[out:end], z.window[out:])
	return err
}

// syncFlush reads the empty stored block and returns the bytes up to its end.
func (b *bitReader) syncFlush() (int, error) {
	n := 3 + (5-b.used()%8+8)%8
	if b.take(uint(n)) != 0 {
		return 0, fmt.Errorf("%w: expected an empty stored block after the first deflate block", ErrCorrupt)
	}
	at := b.used() / 8
	if at+4 > b.size || binary.LittleEndian.Uint32(b.p[at:]) != 0xFFFF0000 {
		return 0, fmt.Errorf("%w: expected an empty stored block at byte %d of %d", ErrCorrupt, at, b.size)
	}
	return at + 4, nil
}

// fixed sets the codes of RFC 1951 section 3.2.6.
func (z *strictInflater) fixed() {
	lens := z.lens[:numLengths]
	for s := range lens {
		switch {
		case s < 144 || s >= 280:
			lens[s] = 8
		case s < 256:
			lens[s] = 9
		default:
			lens[s] = 7
		}
	}
	five := z.lens[numLengths:]
	for s := range five {
		five[s] = 5
	}
	if z.lit.build("literal", lens, literalEntries[:], literalBits) != nil || z.dist.build("distance", five, distanceEntries[:], distanceBits) != nil {
		panic("cab: the fixed codes are not complete")
	}
}

// dynamic reads the codes of a block (RFC 1951 section 3.2.7).
func (z *strictInflater) dynamic(b *bitReader) error {
	nlit, ndist, nhead := 257+b.take(5), 1+b.take(5), 4+b.take(4)
	if nlit > numLiteral || ndist > numDistance {
		return fmt.Errorf("%w: %d literal and %d distance codes, expected at most %d and %d", ErrCorrupt, nlit, ndist, numLiteral, numDistance)
	}
	var head [numHead]uint8
	for _, s := range headOrder[:nhead] {
		if b.held < 3 && !b.refill() {
			return errCut
		}
		head[s] = uint8(b.take(3))
	}
	if err := z.head.build("code length", head[:], headEntries[:], headBits); err != nil {
		return err
	}
	if err := z.lengths(b, nlit, nlit+ndist); err != nil {
		return err
	}
	if z.lens[endOfBlock] == 0 {
		return fmt.Errorf("%w: block has no end-of-block code", ErrCorrupt)
	}
	if err := z.lit.build("literal", z.lens[:nlit], literalEntries[:], literalBits); err != nil {
		return err
	}
	return z.dist.build("distance", z.lens[nlit:nlit+ndist], distanceEntries[:], distanceBits)
}

var errCut = fmt.Errorf("%w: deflate stream ends in the middle of a block", ErrCorrupt)

// lengths reads the lengths of both codes into z.lens. No run crosses from the
// first nlit to the others.
func (z *strictInflater) lengths(b *bitReader, nlit, total int) error {
	for n := 0; n < total; {
		if !b.refill() {
			return errCut
		}
		_, symbol := b.symbol(&z.head)
		value, run := uint8(symbol), 1
		switch symbol {
		case 16:
			if n == 0 {
				return fmt.Errorf("%w: code lengths start with a repeat code", ErrCorrupt)
			}
			value, run = z.lens[n-1], 3+b.take(2)
		case 17:
			value, run = 0, 3+b.take(3)
		case 18:
			value, run = 0, 11+b.take(7)
		}
		if n+run > total || n < nlit && n+run > nlit {
			return fmt.Errorf("%w: run of %d code lengths at position %d does not fit %d literal and %d distance codes", ErrCorrupt, run, n, nlit, total-nlit)
		}
		for range run {
			z.lens[n] = value
			n++
		}
	}
	return nil
}
