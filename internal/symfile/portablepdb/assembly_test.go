package portablepdb_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"symkeep/internal/symfile/portablepdb"
)

// assemblyWith returns metadata with one module, some references to types, one type, and a method for each address.
func assemblyWith(typeRefs int, addresses ...uint32) []byte {
	le := binary.LittleEndian
	tables := make([]byte, 24)
	tables[8] = 1<<0 | 1<<1 | 1<<2 | 1<<6
	for _, rows := range []int{1, typeRefs, 1, len(addresses)} {
		tables = le.AppendUint32(tables, uint32(rows))
	}
	size := 10 + 6*typeRefs + 14
	if typeRefs >= 1<<14 { // coded indexes have four bytes
		size = 10 + 8*typeRefs + 16
	}
	tables = append(tables, bytes.Repeat([]byte{1}, size)...)
	for _, address := range addresses {
		tables = append(le.AppendUint32(tables, address), bytes.Repeat([]byte{1}, 10)...)
	}
	root := []byte("BSJB\x01\x00\x01\x00\x00\x00\x00\x00\x04\x00\x00\x00v4\x00\x00\x00\x00\x01\x00\x24\x00\x00\x00")
	return append(append(le.AppendUint32(root, uint32(len(tables))), "#~\x00\x00"...), tables...)
}

func TestHasCode(t *testing.T) {
	for _, typeRefs := range []int{1, 1<<14 - 1, 1 << 14} {
		for address, want := range map[uint32]bool{0: false, 0x2050: true} {
			b := assemblyWith(typeRefs, 0, 0, address)
			if got := portablepdb.HasCode(bytes.NewReader(b), int64(len(b))); got != want {
				t.Errorf("HasCode(%d references, last method at %#x) = %t, want %t", typeRefs, address, got, want)
			}
		}
	}
}

func FuzzHasCode(f *testing.F) {
	f.Add(assemblyWith(1, 0, 1))
	f.Fuzz(func(_ *testing.T, b []byte) { portablepdb.HasCode(bytes.NewReader(b), int64(len(b))) })
}
