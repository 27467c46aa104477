package dumps

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"

	"symkeep/internal/symfile/assembly"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/msvc"
)

// readThrown returns the type name and message of an MSVC C++ exception, given the parameters of its exception record. Either result is
// empty if the dump does not contain it.
func readThrown(memory *assembly.Memory, arch *cfi.Arch, params []uint64) (name, what string) {
	object, info, base := params[1], params[2], uint64(0)
	if arch != cfi.X86 && len(params) > 3 {
		base = params[3]
	}
	table := msvc.ThrowTable{Image: &capturedMemory{memory: memory, base: base}, Word: int64(arch.Word)}
	for i := int64(0); ; i++ {
		c, ok := table.Catchable(int64(info-base), i)
		if i == 0 {
			name = c.Name
		}
		switch {
		case !ok:
			return name, ""
		case c.Name == "std::exception" && c.Offset >= 0: // the message pointer follows the vtable pointer
			return name, pointedText(memory, arch, object+uint64(c.Offset)+arch.Word)
		case c.Name == "char *":
			return name, pointedText(memory, arch, object)
		}
	}
}

// pointedText reads a pointer at an address, and returns up to 2 KiB of the C string that it points to. It returns "" if the memory is not
// in the dump.
func pointedText(memory *assembly.Memory, arch *cfi.Arch, at uint64) string {
	const maxText = 2 << 10
	held := &capturedMemory{memory: memory}
	pointer := make([]byte, 8)
	buffer := make([]byte, maxText)
	if _, err := held.ReadAt(pointer[:arch.Word], int64(at)); err != nil {
		return ""
	}
	n, _ := held.ReadAt(buffer, int64(binary.LittleEndian.Uint64(pointer)))
	text, _, whole := bytes.Cut(buffer[:n], []byte{0})
	if !whole && n > 0 {
		text = append(text, "…"...)
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}

// capturedMemory reads process memory relative to a base address. Unlike assembly.Memory, it returns io.EOF for memory that is not in the
// dump.
type capturedMemory struct {
	memory *assembly.Memory
	base   uint64
}

// ReadAt implements io.ReaderAt.
func (h *capturedMemory) ReadAt(b []byte, off int64) (int, error) {
	at := h.base + uint64(off)
	n, err := h.memory.ReadAt(b[:h.memory.Held(at, uint64(len(b)))], int64(at))
	if err == nil && n < len(b) {
		err = io.EOF
	}
	return n, err
}
