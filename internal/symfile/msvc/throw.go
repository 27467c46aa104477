package msvc

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
)

// ThrowInfoLen is the size of a ThrowInfo, the constant by which a throw tells the runtime the type of its object. It has attributes,
// two functions, and the list of the types that can catch the object, which starts with its own.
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
	// Image reads by the references within a ThrowInfo: addresses on x86, and offsets from the base elsewhere.
	Image io.ReaderAt
	Word  int64 // the size of a pointer
}

// Catchable returns a type of the ThrowInfo at a reference. The index 0 is the thrown type. It reports false if there is no such type,
// or if the bytes cannot be read or are no ThrowInfo.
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

// number returns 0 if it cannot read the 4 bytes.
func (t ThrowTable) number(at int64) int64 {
	var b [4]byte
	if n, _ := t.Image.ReadAt(b[:], at); n < len(b) {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(b[:]))
}

// ThrownType returns the type that the symbol of a ThrowInfo names, such as shop::Empty for _TI1?AUEmpty@shop@@. It returns an
// empty text for other symbols.
func ThrownType(symbol []byte) string {
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(symbol, "_"), []byte("TI"))
	rest = bytes.TrimLeft(rest, "CVU") // qualifiers, which the number of catchable types follows
	if mangled := bytes.TrimLeft(rest, "0123456789"); ok && len(mangled) < len(rest) && len(mangled) < maxTypeName {
		return typeName(string(mangled))
	}
	return ""
}

// typeName returns an empty text unless it understands all of a mangled type.
func typeName(mangled string) string {
	d := decoder{rest: strings.TrimPrefix(mangled, "?A")}
	if name := d.typ().String(); !d.failed && d.rest == "" {
		return name
	}
	return ""
}
