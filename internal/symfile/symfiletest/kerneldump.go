package symfiletest

import (
	"bytes"

	"symkeep/internal/symid"
)

// A KernelDump describes a synthetic Windows kernel minidump.
type KernelDump struct {
	ARM64      bool // or else x64
	Code       uint32
	Params     [4]uint64
	PC, SP, LR uint64
	Stack      []uint64 // from SP on
	Drivers    []Driver
	Unloaded   []Driver
}

// A Driver is an image in a KernelDump.
type Driver struct {
	Name string
	Base uint64
	Code symid.CodeID
}

// Bytes encodes the dump: the headers, the stack, the unloaded drivers, and the names and entries of the loaded drivers.
func (d KernelDump) Bytes() []byte {
	b := append(bytes.Repeat([]byte("PAGE"), 0x800), make([]byte, 0x80)...)
	context := b[0x348:0xf00]
	clear(context)
	copy(b[4:], append([]byte("DU64"), words(15, 19041)...))
	copy(b[0x30:], longs(words(0x8664, 1, d.Code, 0), d.Params[:]...))
	if d.ARM64 {
		le.PutUint32(b[0x30:], 0xaa64)
		le.PutUint32(context, 0x400007)
		copy(context[248:], longs(nil, d.LR, d.SP, d.PC))
	} else {
		le.PutUint32(context[48:], 0x10001f)
		le.PutUint64(context[152:], d.SP)
		le.PutUint64(context[248:], d.PC)
	}
	le.PutUint32(b[0xf98:], 4)
	le.PutUint64(b[0x2048:], d.SP)
	copy(b[0x2028:], words(uint32(len(b)), uint32(8*len(d.Stack))))
	b = longs(b, d.Stack...)
	le.PutUint32(b[0x2018:], uint32(len(b)))
	b = longs(b, uint64(len(d.Unloaded)))
	for _, m := range d.Unloaded {
		row := longs(nil, uint64(2*len(m.Name)), 0, 0, 0, 0, m.Base, m.Base+uint64(m.Code.ImageSize))
		copy(row[16:40], minidumpString(m.Name)[4:])
		b = append(b, row...)
	}
	var rows []byte
	for _, m := range d.Drivers {
		row := make([]byte, 0x90)
		le.PutUint32(row, uint32(len(b)))
		copy(row[0x38:], longs(nil, m.Base, 0, uint64(m.Code.ImageSize)))
		le.PutUint32(row[0x88:], m.Code.Timestamp)
		rows = append(rows, row...)
		b = le.AppendUint32(b, uint32(len(m.Name)))
		b = append(b, minidumpString(m.Name)[4:]...)
	}
	copy(b[0x2030:], words(uint32(len(b)), uint32(len(d.Drivers))))
	return append(b, rows...)
}
