package functions

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"

	"symkeep/internal/symfile/debuginfo"
)

// LineDigest returns a hash of the file names and line numbers that m has for each address, including those of inlined calls. It ignores
// directories, so it is the same wherever the module was built. Its errors are those of Read.
func LineDigest(m Module) (uint64, error) {
	var d lineDigest
	_, err := Read(m, &d)
	return d.sum, err
}

// A lineDigest is a debuginfo.Sink. It uses checksums as the numbers of texts, so that it needs no table of them.
type lineDigest struct {
	sum    uint64 // of the hashes of all functions, so their order doesn't matter
	buffer []byte
}

// Name implements debuginfo.Sink.
func (d *lineDigest) Name(name []byte) debuginfo.Text {
	return debuginfo.Text(crc32.ChecksumIEEE(name))
}

// Path implements debuginfo.Sink.
func (d *lineDigest) Path(path []byte) debuginfo.Text {
	return d.Name(path[bytes.LastIndexAny(path, `/\`)+1:])
}

// Function implements debuginfo.Sink.
func (d *lineDigest) Function(f *debuginfo.Function) error {
	d.buffer = d.buffer[:0]
	for _, l := range f.Lines {
		d.add(l.Addr, l.File, l.Line)
	}
	for _, c := range f.Calls {
		d.add(uint64(c.Depth), c.File, c.Line)
	}
	h := fnv.New64a()
	h.Write(d.buffer)
	d.sum += h.Sum64()
	return nil
}

func (d *lineDigest) add(position uint64, file debuginfo.Text, line uint32) {
	d.buffer = binary.LittleEndian.AppendUint64(d.buffer, position)
	d.buffer = binary.LittleEndian.AppendUint32(d.buffer, uint32(file))
	d.buffer = binary.LittleEndian.AppendUint32(d.buffer, line)
}

// Symbol implements debuginfo.Sink.
func (d *lineDigest) Symbol(debuginfo.Symbol) error { return nil }
