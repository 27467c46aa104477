package cab

import (
	"encoding/binary"
	"fmt"
)

var errLong = fmt.Errorf("%w: block holds more raw bytes than it says", ErrCorrupt)

// tokens decodes group[out:] up to the end of the block. It handles only the tokens at which commonTokens stops.
func (z *strictInflater) tokens(b *bitReader, group []byte, out int) error {
	for {
		out = z.commonTokens(b, group, out)
		if !b.refill() {
			return errCut
		}
		switch e, value := b.symbol(&z.lit); {
		case e&kindEnd != 0 && out == len(group):
			return nil
		case e&(kindLiteral|kindMatch) == 0:
			return fmt.Errorf("%w: block ends, or has a symbol that does not exist, %d raw bytes early", ErrCorrupt, len(group)-out)
		case out == len(group) || e&kindMatch != 0 && value > len(group)-out:
			return errLong
		case e&kindLiteral != 0:
			group[out] = byte(value)
			out++
		default:
			d, distance := b.symbol(&z.dist)
			if d&kindMatch == 0 || distance > maxDistance || distance > out {
				return fmt.Errorf("%w: match %d bytes back at %d of a group, want at most %d and within the group", ErrCorrupt, distance, out, maxDistance)
			}
			for from, end := out-distance, out+value; out < end; { // the bytes that repeat get more each time
				out += copy(group[out:end], group[from:out])
			}
		}
	}
}

// copyStep is how many bytes of a match commonTokens copies at a time. So it may change as many bytes behind the match.
const copyStep = 16

// commonTokens decodes tokens into group[out:], and returns the new out. It stops in front of a token that is invalid, has a long code,
// repeats the last few bytes, or is near the end. It calls no function, so that its variables stay in registers.
//
//go:norace
func (z *strictInflater) commonTokens(b *bitReader, group []byte, out int) int {
	if !b.refill() {
		return out
	}
	p, pos, acc, held := b.p[:b.size+strictPadding-1:b.size+strictPadding-1], b.pos, b.acc, b.held
	group = group[:len(group):len(group)]
	for e := z.lit.fast[acc&fastMask]; pos+8 <= len(p) && out+copyStep <= len(group); {
		acc |= binary.LittleEndian.Uint64(p[pos:pos+8:pos+8]) << (held & 63)
		pos += int(63-held) >> 3
		held |= 56
		if e&kindLiteral != 0 {
			to := (*[4]byte)(group[out : out+4 : out+4])
			to[0], acc, held, out = byte(e>>48), acc>>e.bits(), held-e.bits(), out+1
			if e = z.lit.fast[acc&fastMask]; e&kindLiteral == 0 {
				continue
			}
			to[1], acc, held, out = byte(e>>48), acc>>e.bits(), held-e.bits(), out+1
			if e = z.lit.fast[acc&fastMask]; e&kindLiteral == 0 {
				continue
			}
			to[2], acc, held, out = byte(e>>48), acc>>e.bits(), held-e.bits(), out+1
			if e = z.lit.fast[acc&fastMask]; e&kindLiteral == 0 {
				continue
			}
			to[3], acc, held, out = byte(e>>48), acc>>e.bits(), held-e.bits(), out+1
			e = z.lit.fast[acc&fastMask]
			continue
		}
		rest := acc >> e.bits()
		d := z.dist.fast[rest&fastMask]
		end, distance := out+e.value(acc), d.value(rest)
		if e&d&kindMatch == 0 || distance < 8 || distance > maxDistance || distance > out || end+copyStep > len(group) {
			break
		}
		acc, held = rest>>d.bits(), held-e.bits()-d.bits()
		e = z.lit.fast[acc&fastMask] // before the copy, whose branches are hard to predict
		for ; out < end; out += copyStep {
			at := out - distance
			to, from := (*[copyStep]byte)(group[out:out+copyStep:out+copyStep]), (*[copyStep]byte)(group[at:at+copyStep:at+copyStep])
			binary.LittleEndian.PutUint64(to[:], binary.LittleEndian.Uint64(from[:]))
			binary.LittleEndian.PutUint64(to[8:], binary.LittleEndian.Uint64(from[8:]))
		}
		out = end
	}
	b.pos, b.acc, b.held = pos, acc, held
	return out
}
