package msvc

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
)

// ThrowInfoLen is the size of a ThrowInfo, the constant that tells the runtime the type of a thrown object. It contains attributes, two
// function pointers and the list of types that can catch the object, starting with the object's own type.
// Source: LLVM, lib/CodeGen/MicrosoftCXXABI.cpp of clang.
const ThrowInfoLen = 16

const (
	maxCatchable = 64
	maxTypeName  = 1 << 10
)

// A Catchable is a type that can catch a thrown object.
type Catchable struct {
	Name string
	// Offset is the place of this base class in the object. It is negative for a virtual base.
	Offset int64
}

// A ThrowTable reads the ThrowInfo of an image.
type ThrowTable struct {
	// Image is addressed like the references in a ThrowInfo: by absolute address on x86, and by offset from the image base elsewhere.
	Image io.ReaderAt
	Word  int64 // the size of a pointer
}

// Catchable returns an entry from the type list of the ThrowInfo at info. Index 0 is the thrown type. It reports false if the index is out
// of range, or if the bytes are unreadable or not a ThrowInfo.
func (t ThrowTable) Catchable(info, index int64) (Catchable, bool) {
	list := t.number(info + 12)
	if count := t.number(list); list == 0 || index >= count || count > maxCatchable {
		return Catchable{}, false
	}
	row := t.number(list + 4 + 4*index)
	descriptor := t.number(row + 4)
	if row == 0 || descriptor == 0 || byte(t.number(descriptor+2*t.Word)) != '.' {
		return Catchable{}, false
	}
	text := make([]byte, maxTypeName)
	n, _ := t.Image.ReadAt(text, descriptor+2*t.Word+1) // the name may end with its section
	mangled, _, _ := bytes.Cut(text[:n], []byte{0})
	c := Catchable{Name: typeName(string(mangled)), Offset: t.number(row + 8)}
	if int32(t.number(row+12)) >= 0 {
		c.Offset = -1
	}
	return c, c.Name != ""
}

// number returns the 32-bit value at an address, or 0 if it cannot be read.
func (t ThrowTable) number(at int64) int64 {
	var b [4]byte
	if n, _ := t.Image.ReadAt(b[:], at); n < len(b) {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(b[:]))
}

// ThrownType returns the type for a ThrowInfo symbol, such as shop::Empty for _TI1?AUEmpty@shop@@. It returns "" for other symbols.
func ThrownType(symbol []byte) string {
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(symbol, "_"), []byte("TI"))
	rest = bytes.TrimLeft(rest, "CVU") // qualifiers, which the number of catchable types follows
	mangled := bytes.TrimLeft(rest, "0123456789")
	hasCount := len(mangled) < len(rest)
	if ok && hasCount && len(mangled) < maxTypeName {
		return typeName(string(mangled))
	}
	return ""
}

// typeName demangles a type. It returns "" unless the whole input is valid.
func typeName(mangled string) string {
	d := decoder{rest: strings.TrimPrefix(mangled, "?A")}
	name := d.typ().String()
	if !d.failed && d.rest == "" {
		return name
	}
	return ""
}
