package cab

import (
	"encoding/binary"
	"fmt"
)

var errLong = fmt.Errorf("%w: block is larger than its declared size", ErrCorrupt)

// tokens decodes a block into window[out:end]. It handles only the tokens at which commonTokens stops.
func (z *strictInflater) tokens(window *blockBuffer, b *bitReader, out, end int) error {
	for {
		out = z.commonTokens(window, b, out, end-literalsInTurn)
		if !b.refill() {
			return errCut
		}
		switch e, value := b.symbol(&z.lit); {
		case e&kindEnd != 0 && out == end:
			return nil
		case e&(kindLiteral|kindMatch) == 0:
			return fmt.Errorf("%w: unexpected end of block or invalid symbol with %d uncompressed bytes remaining", ErrCorrupt, end-out)
		case out == end || e&kindMatch != 0 && value > end-out:
			return errLong
		case e&kindLiteral != 0:
			window[out] = byte(value)
			out++
		default:
			d, distance := b.symbol(&z.dist)
			if d&kindMatch == 0 || distance > maxDistance || distance > out {
				return fmt.Errorf("%w: match distance is %d bytes, expected at most %d", ErrCorrupt, distance, min(out, maxDistance))
			}
			for from, to := out-distance, out+value; out < to; { // the bytes that repeat get more each time
				out += copy(window[out:to], window[from:out])
			}
		}
	}
}

const (
	// copyStep is how many bytes of a match commonTokens copies at a time. So it may change as many bytes behind the match.
	copyStep = 16
	// literalsInTurn is the most literals that one turn of commonTokens decodes.
	literalsInTurn = 3
)

// A repetition fills a word with the last few bytes, for a match that is closer than a word.
type repetition struct {
	mask, factor uint64
	step         int // the bytes of the word that are whole repetitions
}

// repetitions has one for each distance from 1 to 7.
var repetitions = func() (all [8]repetition) {
	for distance := 1; distance < len(all); distance++ {
		all[distance] = repetition{mask: 1<<(8*distance) - 1, step: 8 - 8%distance}
		for at := 0; at < 8; at += distance {
			all[distance].factor |= 1 << (8 * at)
		}
	}
	return all
}()

// A blockBuffer has room for two blocks. Its indexes have 16 bits, so they need no bounds check.
type blockBuffer [2*blockSize + copyStep]byte

// at returns the bytes from i on.
func (p *blockBuffer) at(i int) *[copyStep]byte {
	return (*[copyStep]byte)(p[int(uint16(i)) : int(uint16(i))+copyStep])
}

// commonTokens decodes tokens into window[out:], and returns the new out. It stops in front of a token that is invalid, has a long code,
// or ends behind last. All its calls are inlined, so that its variables stay in registers. Only the low 6 bits of held count.
//
//go:norace
func (z *strictInflater) commonTokens(window *blockBuffer, b *bitReader, out, last int) int {
	if !b.refill() {
		return out
	}
	pos, acc, held := b.pos, b.acc, b.held
	for e := z.lit.fast[acc&literalMask]; pos <= b.size+7 && out <= last; {
		acc |= binary.LittleEndian.Uint64(z.in.at(pos)[:]) << (held & 63)
		pos += int(^held & 63 >> 3)
		held |= 56

		// A processor cannot predict whether a literal comes first. So this line has no branch, and takes nothing if e is no literal.
		window[uint16(out)], acc, held, out = byte(e>>48), acc>>(e.skip()&63), held-e.skip(), out+e.literals()
		if e = z.lit.fast[acc&literalMask]; e&kindLiteral != 0 {
			window[uint16(out)], acc, held, out = byte(e>>48), acc>>e.bits(), held-uint(e), out+1
			e = z.lit.fast[acc&literalMask]
			window[uint16(out)], acc, held, out = byte(e>>48), acc>>(e.skip()&63), held-e.skip(), out+e.literals()
			e = z.lit.fast[acc&literalMask]
			continue
		}
		rest := acc >> e.bits()
		d := z.dist.fast[rest&distanceMask]
		end, distance := out+e.value(acc), d.value(rest)
		if e&d&kindMatch == 0 || distance > maxDistance || distance > out || end > last {
			break
		}
		acc, held = rest>>d.bits(), held-uint(e+d)
		e = z.lit.fast[acc&literalMask] // before the copy, whose branches are hard to predict
		if distance < len(repetitions) {
			r := &repetitions[distance&7]
			word := (binary.LittleEndian.Uint64(window.at(out - distance)[:]) & r.mask) * r.factor
			for ; out < end; out += r.step {
				binary.LittleEndian.PutUint64(window.at(out)[:], word)
			}
		} else {
			for ; out < end; out += copyStep {
				to, from := window.at(out), window.at(out-distance)
				binary.LittleEndian.PutUint64(to[:], binary.LittleEndian.Uint64(from[:]))
				binary.LittleEndian.PutUint64(to[8:], binary.LittleEndian.Uint64(from[8:]))
			}
		}
		out = end
	}
	b.pos, b.acc, b.held = pos, acc, held&63
	return out
}
