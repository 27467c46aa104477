package cab

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// group decodes a packed group into raw, which has its size. packed must hold nothing more.
// Errors wrap ErrCorrupt.
func (z *strictInflater) group(c Container, raw, packed []byte, how ending) (err error) {
	for start := 0; start < len(raw); start += blockSize {
		end := min(start+blockSize, len(raw))
		if c == Cab {
			packed, err = z.cabinetBlock(raw, start, end, packed, len(raw)-start)
		} else {
			packed, err = z.gzipBlock(raw, start, end, packed, how == final && end == len(raw))
		}
		if err != nil {
			return err
		}
	}
	if len(packed) > 0 {
		return fmt.Errorf("%w: %d bytes after the last block of a group", ErrCorrupt, len(packed))
	}
	return nil
}

// verify decodes a framed group into out, as long as raw, and compares it with that.
// Errors wrap ErrVerify.
func (z *strictInflater) verify(out, framed, raw []byte) (err error) {
	for start := 0; start < len(raw); start += blockSize {
		yield()
		end := min(start+blockSize, len(raw))
		if framed, err = z.cabinetBlock(out, start, end, framed, len(raw)-start); err != nil {
			return fmt.Errorf("%w: %v", ErrVerify, err)
		}
		if !bytes.Equal(out[start:end], raw[start:end]) {
			return fmt.Errorf("%w: block at offset %d differs from the input", ErrVerify, start)
		}
	}
	return nil
}

// cabinetBlock decodes the framed block at the front of packed, where left raw bytes of
// the group are left, into raw[start:end].
func (z *strictInflater) cabinetBlock(raw []byte, start, end int, packed []byte, left int) (rest []byte, err error) {
	f, rest, err := nextFrame(packed, left)
	if err != nil {
		return nil, err
	}
	if got := frameChecksum(f.whole); got != f.sum {
		return nil, fmt.Errorf("%w: CAB block has checksum %08x, expected %08x", ErrCorrupt, got, f.sum)
	}
	if f.stored {
		copy(raw[start:end], f.data[storedHead:])
		return rest, nil
	}
	size := len(f.data) - len(finalMarker)
	used, err := z.block(raw, start, end, f.data[:size])
	if err != nil {
		return nil, fmt.Errorf("block at %d: %w", start, err)
	}
	if used != size {
		return nil, fmt.Errorf("%w: block at %d: %d bytes after its end", ErrCorrupt, start, size-used)
	}
	return rest, nil
}

// gzipBlock decodes the block at the front of packed, the deflate form of a group or what
// is left of it, into raw[start:end]. The last one of a file ends it.
func (z *strictInflater) gzipBlock(raw []byte, start, end int, packed []byte, last bool) (rest []byte, err error) {
	if n := end - start; len(packed) >= storedHead+n && packed[0]&^1 == 0 {
		if head := storedBlock(n, last); !bytes.Equal(packed[:storedHead], head[:]) {
			return nil, fmt.Errorf("%w: stored block at offset %d starts with % x, expected % x", ErrCorrupt, start, packed[:storedHead], head)
		}
		copy(raw[start:end], packed[storedHead:])
		return packed[storedHead+n:], nil
	}
	used, err := z.block(raw, start, end, packed)
	if err != nil {
		return nil, fmt.Errorf("block at %d: %w", start, err)
	}
	rest = packed[used:]
	if !last {
		return rest, nil
	}
	if !bytes.HasPrefix(rest, finalMarker[:]) {
		return nil, fmt.Errorf("%w: last block ends with % x, expected % x", ErrCorrupt, rest, finalMarker)
	}
	return rest[len(finalMarker):], nil
}

// storedBlock returns how a stored block of n raw bytes starts.
func storedBlock(n int, last bool) (head [storedHead]byte) {
	if last {
		head[0] = 1
	}
	binary.LittleEndian.PutUint16(head[1:], uint16(n))
	binary.LittleEndian.PutUint16(head[3:], ^uint16(n))
	return head
}
