package pdb_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/symfiletest"
)

// A program describes the streams of a PDB that Functions reads. Its only section has 0x200 bytes of code at 0x1000.
type program struct {
	machine    uint16
	modules    []compiland
	shares     []string
	publics    string
	types, ids []string
	omap       string
}

type compiland struct{ name, symbols, lines string }

// Offsets in /names, and of the rows in checksums.
const (
	programNames = "\x00a.c\x00b.h\x00LIB.OBJ\x00"
	libName      = 9
	fileA, fileB = 0, 8
)

var checksums = subsection(0xf4, u32(1, 0, 5, 0))

func u32(values ...uint32) string {
	var b []byte
	for _, v := range values {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return string(b)
}

func padded(s string) string { return s + "\x00\x00\x00"[:-len(s)&3] }

func codeView(kind uint32, body string) string {
	return u32(uint32(len(padded(body))+2)|kind<<16) + padded(body)
}

func subsection(kind uint32, data string) string { return u32(kind, uint32(len(data))) + padded(data) }

func proc(name string, offset, size uint32, within ...string) string {
	return codeView(0x1110, u32(0, 0, 0, size, 0, 0, 0, offset)+"\x01\x00\x00"+name+"\x00") + strings.Join(within, "") + codeView(6, "")
}

func separated(parent, offset, size uint32, within ...string) string {
	return codeView(0x1132, u32(0, 0, size, 0, offset, parent, 1|1<<16)) + strings.Join(within, "") + codeView(6, "")
}

func site(id uint32, annotations string, within ...string) string {
	return codeView(0x114d, u32(0, 0, id)+annotations) + strings.Join(within, "") + codeView(0x114e, "")
}

// lineTable has pairs of an offset and a line in a.c.
func lineTable(offset, size uint32, pairs ...uint32) string {
	return subsection(0xf2, u32(offset, 1, size, fileA, uint32(len(pairs)/2), uint32(12+4*len(pairs)))+u32(pairs...))
}

func public(name string, offset uint32) string {
	return codeView(0x110e, u32(2, offset)+"\x01\x00"+name+"\x00")
}

func share(module, offset, size uint32) string {
	return u32(1, offset, size, 0x60000020, module, 0, 0)
}

func (p program) streams() [][]byte {
	streams := symfiletest.PDB{Machine: p.machine, Features: []uint32{pdb.FeatureVC140}}.Streams()
	add := func(content string) uint32 {
		streams = append(streams, []byte(content))
		return uint32(len(streams) - 1)
	}
	for stream, records := range map[int][]string{symfiletest.PDBTypes: p.types, symfiletest.PDBIDs: p.ids} {
		all := strings.Join(records, "")
		streams[stream] = append(streams[stream], all...)
		copy(streams[stream][12:], u32(0x1000+uint32(len(records)), uint32(len(all))))
	}
	streams[symfiletest.PDBNames] = []byte(u32(0xeffeeffe, 1, uint32(len(programNames))) + programNames + u32(0, 0))
	streams[symfiletest.PDBRecords] = []byte(p.publics)
	rows, shares := "", u32(0xf12eba2d)+strings.Join(p.shares, "")
	for _, m := range p.modules {
		stream := add(u32(4) + m.symbols + m.lines)
		rows += padded(u32(0, 0, 0, 0, 0, 0, 0, 0, stream<<16, uint32(4+len(m.symbols)), 0, uint32(len(m.lines)), 0, 0, 0, 0) + m.name + "\x00\x00")
	}
	debug := u32(^uint32(0), pdb.NoStream|add(p.omap)<<16, pdb.NoStream|symfiletest.PDBSections<<16)
	dbi := streams[symfiletest.PDBDBI][:64]
	copy(dbi[24:], u32(uint32(len(rows)), uint32(len(shares)), 0, 0, 0, 0, uint32(len(debug))))
	streams[symfiletest.PDBDBI] = append(dbi, rows+shares+debug...)
	return streams
}

func (p program) bytes() []byte { return symfiletest.MSF{BlockSize: 512, Streams: p.streams()}.Bytes() }

// The ids of inlining, and their lines in b.h.
const (
	idPack, idSwap = 0x1003, 0x1004
	packLine       = 20
	swapLine       = 40
)

// inlining returns a program with the functions net::`anonymous namespace'::pack and net::Buffer::swap in its id stream.
func inlining(modules ...compiland) program {
	return program{
		modules: modules,
		types:   []string{codeView(0x1505, u32(0, 0, 0, 0)+"\x04\x80"+u32(70000)+"net::Buffer\x00")},
		ids: []string{
			codeView(0x1605, u32(0)+"ne\x00"), codeView(0x1604, u32(1, 0x1000)), codeView(0x1605, u32(0x1001)+"t::?A0x12ab34cd\x00"),
			codeView(0x1601, u32(0x1002, 0)+"pack\x00"), codeView(0x1602, u32(0x1000, 0)+"swap\x00"),
		},
	}
}

var inlinees = checksums + subsection(0xf6, u32(0, idPack, fileB, packLine, idSwap, fileB, swapLine))

var programs = []struct {
	name      string
	program   program
	functions []string
	symbols   []string
	damaged   int
}{
	{
		name: "markers, and code that the linker dropped",
		program: program{modules: []compiland{{
			symbols: proc("f", 0x10, 0x20) + proc("dropped", 0x200, 8) + proc("without_lines", 0x30, 4),
			lines:   lineTable(0x10, 0x20, 0, 1|1<<31, 4, 2, 4, 3, 8, 0xfeefee, 0xc, 0xf00f00, 0x10, 4) + checksums,
		}}},
		functions: []string{"f@1010 1010-1030 | 1010 a.c:1, 1014 a.c:3, 1020 a.c:4", "without_lines@1030 1030-1034"},
	},
	{
		name: "inlined calls",
		program: inlining(compiland{
			// Only a length on its own advances the offset. The first site has a gap at 8, and its callee extends beyond it.
			symbols: proc("f", 0, 0x20, site(idPack, "\x03\x04\x04\x04\x0b\x22\x0c\x04\x02\x06\x05\x05\x00\x0c\x02\x04", site(idSwap, "\x0c\x04\x10"))),
			lines:   lineTable(0, 0x20, 0, 1, 0xa, 2) + inlinees,
		}),
		functions: []string{"f@1000 1000-1020 | 1000 a.c:1, 1004 b.h:20, 1008 a.c:1, 100a b.h:21, 1010 b.h:40, 1014 a.c:2 | " +
			"0 net::`anonymous namespace'::pack a.c:2 100a-1014, 1 net::Buffer::swap b.h:0 1012-1014, 1 net::Buffer::swap a.c:19 1010-1012, " +
			"0 net::`anonymous namespace'::pack a.c:1 1004-1008"},
	},
	{
		name: "call of a function of another module",
		program: inlining(
			compiland{symbols: proc("f", 0, 8, site(1<<31|1, "\x0c\x02\x02"), site(1<<31|2, "\x0c\x02\x06")), lines: subsection(0xf7, u32(libName, 2, 7, 8))},
			compiland{name: "lib.obj", lines: subsection(0xf8, u32(7, idPack, 8, idSwap))}),
		functions: []string{"f@1000 1000-1008 |  | 0 ? ?:0 1006-1008, 0 net::Buffer::swap ?:0 1002-1004"},
	},
	{
		name: "separated code",
		program: inlining(compiland{
			symbols: proc("f", 0x40, 8, site(idSwap, "\x0c\x02\x02\x02\x01\x01\x00\x0c\x02\x00")) + separated(0x40, 0, 8, site(idSwap, "\x06\x02\x0c\x02\x04")) +
				proc("g", 0x50, 4) + separated(0x40, 0x10, 4),
			lines: lineTable(0x40, 8, 0, 1) + lineTable(0, 8, 0, 2) + lineTable(0x10, 4, 0, 3) + inlinees,
		}),
		functions: []string{
			"f@1040 1000-1008 1040-1048 | 1000 b.h:40, 1002 a.c:2, 1004 b.h:41, 1006 a.c:2, 1040 a.c:1, 1042 b.h:40, 1044 a.c:1 | " +
				"0 net::Buffer::swap a.c:1 1042-1044, 0 net::Buffer::swap a.c:2 1000-1002 1004-1006",
			"g@1050 1050-1054", "f@1040 1010-1014 | 1010 a.c:3"},
	},
	{
		name:      "separated code in the line table of its function",
		program:   program{modules: []compiland{{symbols: proc("f", 0, 4) + separated(0, 8, 4), lines: lineTable(0, 0x10, 0, 1) + checksums}}},
		functions: []string{"f@1000 1000-1004 1008-100c | 1000 a.c:1, 1008 a.c:1", "?@1004 1004-1008 | 1004 a.c:1", "?@100c 100c-1010 | 100c a.c:1"},
	},
	{
		name: "folded functions",
		program: program{shares: []string{share(1, 0, 4)}, modules: []compiland{
			{symbols: proc("other", 0, 4), lines: lineTable(0, 4, 0, 1) + checksums},
			{symbols: proc("kept", 0, 4) + proc("twin", 0, 4), lines: lineTable(0, 4, 0, 2) + lineTable(0, 4, 0, 3) + checksums},
		}},
		functions: []string{"kept@1000 1000-1004 | 1000 a.c:2", "other@1000 1000-1004", "twin@1000 1000-1004"},
	},
	{
		name: "publics and lines of an assembler",
		program: program{
			machine: 0x14c, shares: []string{share(0, 0, 0x20)},
			modules: []compiland{{symbols: proc("f", 8, 8), lines: lineTable(0, 0x20, 0, 1, 0xc, 2) + checksums}},
			publics: public("_copy@8", 0x10) + public("_start", 0) + public("?f@@YAXXZ", 0x40) + public("_data", 0x200),
		},
		functions: []string{"f@1008 1008-1010 | 1008 a.c:1, 100c a.c:2", "?@1000 1000-1008 | 1000 a.c:1", "?@1010 1010-1020 | 1010 a.c:2"},
		symbols:   []string{"?f@@YAXXZ 1040+0 <1200 global", "copy 1010+0 <1020 global", "start 1000+0 <1010 global"},
	},
	{
		name:    "vector deleting destructors with and without code of their own",
		program: program{modules: []compiland{{}}, publics: public("??_EA@@", 0) + public("??_GA@@", 0) + public("??_EB@@", 0x10)},
		symbols: []string{"??_EB@@ 1010+0 <1200 global", "??_GA@@ 1000+0 <1010 global"},
	},
	{
		name: "function of an assembler that is longer than its record says",
		program: program{
			modules: []compiland{{symbols: proc("f", 0, 4) + proc("static", 0x10, 4), lines: lineTable(0, 0x20, 0, 1) + checksums}},
			publics: public("f", 0), shares: []string{share(0, 0, 0x20)},
		},
		functions: []string{"f@1000 1000-1004 | 1000 a.c:1", "static@1010 1010-1014 | 1010 a.c:1", "?@1004 1004-1010 | 1004 a.c:1", "?@1014 1014-1020 | 1014 a.c:1"},
		symbols:   []string{"f 1000+0 <1020 global", "f 1004+0 <1020 global"},
	},
	{
		name: "OMAP",
		program: func() program {
			p := inlining(compiland{symbols: proc("f", 0, 0x10, site(idSwap, "\x0c\x04\x06")), lines: lineTable(0, 0x10, 0, 1) + inlinees})
			p.omap = u32(0x2000, 0x1008, 0x2004, 0, 0x2400, 0x1014, 0x2404, 0, 0x2800, 0x1010, 0x2804, 0, 0x3000, 0x1000, 0x3008, 0)
			p.publics = public("g", 0x10)
			return p
		}(),
		functions: []string{"f@3000 2000-2004 3000-3008 | 2000 b.h:40, 2002 a.c:1, 3000 a.c:1, 3006 b.h:40 | 0 net::Buffer::swap a.c:1 2000-2002 3006-3008"},
		symbols:   []string{"g 2400+0 <2404 global", "g 2800+0 <2804 global"},
	},
	{
		name: "OMAP with added instructions, and a copy of code",
		program: program{
			modules: []compiland{{symbols: proc("f", 0, 8) + proc("g", 8, 4), lines: lineTable(0, 12, 0, 1, 4, 2, 8, 3) + checksums}},
			omap:    u32(0x2000, 0x1000, 0x2001, 0x1000, 0x2003, 0x1000, 0x200f, 0x1004, 0x2011, 0),
		},
		functions: []string{"f@2000 2000-200b 200f-2011 | 2000 a.c:1, 2001 a.c:1, 2003 a.c:1, 2007 a.c:2, 200f a.c:2", "g@200b 200b-200f | 200b a.c:3"},
	},
	{
		name: "annotations with an unknown operation, a malformed number, and a missing operand",
		program: inlining(compiland{
			symbols: proc("f", 0, 8, site(idSwap, "\x0c\x02\x02\x7f\x01")) + proc("g", 8, 8, site(idSwap, "\x0c\x02\xff")) +
				proc("h", 0x10, 8, site(idSwap, "\x06\x02\x0c\x02")),
			lines: lineTable(0, 0x18, 0, 1) + inlinees,
		}),
		functions: []string{
			"f@1000 1000-1008 | 1000 a.c:1, 1002 b.h:40, 1004 a.c:1 | 0 net::Buffer::swap a.c:1 1002-1004",
			"g@1008 1008-1010 | 1008 a.c:1", "h@1010 1010-1018 | 1010 a.c:1"},
		damaged: 3,
	},
	{
		name: "damaged modules",
		program: program{modules: []compiland{
			{symbols: u32(0xffffffff) + proc("lost", 0, 4)},
			{symbols: proc("f", 4, 4), lines: u32(0xf2, 1000)},
			{symbols: proc("g", 8, 4), lines: lineTable(8, 4, 0, 1) + checksums},
		}},
		functions: []string{"f@1004 1004-1008", "g@1008 1008-100c | 1008 a.c:1"},
		damaged:   2,
	},
}

func TestFunctions(t *testing.T) {
	for _, tt := range programs {
		plain, packed := tt.program.bytes(), symfiletest.MSFZ{Streams: tt.program.streams()}.Bytes()
		msf, err1 := pdb.Open(bytes.NewReader(plain), int64(len(plain)))
		msfz, _, err2 := pdb.OpenMSFZ(bytes.NewReader(packed), int64(len(packed)))
		if err := errors.Join(err1, err2); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		for _, f := range []*pdb.File{msf, msfz} {
			var got symfiletest.Recorder
			damaged, err := f.Functions(&got)
			if err != nil || damaged != tt.damaged || !slices.Equal(got.Functions, tt.functions) || !slices.Equal(got.Symbols, tt.symbols) {
				t.Errorf("%s: Functions = %d, %v with\n%q\n%q, want %d with\n%q\n%q", tt.name, damaged, err, got.Functions, got.Symbols, tt.damaged, tt.functions, tt.symbols)
				break
			}
		}
	}
}

// TestDamagedLines expects that the check and the index both notice damage, and that it gives no code a wrong line.
func TestDamagedLines(t *testing.T) {
	secondBlock := func(block ...uint32) string { return subsection(0xf2, u32(0, 1, 8, fileA, 1, 20, 0, 1)+u32(block...)) }
	for name, damage := range map[string]string{
		"cut header of a table":             subsection(0xf2, u32(0, 1)),
		"cut header of a block":             secondBlock(fileB, 1),
		"block beyond its table":            secondBlock(fileB, 1, 24, 4, 2),
		"block smaller than its header":     secondBlock(fileB, 1, 8, 4, 2),
		"more lines than a block holds":     secondBlock(fileB, 2, 20, 4, 2),
		"file within a checksum":            secondBlock(fileA+4, 1, 20, 4, 2),
		"file after the checksums":          secondBlock(0x100, 1, 20, 4, 2),
		"second table of checksums":         subsection(0xf4, u32(5, 0, 1, 0)),
		"unknown form of inlined functions": subsection(0xf6, u32(2, idPack, fileB, packLine)),
		"cut inlined function":              subsection(0xf6, u32(0, idPack, fileB)),
		"inlined function without a file":   subsection(0xf6, u32(0, idPack, 0x100, packLine)),
		"too many further files":            subsection(0xf6, u32(1, idPack, fileB, packLine, 1<<30)),
	} {
		content := inlining(compiland{symbols: proc("f", 0, 8) + proc("g", 8, 4), lines: checksums + damage + lineTable(8, 4, 0, 3)}).bytes()
		f, err := pdb.Open(bytes.NewReader(content), int64(len(content)))
		if err != nil {
			t.Fatal(err)
		}
		check, _ := f.CheckModules()
		for m := range f.Modules() {
			err = check.Check(m)
		}
		if !errors.Is(err, pdb.ErrLines) {
			t.Errorf("%s: Check = %v, want ErrLines", name, err)
		}
		var got symfiletest.Recorder
		want := []string{"f@1000 1000-1008", "g@1008 1008-100c | 1008 a.c:3"}
		if damaged, err := f.Functions(&got); err != nil || damaged != 1 || !slices.Equal(got.Functions, want) {
			t.Errorf("%s: Functions = %d, %v with %q, want 1 with %q", name, damaged, err, got.Functions, want)
		}
	}
}

func TestFunctionsWithoutNativeCode(t *testing.T) {
	streams := programs[0].program.streams()
	streams[symfiletest.PDBSections] = nil
	content := symfiletest.MSF{Streams: streams}.Bytes()
	f, err := pdb.Open(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	var got symfiletest.Recorder
	if damaged, err := f.Functions(&got); damaged != 0 || err != nil || got.Functions != nil {
		t.Errorf("Functions = %d, %v with %q, want neither damage nor functions", damaged, err, got.Functions)
	}
}

// A failingDisk fails once, after a number of reads.
type failingDisk struct {
	*bytes.Reader
	left int
}

var errDisk = errors.New("broken disk")

func (d *failingDisk) ReadAt(p []byte, off int64) (int, error) {
	if d.left--; d.left == -1 {
		return 0, errDisk
	}
	return d.Reader.ReadAt(p, off)
}

// An index is cached, so a failed read must not pass for damage.
func TestFunctionsReturnErrorsOfTheDisk(t *testing.T) {
	content := programs[2].program.bytes()
	disk := &failingDisk{bytes.NewReader(content), -1}
	f, err := pdb.Open(disk, int64(len(content)))
	for reads := 0; err == nil && disk.left < 0; reads++ {
		disk.left = reads
		if _, got := f.Functions(new(symfiletest.Recorder)); errors.Is(got, errDisk) != (disk.left < 0) {
			t.Errorf("Functions = %v if read %d fails", got, reads)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func FuzzFunctions(f *testing.F) {
	for _, tt := range programs {
		m := tt.program.modules[0]
		f.Add([]byte(nil), m.symbols, m.lines, tt.program.omap)
		f.Add(tt.program.bytes(), "", "", "")
	}
	if linked, err := os.ReadFile("../../validate/testdata/windows/app.pdb"); err == nil {
		f.Add(linked, "", "", "")
	}
	f.Fuzz(func(t *testing.T, content []byte, symbols, lines, omap string) {
		if len(content) == 0 {
			p := inlining(compiland{"lib.obj", symbols, lines})
			p.omap, p.publics = omap, symbols
			content = p.bytes()
		}
		if file, err := pdb.Open(bytes.NewReader(content), int64(len(content))); err == nil {
			file.Functions(new(symfiletest.Recorder))
			file.Code()
		}
	})
}
