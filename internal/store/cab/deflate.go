package cab

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

const (
	endOfBlock    = 256
	lengthSymbols = 257 // symbol of the shortest match
	numLiteral    = maxSymbols
	numDistance   = 30
	codeLimit     = 15 // bits, RFC 1951 section 3.2.7
	headLimit     = 7  // bits of the codes that describe the codes
)

// lengthClass is the symbol and the extra bits of a match length.
type lengthClass struct {
	symbol uint16
	base   uint8 // smallest length-3 of the symbol
	extra  uint8
}

// lengthClasses maps a match length less 3 (RFC 1951 section 3.2.5).
var lengthClasses = func() (t [256]lengthClass) {
	for l := range 255 {
		t[l] = lengthClass{symbol: uint16(lengthSymbols + l), base: uint8(l)}
		if l >= 8 {
			k := bits.Len(uint(l)) - 1
			extra := k - 2
			t[l] = lengthClass{uint16(lengthSymbols + 4*(k-1) + l>>extra&3), uint8(l >> extra << extra), uint8(extra)}
		}
	}
	t[255] = lengthClass{symbol: 285, base: 255}
	return t
}()

// distanceExtra returns the number of extra bits of a distance symbol.
func distanceExtra(symbol int) int { return max(symbol/2-1, 0) }

// distanceSymbols maps a distance less 1. The symbol of noDistance is not part of a code, and takes no bits.
var distanceSymbols = func() (t [noDistance + 1]uint8) {
	rest := t[:]
	for s := range numDistance {
		rest = rest[copy(rest, bytes.Repeat([]byte{byte(s)}, 1<<distanceExtra(s))):]
	}
	t[noDistance] = numDistance
	return t
}()

func (t token) distanceSymbol() uint8 { return distanceSymbols[t>>16&noDistance] % numDistances }

// frequencies counts the symbols of one block.
type frequencies struct {
	lit  [numLiteral]uint32
	dist [numDistance]uint32
}

// count sets f to the symbols of a block with these tokens.
//
//go:norace
func (f *frequencies) count(tokens []token) {
	var values [numValues]uint32
	var distances [numDistances]uint32
	for _, t := range tokens {
		values[t%numValues]++
		distances[t.distanceSymbol()]++
	}
	*f = frequencies{}
	copy(f.lit[:endOfBlock], values[:])
	copy(f.dist[:], distances[:])
	f.lit[endOfBlock] = 1
	for l, class := range lengthClasses {
		f.lit[class.symbol] += values[256+l]
	}
}

// fixed holds the codes of a block of type 1 (RFC 1951 section 3.2.6).
var fixed = func() (t codeSet) {
	var lens [288]uint8
	for s := range lens {
		switch {
		case s < 144:
			lens[s] = 8
		case s < 256:
			lens[s] = 9
		case s < 280:
			lens[s] = 7
		default:
			lens[s] = 8
		}
	}
	var codes [288]code
	assignCodes(codes[:], lens[:])
	copy(t.lit[:], codes[:])
	for s := range t.dist {
		t.dist[s] = code{bits.Reverse16(uint16(s)) >> 11, 5}
	}
	return t
}()

// codeSet is the two codes a compressed deflate block is written in.
type codeSet struct {
	lit  [numLiteral]code
	dist [numDistance]code
}

// cost returns the bits the counted symbols take, without their extra bits.
func (c *codeSet) cost(f *frequencies) int {
	total := 0
	for s, n := range f.lit {
		total += int(n) * int(c.lit[s].n)
	}
	for s, n := range f.dist {
		total += int(n) * int(c.dist[s].n)
	}
	return total
}

// extraBits returns the extra bits of the counted symbols.
func (f *frequencies) extraBits() int {
	total := 0
	for l, seen := 0, -1; l < 256; l++ {
		if c := lengthClasses[l]; int(c.symbol) != seen {
			seen = int(c.symbol)
			total += int(f.lit[seen]) * int(c.extra)
		}
	}
	for s, n := range f.dist {
		total += int(n) * distanceExtra(s)
	}
	return total
}

// encoder compresses groups. Its output depends on the group alone.
type encoder struct {
	matcher matcher
	freq    frequencies
	dynamic codeSet
	head    codeHead
	out     bitWriter
}

// block compresses group[start:end] after the blocks before it into deflate
// blocks that end at a byte boundary in an empty stored block (a sync flush), and
// not in a final one. It returns nil when they would take limit bytes or more.
// The result is valid until the next call.
func (e *encoder) block(group []byte, start, end, limit int) []byte {
	tokens := e.matcher.scan(group, start, end)
	e.freq.count(tokens)

	e.head.build(&e.freq, &e.dynamic)
	dynamic, plain := e.head.bits+e.dynamic.cost(&e.freq), fixed.cost(&e.freq)
	size := 3 + min(dynamic, plain) + e.freq.extraBits()
	if (size+3+7)/8+4 >= limit {
		return nil
	}
	e.out.reset()
	if plain <= dynamic {
		e.out.put(1<<1, 3)
		e.out.tokens(tokens, &fixed)
	} else {
		e.out.put(2<<1, 3)
		e.head.write(&e.out)
		e.out.tokens(tokens, &e.dynamic)
	}
	return e.out.syncFlush()
}

// bitWriter packs bits into bytes, the first bit lowest (RFC 1951 section 3.1.1).
type bitWriter struct {
	buf  blockBuffer // n bytes of it are written
	n    int
	acc  uint64
	held uint // bits in acc, below 8 between calls
}

func (w *bitWriter) reset() {
	w.n, w.acc, w.held = 0, 0, 0
}

// put appends the low n bits of v, n at most 48; the others must be zero.
func (w *bitWriter) put(v uint64, n uint) {
	w.acc |= v << w.held
	w.held += n
	binary.LittleEndian.PutUint64(w.buf[w.n:], w.acc)
	w.n += int(w.held >> 3)
	w.acc >>= w.held &^ 7
	w.held &= 7
}

// tokenCodes has the codes of both halves of a token with their extra bits, so that literals and matches are written alike.
type tokenCodes struct {
	values    [numValues]struct{ bits, n uint32 }
	distances [numDistances]distanceCode
}

// A distanceCode writes the high half h of a token as bits + h*factor, in n bits.
type distanceCode struct {
	bits   uint32
	factor uint16
	n      uint8
}

func (t *tokenCodes) set(c *codeSet) {
	for i, class := range lengthClasses {
		lit, length := c.lit[i], c.lit[class.symbol]
		t.values[i].bits, t.values[i].n = uint32(lit.bits), uint32(lit.n)
		t.values[256+i].bits, t.values[256+i].n = uint32(length.bits)|uint32(i-int(class.base))<<length.n, uint32(length.n+class.extra)
	}
	base := uint32(0)
	for s, dist := range c.dist {
		t.distances[s] = distanceCode{uint32(dist.bits) - base<<dist.n, 1 << dist.n, dist.n + uint8(distanceExtra(s))}
		base += 1 << distanceExtra(s)
	}
}

// tokens appends the tokens and the end of the block.
//
//go:norace
func (w *bitWriter) tokens(tokens []token, c *codeSet) {
	var codes tokenCodes
	codes.set(c)
	n, acc, held := w.n, w.acc, w.held // in registers: this is the inner loop
	for _, t := range tokens {
		v, d := &codes.values[t%numValues], &codes.distances[t.distanceSymbol()]
		acc |= (uint64(v.bits) | uint64(d.bits+uint32(t>>16)*uint32(d.factor))<<(v.n&63)) << (held & 63)
		held += uint(v.n) + uint(d.n)
		binary.LittleEndian.PutUint64(w.buf.at(n)[:], acc)
		n += int(held >> 3)
		acc >>= held & 56
		held &= 7
	}
	w.n, w.acc, w.held = n, acc, held
	w.put(uint64(c.lit[endOfBlock].bits), uint(c.lit[endOfBlock].n))
}

// syncFlush appends an empty stored block, which ends at a byte boundary, and
// returns all bytes.
func (w *bitWriter) syncFlush() []byte {
	w.put(0, 3)
	w.put(0, (8-w.held)&7)
	w.put(0xFFFF0000, 32)
	return w.buf[:w.n]
}
