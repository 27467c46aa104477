// Package wasm reads what a symbol server must know of a WebAssembly module: its
// build id and which custom sections with debug information it has.
//
// Parse walks the section headers and reads the build id, CheckNames reads the name
// section, and package dwarf the debug sections. Engines check types and functions when
// they load a module; this package does not read them. Functions are safe for concurrent use.
//
// Sources: WebAssembly Core Specification 3.0, chapter 5 (binary format) and appendix
// 7.4 (custom sections); Tool Conventions, "Build ID", "External DWARF" and "Linking".
package wasm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symid"
)

// ErrHeader is wrapped by every error about the module's bytes.
var ErrHeader = errors.New("corrupt WebAssembly module")

// Bounds.
const (
	maxSections = 1 << 20
	maxDebug    = 64  // custom sections of DWARF
	maxNames    = 16  // name sections that CheckNames reads
	maxName     = 256 // bytes of a custom section's name that are looked at
	maxID       = 256 // bytes of a build id
)

// Ids of sections. Core Specification 3.0, section 5.5.2.
const (
	sectionImport = 2
	sectionExport = 7
	sectionCode   = 10
	sectionData   = 11
)

// sectionOrder is the order of the standard sections, each of which a module has at most once. The
// count of data segments (12) stands before the code (10), and tags (13) before the globals (6).
var sectionOrder = []byte{1, 2, 3, 4, 5, 13, 6, 7, 8, 9, 12, 10, 11}

// linearMemory is the first import of every object that LLVM writes. Source: Tool Conventions,
// "Linking", "Imports".
const linearMemory = "\x03env\x0f__linear_memory\x02"

// A Module is what the section headers of a module tell.
type Module struct {
	BuildIDs    []symid.BuildID // spellings of the one id: the bytes, then with the length byte that some tools print
	DebugInfo   bool            // a .debug_info section
	Names       bool            // a name section
	External    bool            // external_debug_info: DWARF is in another file
	SourceMap   bool            // sourceMappingURL
	Linking     bool            // linking: symbols for the linker
	BuildIDNote error           // why a build_id section was not understood; wraps ErrHeader

	r        io.ReaderAt
	debug    []section // of DWARF
	names    []section
	code     section // its name is empty
	data     section // the same
	last     int     // place in sectionOrder of the standard section read last, from 1
	exports  bool
	unlinked bool // imports the memory that the linker provides
}

// The content of a section is [off, end); of a custom one, it starts behind the name.
type section struct {
	name     string
	off, end int64
}

var _ dwarf.File = (*Module)(nil)

// Object reports whether the module is the compiler's output that the linker consumes. A
// program that keeps its relocations has the section for the linker as well, and exports, as
// an object has for functions with the attribute export_name; a file of split DWARF has no
// other debug information.
func (m *Module) Object() bool {
	return m.Linking && (m.unlinked || !m.exports) && (m.DebugInfo || len(m.DebugSections("info.dwo")) == 0)
}

// ByteOrder returns the byte order of WebAssembly.
func (m *Module) ByteOrder() binary.ByteOrder { return binary.LittleEndian }

// DebugSections implements dwarf.File.
func (m *Module) DebugSections(name string) []dwarf.Section {
	var all []dwarf.Section
	for _, s := range m.debug {
		if s.name != ".debug_"+name {
			continue
		}
		all = append(all, dwarf.Section{Name: s.name, Size: uint64(s.end - s.off), At: io.NewSectionReader(m.r, s.off, s.end-s.off),
			Open: func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(m.r, s.off, s.end-s.off)), nil }})
	}
	return all
}

// Parse walks the sections of r, which holds size bytes. Errors wrap ErrHeader.
func Parse(r io.ReaderAt, size int64) (*Module, error) {
	head, err := symfile.Read(r, size, 0, 8, "module header", ErrHeader)
	if err != nil {
		return nil, err
	}
	if string(head[:4]) != "\x00asm" {
		return nil, damaged(0, "magic", fmt.Sprintf("% x", head[:4]), "00 61 73 6d")
	}
	switch v := binary.LittleEndian.Uint32(head[4:]); {
	case v == 1:
	case v>>16 == 1: // the layer: Component Model, "Binary Format Explainer"
		return nil, damaged(4, "version", "a WebAssembly component", "a core module (version 1)")
	default:
		return nil, damaged(4, "version", fmt.Sprint(v), "1")
	}
	m := &Module{r: r}
	for off, n := int64(8), 0; off < size; n++ {
		if n == maxSections {
			return nil, damaged(off, "number of sections", "more", fmt.Sprintf("at most %d", maxSections))
		}
		next, err := m.section(r, off, size)
		if err != nil {
			return nil, err
		}
		off = next
	}
	return m, nil
}

// section reads the section at off and returns where the next one starts.
func (m *Module) section(r io.ReaderAt, off, size int64) (int64, error) {
	b, err := symfile.Read(r, size, off, min(size-off, 6+5+maxName), "section header", ErrHeader)
	if err != nil {
		return 0, err
	}
	id := b[0]
	length, n, ok := uleb32(b[1:])
	body := off + 1 + int64(n)
	switch {
	case id > 13:
		return 0, damaged(off, "section ID", fmt.Sprint(id), "0 to 13")
	case !ok:
		return 0, damaged(off+1, "section size", "no valid 32-bit LEB128 number", "one")
	case int64(length) > size-body:
		e := damaged(off, "section", fmt.Sprintf("end offset %#x", body+int64(length)), fmt.Sprintf("at most the file size %#x", size))
		e.Least = true // other sections may follow
		return 0, e.WithWhole(size, uint64(body)+uint64(length))
	}
	next := body + int64(length)
	if id != 0 {
		place := 1 + slices.Index(sectionOrder, id)
		if place <= m.last {
			return 0, damaged(off, "section", fmt.Sprintf("ID %d after ID %d", id, sectionOrder[m.last-1]), "the standard sections in order, each at most once")
		}
		m.last = place
		switch id {
		case sectionImport:
			m.unlinked = bytes.Contains(b[:min(int64(len(b)), next-off)], []byte(linearMemory))
		case sectionExport:
			m.exports = true
		case sectionCode:
			m.code = section{off: body, end: next}
		case sectionData:
			m.data = section{off: body, end: next}
		}
		return next, nil
	}
	b = b[1+n:]
	b = b[:min(int64(len(b)), int64(length))]
	nameLen, n, ok := uleb32(b)
	if !ok || uint64(nameLen) > uint64(length)-uint64(n) {
		return 0, damaged(body, "custom section name", fmt.Sprintf("length %d", nameLen), fmt.Sprintf("it to fit in the section's %d bytes", length))
	}
	if int(nameLen) > len(b)-n {
		return next, nil // longer than any name of interest
	}
	m.custom(r, string(b[n:n+int(nameLen)]), body+int64(n)+int64(nameLen), next)
	return next, nil
}

// custom takes note of one custom section, whose content is [off, end).
func (m *Module) custom(r io.ReaderAt, name string, off, end int64) {
	if strings.HasPrefix(name, ".debug_") && end > off && len(m.debug) < maxDebug {
		m.debug = append(m.debug, section{name, off, end})
	}
	switch name {
	case ".debug_info":
		m.DebugInfo = m.DebugInfo || end > off
	case "name":
		m.Names = m.Names || end > off
		if len(m.names) < maxNames {
			m.names = append(m.names, section{name, off, end})
		}
	case "external_debug_info":
		m.External = true
	case "sourceMappingURL":
		m.SourceMap = true
	case "linking":
		m.Linking = true
	case "build_id":
		if len(m.BuildIDs) == 0 {
			m.buildID(r, off, end)
		}
	}
}

// buildID reads the id. LLVM writes a length first, some post-link tools write
// only the bytes: a first byte that equals the number of the others is a length.
func (m *Module) buildID(r io.ReaderAt, off, end int64) {
	n := end - off
	if n < 1 || n > maxID+2 {
		m.BuildIDNote = damaged(off, "build_id section", fmt.Sprintf("%d bytes", n), fmt.Sprintf("1 to %d", maxID+2))
		return
	}
	b, err := symfile.Read(r, end, off, n, "build_id section", ErrHeader)
	if err != nil {
		m.BuildIDNote = err
		return
	}
	if length, used, ok := uleb32(b); ok && int(length) == len(b)-used {
		if length == 0 {
			m.BuildIDNote = damaged(off, "build_id section", "a build ID of 0 bytes", "at least 1")
			return
		}
		m.BuildIDs = []symid.BuildID{symid.BuildID(b[used:]), symid.BuildID(b)}
		return
	}
	m.BuildIDs = []symid.BuildID{symid.BuildID(b), symid.BuildID(append([]byte{byte(n)}, b...))}
}

// uleb32 reads an unsigned LEB128 number of at most 32 bits in at most 5 bytes,
// and returns how many it took.
func uleb32(b []byte) (uint32, int, bool) {
	var v uint64
	for i := 0; i < 5 && i < len(b); i++ {
		v |= uint64(b[i]&0x7f) << (7 * i)
		if b[i] < 0x80 {
			return uint32(v), i + 1, v>>32 == 0
		}
	}
	return 0, 0, false
}

func damaged(off int64, what, found, want string) *symfile.FormatError {
	return &symfile.FormatError{Off: off, What: what, Found: found, Want: want, Kind: ErrHeader}
}
