package cab

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// A gz or zstd container is the encoded answer, then the tail: the record with the
// name, and a footer of the tail's offset and magic.
const (
	gzHead     = 10
	gzTrailer  = 8
	footerSize = 16
)

// gzHeader is the gzip header (RFC 1952 section 2.3) of every member: no name, no
// time, system unknown.
var gzHeader = [gzHead]byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff}

var tailMagic = [8]byte{'S', 'Y', 'M', 'K', 'T', 'A', 'I', 'L'}

// gzipTrailer is the end of the gzip member: CRC32 and size modulo 2^32.
func (l *layout) gzipTrailer() []byte {
	p := binary.LittleEndian.AppendUint32(nil, l.RawCRC32)
	return binary.LittleEndian.AppendUint32(p, uint32(l.RawSize))
}

// beforeGroups returns the bytes of the body that precede the first group.
func (l *layout) beforeGroups() []byte {
	if l.Container == GZ {
		return gzHeader[:]
	}
	return nil
}

// afterGroups returns the bytes of the body that follow the last group.
func (l *layout) afterGroups() []byte {
	if l.Container == GZ {
		return l.gzipTrailer()
	}
	return nil
}

// gzipOverhead returns how much longer the encoded answer is than its groups.
func (l *layout) gzipOverhead() int64 {
	if l.Container == Zstd {
		return 0
	}
	return gzHead + gzTrailer
}

// recordInTail returns the offset of the record in the tail of a container.
func recordInTail(c Container) int {
	if c == Zstd {
		return skippableHead
	}
	return 0
}

// tailSize returns the bytes after the body.
func (l *layout) tailSize() int64 {
	return int64(recordInTail(l.Container) + recordSize(len(l.groups)) + len(l.Name) + footerSize)
}

// tail builds and seals the tail and sets PackedSHA256.
func (l *layout) tail() []byte {
	p := make([]byte, 0, l.tailSize())
	if l.Container == Zstd {
		p = append(p, skippableMagic...)
		p = binary.LittleEndian.AppendUint32(p, uint32(l.tailSize()-skippableHead))
	}
	p = l.appendRecord(p, l.Name)
	p = binary.LittleEndian.AppendUint64(p, uint64(l.EncodedSize))
	p = append(p, tailMagic[:]...)
	l.seal(p, recordInTail(l.Container))
	return p
}

// parseTail reads the tail of a container c of size bytes. As in parseHead, the
// tail built from what was parsed must be the one found.
func (l *layout) parseTail(r io.ReaderAt, size int64, c Container) error {
	le := binary.LittleEndian
	if size < gzHead+gzTrailer+int64(recordSize(1))+footerSize {
		return fmt.Errorf("%w: %s file of %d bytes does not contain symkeep's index", ErrFormat, c.Encoding(), size)
	}
	var footer [footerSize]byte
	if err := readFull(r, footer[:], size-footerSize); err != nil {
		return fmt.Errorf("footer: %w", err)
	}
	if [8]byte(footer[8:]) != tailMagic {
		return fmt.Errorf("%w: %s file ends with %q, expected %q", ErrFormat, c.Encoding(), footer[8:], tailMagic)
	}
	at := le.Uint64(footer[:])
	longest := uint64(skippableHead + recordSize(MaxRaw/GroupSize) + MaxName + footerSize)
	if at > uint64(size) || uint64(size)-at > longest || uint64(size)-at < uint64(recordSize(1)+footerSize) {
		return fmt.Errorf("%w: invalid index offset %d in a file of %d bytes", ErrCorrupt, at, size)
	}
	p := make([]byte, uint64(size)-at)
	if err := readFull(r, p, int64(at)); err != nil {
		return fmt.Errorf("index: %w", err)
	}
	record := p[recordInTail(c):]
	if err := l.parseRecord(record, c); err != nil {
		return err
	}
	nameLen := int(le.Uint16(record[recNameLen:]))
	if nameLen > MaxName || recordSize(len(l.groups))+nameLen+footerSize != len(record) {
		return fmt.Errorf("%w: an index of %d bytes does not match %d groups and a name of %d bytes", ErrCorrupt, len(p), len(l.groups), nameLen)
	}
	l.Name = string(record[recordSize(len(l.groups)):][:nameLen])
	if CheckName(l.Name) != nil {
		return fmt.Errorf("%w: member name is not a base name of at most %d bytes", ErrCorrupt, MaxName)
	}
	if l.PackedSize != size || l.EncodedSize != int64(at) {
		return fmt.Errorf("%w: the file size is %d bytes and the body size is %d, but the index says %d and %d",
			ErrCorrupt, size, at, l.PackedSize, l.EncodedSize)
	}
	if err := l.checkGroups(int64(len(l.beforeGroups())), l.bodyEnd()); err != nil {
		return err
	}
	if !bytes.Equal(p, l.tail()) {
		return fmt.Errorf("%w: index checksum mismatch", ErrCorrupt)
	}
	if c == GZ {
		return l.checkMember(r)
	}
	return nil
}

// checkMember compares the ends of the gzip member with what the record says.
func (l *layout) checkMember(r io.ReaderAt) error {
	var p [gzHead + gzTrailer]byte
	if err := readFull(r, p[:gzHead], 0); err != nil {
		return fmt.Errorf("gzip header: %w", err)
	}
	if err := readFull(r, p[gzHead:], l.EncodedSize-gzTrailer); err != nil {
		return fmt.Errorf("gzip trailer: %w", err)
	}
	if !bytes.Equal(p[:gzHead], gzHeader[:]) || !bytes.Equal(p[gzHead:], l.gzipTrailer()) {
		return fmt.Errorf("%w: gzip header or trailer differs from the index", ErrCorrupt)
	}
	return nil
}
