package table

import "encoding/binary"

// appendSnappy appends src in the Snappy block format (format_description.txt in google/snappy).
//
// The output of a library encoder varies with its version and with the CPU, but all nodes must store identical bytes. So only
// decoding uses a library, and any change to this function's output requires a new feature level.
func appendSnappy(dst, src []byte) []byte {
	const (
		hashBits  = 10
		minMatch  = 4
		maxMatch  = 64
		maxOffset = 1<<16 - 1
	)
	dst = binary.AppendUvarint(dst, uint64(len(src)))
	var lastSeen [1 << hashBits]int32 // positions, by the hash of the four bytes there
	written := 0
	for pos := 1; pos+minMatch <= len(src); {
		word := binary.LittleEndian.Uint32(src[pos:])
		hash := (word * 2654435761) >> (32 - hashBits)
		match := int(lastSeen[hash])
		lastSeen[hash] = int32(pos)
		if pos-match > maxOffset || binary.LittleEndian.Uint32(src[match:]) != word {
			pos++
			continue
		}
		length := minMatch
		limit := min(maxMatch, len(src)-pos)
		for length < limit && src[match+length] == src[pos+length] {
			length++
		}
		dst = appendLiteral(dst, src[written:pos])
		dst = appendCopy(dst, pos-match, length)
		pos += length
		written = pos
	}
	return appendLiteral(dst, src[written:])
}

func appendLiteral(dst, literal []byte) []byte {
	for len(literal) > 0 {
		n := min(len(literal), 60) // the longest literal with a one-byte tag
		dst = append(dst, byte(n-1)<<2)
		dst = append(dst, literal[:n]...)
		literal = literal[n:]
	}
	return dst
}

// appendCopy appends a Snappy back reference, which repeats length bytes starting offset bytes earlier.
func appendCopy(dst []byte, offset, length int) []byte {
	if length < 12 && offset < 2048 {
		return append(dst, byte(offset>>8)<<5|byte(length-4)<<2|1, byte(offset))
	}
	return append(dst, byte(length-1)<<2|2, byte(offset), byte(offset>>8))
}
