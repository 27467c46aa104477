package symfile

import (
	"bytes"
	"encoding/binary"
	"io"
	"strconv"
	"sync"
)

// A Format is what the first bytes of a file say it is.
type Format int

// Formats. The comments give the bytes that decide.
const (
	Unknown      Format = iota
	Empty               // no bytes at all
	PE                  // MZ, and PE\0\0 where it points, or nothing else that fits
	DOS                 // MZ with an NE, LE or LX header: 16-bit or VxD
	PDB7                // Microsoft C/C++ MSF 7.00
	PDB2                // Microsoft C/C++ program database 2.00
	MangledPDB          // the MSF magic with a CR removed or added
	MSFZ                // Microsoft MSFZ Container: a compressed PDB
	Metadata            // BSJB: ECMA-335 metadata, a portable PDB
	MonoMDB             // Mono debug symbols
	ELF                 // \x7fELF
	MachO               // a thin Mach-O of either byte order
	FatMachO            // fat and fat64
	Breakpad            // MODULE
	Wasm                // \0asm
	DBG                 // DI
	BareCodeView        // NB02 to NB11
	ObjectCOFF          // COFF object, import object, bigobj
	Archive             // !<arch>: static or import library, also in the slices of a fat file
	Bitcode             // LLVM bitcode
	Deb                 // !<arch> with debian-binary first
	RPM
	Zip
	SevenZip
	Tar
	Cabinet // MSCF
	SZDD    // MS compress, KWAJ as well
	Gzip
	Zstd
	XZ
	Bzip2
	LFSPointer
	Minidump
	Markup       // HTML, XML or JSON
	BitcodeMap   // BCSymbolMap: names that were taken out of bitcode
	LinkerScript // text that ld reads in place of a shared object
	PerfMap      // the header of a map of ReadyToRun code
	SymbolIndex  // symbol_index.json; by its name, since JSON says nothing of itself
	Namesake     // called like a symbol file, and none by design
	LZ4          // never a result of Sniff: see container.WalkLZ4
)

// SniffLen is how many bytes from the start of a file Sniff looks at, at most; it
// reads a few more where those point.
const SniffLen = 1024

const (
	pdb7Magic = "Microsoft C/C++ MSF 7.00\r\n\x1aDS\x00\x00\x00"
	pdb2Magic = "Microsoft C/C++ program database 2.00\r\n\x1aJG\x00\x00"
	msfzMagic = "Microsoft MSFZ Container\r\n\x1aALD\x00\x00"

	archiveMagic = "!<arch>\n"
)

var magics = []struct {
	prefix string
	format Format
}{
	{pdb7Magic, PDB7},
	{pdb2Magic, PDB2},
	{"Microsoft C/C++ MSF 7.00\n\x1aDS", MangledPDB},
	{"Microsoft C/C++ MSF 7.00\r\r\n\x1aDS", MangledPDB},
	{"Microsoft C/C++ program database 2.00\n\x1aJG", MangledPDB},
	{msfzMagic[:24], MSFZ},
	{"BSJB", Metadata},
	{"\x14\xa6\x7f\xfd\x23\x26\xe8\x45", MonoMDB},
	{"\x7fELF", ELF},
	{"\xfe\xed\xfa\xce", MachO}, {"\xfe\xed\xfa\xcf", MachO}, {"\xce\xfa\xed\xfe", MachO}, {"\xcf\xfa\xed\xfe", MachO},
	{"MODULE ", Breakpad},
	{"\xef\xbb\xbfMODULE ", Breakpad},
	{"\xff\xfeM\x00O\x00D\x00U\x00L\x00E\x00", Breakpad},
	{"\xfe\xff\x00M\x00O\x00D\x00U\x00L\x00E", Breakpad},
	{"M\x00O\x00D\x00U\x00L\x00E\x00 \x00", Breakpad}, {"\x00M\x00O\x00D\x00U\x00L\x00E\x00 ", Breakpad},
	{"\x00asm", Wasm},
	{"NB02", BareCodeView}, {"NB05", BareCodeView}, {"NB07", BareCodeView}, {"NB08", BareCodeView},
	{"NB09", BareCodeView}, {"NB10", BareCodeView}, {"NB11", BareCodeView},
	{"BC\xc0\xde", Bitcode},
	{"BCSymbolMap Version:", BitcodeMap},
	{"MSCF\x00\x00\x00\x00", Cabinet},
	{"SZDD\x88\xf0\x27\x33", SZDD}, {"KWAJ\x88\xf0\x27\xd1", SZDD},
	{"\x1f\x8b", Gzip}, {"\x28\xb5\x2f\xfd", Zstd}, {"\xfd7zXZ\x00", XZ}, {"BZh", Bzip2},
	{"PK\x03\x04", Zip}, {"PK\x05\x06", Zip}, {"\xed\xab\xee\xdb", RPM}, {"7z\xbc\xaf\x27\x1c", SevenZip},
	{"version https://git-lfs.github.com/spec/", LFSPointer},
	{"MDMP", Minidump}, {"PAGEDU64", Minidump}, {"PAGEDUMP", Minidump},
}

// heads keeps the memory that Sniff reads into: it is called for every file of a tree.
var heads = sync.Pool{New: func() any { return new([SniffLen]byte) }}

// Sniff returns the format of r, which holds size bytes. Content alone decides,
// never a name; see SniffNamed. A damaged file keeps the format its magic announces, so that
// the parser of that format can say what is wrong. The error is that of r.
//
// Sources: PE format, "COFF File Header" and "Import Library Format"; mach-o/fat.h;
// file(1) magic for archives and compression; git-lfs docs/spec.md.
func Sniff(r io.ReaderAt, size int64) (Format, error) {
	if size == 0 {
		return Empty, nil
	}
	head := heads.Get().(*[SniffLen]byte)
	defer heads.Put(head)
	b := head[:min(size, SniffLen)]
	if n, err := r.ReadAt(b, 0); n < len(b) {
		return Unknown, err
	}
	f, err := sniff(r, size, b)
	if _, ok := likeText[f]; ok && hasTarSum(b) {
		return Tar, nil // a tar begins with the name of its first member, such as MZ/readme
	}
	return f, err
}

// sniff is Sniff for a file that begins with b.
func sniff(r io.ReaderAt, size int64, b []byte) (Format, error) {
	for _, m := range magics {
		if bytes.HasPrefix(b, []byte(m.prefix)) && (m.format != Breakpad || isModuleRecord(b)) {
			return m.format, nil
		}
	}
	switch {
	case bytes.HasPrefix(b, []byte("MZ")):
		return sniffMZ(r, size, b)
	case bytes.HasPrefix(b, []byte("\xca\xfe\xba\xbe")) && isClass(b):
		return Unknown, nil
	case bytes.HasPrefix(b, []byte("\xca\xfe\xba\xbe")), bytes.HasPrefix(b, []byte("\xca\xfe\xba\xbf")):
		return sniffFat(r, size, b)
	case bytes.HasPrefix(b, []byte(archiveMagic)):
		if bytes.HasPrefix(b[8:], []byte("debian-binary")) {
			return Deb, nil
		}
		return Archive, nil
	case bytes.HasPrefix(b, []byte("!<thin>\n")):
		return Archive, nil
	case bytes.HasPrefix(b, []byte("DI")) && len(b) >= 6 && coffMachine(binary.LittleEndian.Uint16(b[4:])):
		return DBG, nil
	case IsTar(b):
		return Tar, nil
	case isMarkup(b):
		return Markup, nil
	case isPerfMap(b):
		return PerfMap, nil
	case isLinkerScript(b):
		return LinkerScript, nil
	case isObject(b, size):
		return ObjectCOFF, nil
	}
	return Unknown, nil
}

// IsTar reports whether b, the start of a file, is that of a tar. The oldest form has no
// magic.
func IsTar(b []byte) bool {
	const magic = 257
	return len(b) > magic && bytes.HasPrefix(b[magic:], []byte("ustar")) || hasTarSum(b)
}

// hasTarSum reports whether b starts with the header of a tar: each form of tar records the
// sum of the first 512 bytes, in octal, and with the field of the sum taken for spaces.
// Source: tar(5), "Old-Style Archive Format".
func hasTarSum(b []byte) bool {
	const sum, kind, head = 148, 156, 512
	if len(b) < head || b[0] == 0 || b[kind] != 0 && (b[kind] < '0' || b[kind] > '7') {
		return false
	}
	want, err := strconv.ParseUint(string(bytes.Trim(b[sum:kind], " \x00")), 8, 32)
	got := uint64(' ' * (kind - sum))
	for i, c := range b[:head] {
		if i < sum || i >= kind {
			got += uint64(c)
		}
	}
	return err == nil && got == want
}

// sniffMZ tells 16-bit programs from the rest; whatever else starts with MZ is for
// the PE parser to judge.
func sniffMZ(r io.ReaderAt, size int64, b []byte) (Format, error) {
	if len(b) < 0x40 {
		return PE, nil
	}
	off := int64(binary.LittleEndian.Uint32(b[0x3c:]))
	if off+2 > size {
		return PE, nil
	}
	var sig [2]byte
	if n, err := r.ReadAt(sig[:], off); n < len(sig) {
		return Unknown, err
	}
	switch string(sig[:]) {
	case "NE", "LE", "LX":
		return DOS, nil
	}
	return PE, nil
}

// isClass tells a Java class file from a fat Mach-O: its version stands where the
// number of slices does and is at least 45. A count that no fat file has is left to
// the Mach-O parser unless the bytes can be a class file.
func isClass(b []byte) bool {
	if len(b) < 8 {
		return true
	}
	minor, major := binary.BigEndian.Uint16(b[4:]), binary.BigEndian.Uint16(b[6:])
	return minor <= 3 && major >= 45 && major < 200 || minor == 0xffff && major >= 56 && major < 200
}

// sniffFat tells a universal static library, whose slices are archives, from a fat
// Mach-O by the first slice.
func sniffFat(r io.ReaderAt, size int64, b []byte) (Format, error) {
	if len(b) < 24 {
		return FatMachO, nil
	}
	off := uint64(binary.BigEndian.Uint32(b[16:]))
	if b[3] == 0xbf { // fat64
		off = binary.BigEndian.Uint64(b[16:])
	}
	var magic [len(archiveMagic)]byte
	if off > uint64(size-int64(len(magic))) {
		return FatMachO, nil
	}
	if n, err := r.ReadAt(magic[:], int64(off)); n < len(magic) {
		return Unknown, err
	}
	if string(magic[:]) == archiveMagic {
		return Archive, nil
	}
	return FatMachO, nil
}

func isMarkup(b []byte) bool {
	b = bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
	b = bytes.TrimLeft(b, " \t\r\n")
	return len(b) > 0 && (b[0] == '<' || b[0] == '{')
}

// isModuleRecord reports whether the first line of b is made as the record that
// Breakpad files begin with: an id of hex digits is its fourth field. Fortran modules
// begin with the same word.
func isModuleRecord(b []byte) bool {
	line, _, _ := bytes.Cut(asUTF8(b), []byte("\n"))
	fields := bytes.Fields(line)
	return len(fields) >= 4 && isHex(fields[3])
}

// isPerfMap reports whether b starts as the map of methods does that crossgen2 writes: the
// signature stands at the last RVA there is. Package perfmap has the sources.
func isPerfMap(b []byte) bool {
	const start = "FFFFFFFF 00 "
	return len(b) > len(start) && bytes.EqualFold(b[:len(start)], []byte(start))
}

// isLinkerScript reports whether b starts with a command that stands in the place of
// a shared object, behind comments. Source: ld manual, "Commands Dealing with Files".
func isLinkerScript(b []byte) bool {
	b = bytes.TrimLeft(b, " \t\r\n")
	for bytes.HasPrefix(b, []byte("/*")) {
		_, rest, _ := bytes.Cut(b, []byte("*/"))
		b = bytes.TrimLeft(rest, " \t\r\n")
	}
	for _, command := range []string{"INPUT", "GROUP", "OUTPUT_FORMAT", "SEARCH_DIR"} {
		if rest, ok := bytes.CutPrefix(b, []byte(command)); ok && bytes.HasPrefix(bytes.TrimLeft(rest, " "), []byte("(")) {
			return true
		}
	}
	return false
}

// isObject reports whether b starts a COFF object, a short import object or a
// bigobj. Source: PE format, sections "COFF File Header" and "Import Library Format".
func isObject(b []byte, size int64) bool {
	if len(b) < 20 {
		return false
	}
	le := binary.LittleEndian
	if le.Uint16(b) == 0 && le.Uint16(b[2:]) == 0xffff {
		return coffMachine(le.Uint16(b[6:])) || le.Uint16(b[6:]) == 0
	}
	sections, symOff, symCount := int64(le.Uint16(b[2:])), int64(le.Uint32(b[8:])), int64(le.Uint32(b[12:]))
	return coffMachine(le.Uint16(b)) && sections > 0 && le.Uint16(b[16:]) == 0 &&
		20+40*sections <= size && symOff <= size && symOff+18*symCount <= size
}

func coffMachine(m uint16) bool {
	_, ok := COFFArch(m)
	return ok
}
