package misses

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// WithChecksum corrects the checksum in a file, so that a fuzzer also tests the code after the check.
func WithChecksum(b []byte) []byte {
	if len(b) < headLen {
		return b
	}
	b = bytes.Clone(b)
	copy(b, magic)
	if b[len(magic)] != refusalVersion {
		b[len(magic)] = plainVersion
	}
	binary.BigEndian.PutUint32(b[len(magic)+1:], crc32.Checksum(b[headLen:], castagnoli))
	return b
}
