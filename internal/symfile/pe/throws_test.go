package pe_test

import (
	"bytes"
	"encoding/binary"
	"maps"
	"testing"

	"symkeep/internal/symfile/pe"
)

// throwingImage returns an image for x86 with the ThrowInfo of an int at the offset 0x1010.
func throwingImage() []byte {
	const optional, section, data = 0x58, 0x58 + 224, 0x401000
	b := make([]byte, 0x280)
	for at, v := range map[int]uint32{0: 'M' | 'Z'<<8, 0x3c: 0x40, 0x40: 'P' | 'E'<<8, 0x44: 1<<16 | 0x14c, 0x54: 224,
		optional: 0x10b, optional + 28: 0x400000, optional + 56: 0x2000, section + 8: 0x80, section + 12: 0x1000, section + 16: 0x80, section + 20: 0x200,
		0x21c: data + 0x20, 0x220: 1, 0x224: data + 0x30, 0x234: data + 0x50, 0x258: '.' | 'H'<<8} {
		binary.LittleEndian.PutUint32(b[at:], v)
	}
	return b
}

func thrownTypes(t *testing.T, image []byte) map[uint64]string {
	found := map[uint64]string{}
	if f, err := pe.Open(bytes.NewReader(image), int64(len(image))); err == nil {
		if err := f.ThrownTypes(func(offset uint64, name string) { found[offset] = name }); err != nil {
			t.Error(err)
		}
	}
	return found
}

func TestThrownTypes(t *testing.T) {
	if got, want := thrownTypes(t, throwingImage()), map[uint64]string{0x1010: "int"}; !maps.Equal(got, want) {
		t.Errorf("ThrownTypes = %v, want %v", got, want)
	}
}

func FuzzThrownTypes(f *testing.F) {
	f.Add(throwingImage())
	f.Fuzz(func(t *testing.T, image []byte) { thrownTypes(t, image) })
}
