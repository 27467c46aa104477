package elf

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"symkeep/internal/symfile/dwarf"
)

// Symbol types, the low 4 bits of st_info.
const (
	symObject = 1
	symFunc   = 2
	symFile   = 4
	symIFunc  = 10
)

// sectionDynsym is the type of the symbol table that the dynamic linker uses.
const sectionDynsym SectionType = 11

// segInterp is the type of the segment that names the dynamic linker: programs have it.
const segInterp = 3

// Functions describes the functions of a file.
type Functions struct {
	// Named reports whether the full symbol table names a function that the file defines.
	Named bool
	// Compiled reports whether a compiler made a function of the file. The startup code that
	// every link adds does not count, nor do functions from assembler sources. A file without a
	// full symbol table has compiled functions unless it is a library that exports data only.
	Compiled bool
}

// Functions reads the symbol table. An error that wraps ErrHeader names the first symbol
// whose name is not in the table of names; the result is valid beside it. Other errors
// are the reader's. CheckBounds reports a table that is cut.
func (f *File) Functions() (Functions, error) {
	s := f.symtab()
	if s == nil {
		return Functions{Compiled: f.strippedCode()}, nil
	}
	symbols := symbolScan{file: f, names: f.linked(s)}
	err := symbols.scan(s)
	return Functions{Named: symbols.function, Compiled: symbols.compiled()}, err
}

// symtab returns the full symbol table, or nil if the file has no complete one.
func (f *File) symtab() *Section {
	for i := range f.Sections {
		if s := &f.Sections[i]; s.Type == SectionSymtab && s.Size > 0 && f.fits(s.Offset, s.Size) {
			return s
		}
	}
	return nil
}

// symbolLayout returns the length of a symbol, and the offsets of its st_info and st_shndx.
func (f *File) symbolLayout() (entry, info, shndx int) {
	if f.Class == Class32 {
		return 16, 12, 14
	}
	return 24, 4, 6
}

// linked returns the table of names that belongs to a symbol table, or nil.
func (f *File) linked(s *Section) *Section {
	if s.link == 0 || int(s.link) >= len(f.Sections) {
		return nil
	}
	return &f.Sections[s.link]
}

// strippedCode reports whether a file without a full symbol table has functions of its own. A
// library that exports variables and no function holds data, such as the tables of ICU.
func (f *File) strippedCode() bool {
	if f.Type != TypeDyn {
		return true
	}
	for _, p := range f.Segments {
		if p.Type == segInterp {
			return true
		}
	}
	for i := range f.Sections {
		if s := &f.Sections[i]; s.Type == sectionDynsym && f.fits(s.Offset, s.Size) {
			symbols := symbolScan{file: f, names: f.linked(s)}
			if symbols.scan(s) == nil {
				return symbols.own || !symbols.object || f.Dart()
			}
		}
	}
	return true
}

// A symbolScan collects facts of one symbol table.
type symbolScan struct {
	file  *File
	names *Section // nil if the table has none

	function, object bool // the file defines one
	own              bool // a function is not of the startup code
	source, assembly bool // the names of source files include one for a compiler, or an assembler
	read             int  // names
	wrong            error
}

// compiled judges by the names of source files. Where no name tells, as after link-time
// optimization, call frames do: compilers write them, and assembler sources rarely have any.
func (s *symbolScan) compiled() bool {
	return s.own && (s.source || !s.assembly && (s.file.hasFrames() || s.file.compiledWithoutFrames()))
}

// compiledWithoutFrames recognizes kernels and firmware, whose call frames and file names `strip -g` removes with the debug info.
func (f *File) compiledWithoutFrames() bool {
	if f.LinuxKernel() {
		return true
	}
	comment := f.content(".comment")
	if comment == nil || f.Type != TypeExec || f.Hosted() {
		return false
	}
	text, _ := io.ReadAll(io.LimitReader(f.Raw(comment), 4<<10)) // the caller reports errors of the reader
	return bytes.Contains(text, []byte("GCC: ")) || bytes.Contains(text, []byte("clang version"))
}

// hasFrames reports whether the file describes how to unwind a function.
func (f *File) hasFrames() bool {
	sec, ok := f.FrameSection()
	if !ok {
		return f.HasUnwindIndex()
	}
	n, _ := dwarf.RuntimeFrames(sec, f.Order) // what is damaged is reported with the frames
	return n > 0 || f.HasUnwindIndex()
}

func (s *symbolScan) scan(table *Section) error {
	f := s.file
	entry, info, shndx := f.symbolLayout()
	off := table.Offset
	err := f.table("symbol table", table.Offset, table.Size/uint64(entry), entry, func(b []byte) {
		name, defined := f.Order.Uint32(b), f.Order.Uint16(b[shndx:]) != 0
		s.checkName(off, uint64(name))
		switch kind := b[info] & 0xf; {
		case kind == symFile && !s.source:
			s.sourceFile(s.name(name))
		case !defined:
		case kind == symFunc, kind == symIFunc:
			s.function = true
			s.own = s.own || !startupFunction(s.name(name))
		case kind == symObject:
			s.object = true
		}
		off += uint64(entry)
	})
	if err == nil {
		err = s.wrong
	}
	return err
}

func (s *symbolScan) checkName(off, name uint64) {
	if s.names != nil && name >= s.names.Size && name != 0 && s.wrong == nil {
		s.wrong = damaged(int64(off), "symbol name", fmt.Sprintf("offset %#x", name), fmt.Sprintf("less than the string table size %#x", s.names.Size))
	}
}

// maxNames bounds the names that one scan reads. Links have a few dozen startup functions and
// assembler sources in a row at most; what follows is taken for a compiled program.
const maxNames = 1 << 16

// name returns the start of a symbol's name, which is enough to recognise startup code and
// the extension of most source files.
func (s *symbolScan) name(at uint32) string {
	var b [128]byte
	if s.names == nil || at == 0 || uint64(at) >= s.names.Size {
		return ""
	}
	if s.read++; s.read > maxNames {
		return "unread"
	}
	n, _ := s.file.Raw(s.names).ReadAt(b[:], int64(at))
	name, _, _ := bytes.Cut(b[:n], []byte{0})
	return string(name)
}

func (s *symbolScan) sourceFile(name string) {
	if name == "" || startupFiles[name] {
		return
	}
	lower := strings.ToLower(name)
	for _, ext := range []string{".s", ".sx", ".asm", ".nasm"} {
		if strings.HasSuffix(lower, ext) {
			s.assembly = true
			return
		}
	}
	s.source = true
}

// startupFiles are the sources and objects of the startup code: of GCC, glibc and musl.
var startupFiles = map[string]bool{
	"crtstuff.c": true, "crt1.o": true, "Scrt1.o": true, "gcrt1.o": true, "grcrt1.o": true, "rcrt1.o": true, "crti.o": true, "crtn.o": true,
	"crt1.c": true, "Scrt1.c": true, "rcrt1.c": true, "init.c": true, "abi-note.c": true, "elf-init.c": true, "static-reloc.c": true,
}

var startupFunctions = map[string]bool{
	"_init": true, "_fini": true, "_start": true, "_start_c": true, "deregister_tm_clones": true, "register_tm_clones": true,
	"__do_global_dtors_aux": true, "__do_global_ctors_aux": true, "frame_dummy": true, "call_gmon_start": true, "call_weak_fn": true,
	"_dl_relocate_static_pie": true, "__libc_csu_init": true, "__libc_csu_fini": true, "atexit": true, "__stack_chk_fail_local": true,
}

func startupFunction(name string) bool {
	return startupFunctions[name] || strings.HasPrefix(name, "__x86.get_pc_thunk.")
}
