package fingerprint

import (
	"debug/macho"
	"fmt"
	"io"
	"slices"
)

// From Apple's mach-o/loader.h.
const (
	typeDSYM = 0xa

	loadUUID          = 0x1b
	loadEncryption    = 0x21
	loadEncryption64  = 0x2c
	loadDyldInfo      = 0x22
	loadDyldInfoOnly  = 0x80000022
	loadExportsTrie   = 0x80000033
	loadChainedFixups = 0x80000034
)

// toolCommands describe the symbols, the signature, and tables that only tools read: LC_SYMTAB, LC_DYSYMTAB, LC_CODE_SIGNATURE,
// LC_SEGMENT_SPLIT_INFO, LC_FUNCTION_STARTS, LC_DATA_IN_CODE, LC_DYLIB_CODE_SIGN_DRS and LC_LINKER_OPTIMIZATION_HINT.
var toolCommands = []uint32{0x2, 0xb, 0x1d, 0x1e, 0x26, 0x29, 0x2b, 0x2e}

// readUniversal returns nothing unless it can describe every architecture.
func readUniversal(src source) (all []image, err error) {
	fat, err := macho.NewFatFile(src)
	if err != nil {
		return nil, err
	}
	for _, arch := range fat.Arches {
		images, err := readMachO(source{io.NewSectionReader(src, int64(arch.Offset), int64(arch.Size)), src.work})
		if len(images) == 0 {
			return nil, err
		}
		all = append(all, images...)
	}
	return all, nil
}

type machoFile struct {
	*macho.File
	code, extra hasher

	end                             uint64 // of the last segment in the file
	hasUUID, hasFixups, isEncrypted bool
}

func readMachO(src source) ([]image, error) {
	f, err := macho.NewFile(src)
	if err != nil || f.Type == typeDSYM {
		return nil, err
	}
	m := machoFile{File: f, code: src.newHasher(), extra: src.newHasher()}
	m.code.numbers(uint64(f.Type))
	for _, load := range f.Loads {
		if segment, ok := load.(*macho.Segment); ok {
			m.addSegment(segment)
		} else {
			m.addCommand(load.Raw())
		}
	}
	if m.isEncrypted || !m.hasUUID { // the App Store encrypts the code, and no lookup would notice a part without a UUID
		return nil, nil
	}
	if linkEdit := f.Segment("__LINKEDIT"); linkEdit != nil && !m.hasFixups { // the loader binds by the symbol table, which strip rewrites
		m.extra.content(spanOf(linkEdit.Offset, linkEdit.Filesz))
	}
	m.extra.appended(m.end)
	return []image{{arch: fmt.Sprintf("%x-%x", uint32(f.Cpu), f.SubCpu), code: m.code.String(), extra: m.extra.String()}}, nil
}

func (m *machoFile) addSegment(s *macho.Segment) {
	const executable = 4
	m.end = max(m.end, s.Offset+s.Filesz)
	if (s.Name == "__LINKEDIT" || s.Name == "__DWARF") && s.Prot&executable == 0 {
		return
	}
	m.code.numbers(s.Addr, s.Memsz, uint64(s.Prot))
	content := spanOf(s.Offset, s.Filesz)
	firstSection := content.end
	for _, section := range m.Sections {
		if section.Seg != s.Name {
			continue
		}
		m.code.numbers(section.Addr, section.Size, uint64(section.Flags))
		if section.Offset > 0 {
			firstSection = min(firstSection, uint64(section.Offset))
		}
	}
	var commands span // a signature adds one
	if s.Offset == 0 {
		commands.end = firstSection
	}
	m.code.content(content, commands)
}

func (m *machoFile) addCommand(raw []byte) {
	field := func(no int) uint32 { return m.ByteOrder.Uint32(raw[4*no:]) }
	table := func(no int) span { return spanOf(field(2+2*no), field(3+2*no)) }
	switch kind := field(0); kind {
	case loadDyldInfo, loadDyldInfoOnly:
		m.hasFixups = true
		for no := range 4 { // rebases, and three kinds of bindings
			m.code.numbers(uint64(no))
			m.code.content(table(no))
		}
		m.addExports(table(4))
	case loadChainedFixups:
		m.hasFixups = true
		m.code.content(table(0))
	case loadExportsTrie:
		m.addExports(table(0))
	case loadEncryption, loadEncryption64:
		m.isEncrypted = m.isEncrypted || field(4) != 0
	default:
		m.hasUUID = m.hasUUID || kind == loadUUID
		if !slices.Contains(toolCommands, kind) {
			m.code.text(string(raw))
		}
	}
}

// addExports ignores the exports of an executable, which Apple's strip removes.
func (m *machoFile) addExports(trie span) {
	if m.Type != macho.TypeExec {
		m.extra.content(trie)
	}
}
