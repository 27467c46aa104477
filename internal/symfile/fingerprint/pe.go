package fingerprint

import (
	"cmp"
	"debug/pe"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
)

// The offsets in this file are from Microsoft's "PE Format", and from ECMA-335, II.25.3.3.

const (
	debugEntrySize = 28
	maxDebugSize   = 64 * debugEntrySize
	cliHeaderSize  = 72

	strongNameSigned = 8    // COMIMAGE_FLAGS_STRONGNAMESIGNED
	maxStrongName    = 2048 // bytes of the signature for the largest RSA key

	permissions = pe.IMAGE_SCN_MEM_READ | pe.IMAGE_SCN_MEM_WRITE | pe.IMAGE_SCN_MEM_EXECUTE
)

type peFile struct {
	*pe.File
	src         source
	directories [16]pe.DataDirectory
}

func readPE(src source) ([]image, error) {
	f, err := pe.NewFile(src)
	if err != nil {
		return nil, err
	}
	p, code, extra := peFile{File: f, src: src}, src.newHasher(), src.newHasher()
	switch h := f.OptionalHeader.(type) {
	case *pe.OptionalHeader32:
		p.directories = h.DataDirectory
		code.numbers(uint64(f.Machine), uint64(h.AddressOfEntryPoint), uint64(h.ImageBase))
	case *pe.OptionalHeader64:
		p.directories = h.DataDirectory
		code.numbers(uint64(f.Machine), uint64(h.AddressOfEntryPoint), h.ImageBase)
	default:
		return nil, errors.New("the optional header is missing")
	}
	isRemovedCode := func(s *pe.Section) bool { return s.Size == 0 && s.Name == ".text" }
	if slices.ContainsFunc(f.Sections, isRemovedCode) { // a debug file of MinGW
		return nil, nil
	}
	holes := slices.Concat(p.debugOffsets(), p.strongName(code))
	var end uint64
	for _, s := range f.Sections {
		end = max(end, spanOf(s.Offset, s.Size).end)
		if !isDebugSection(s) {
			code.numbers(uint64(s.VirtualAddress), uint64(s.VirtualSize), uint64(s.Characteristics&permissions))
			code.content(loadedPart(s), holes...)
		}
	}
	for i, d := range p.directories {
		if i != pe.IMAGE_DIRECTORY_ENTRY_SECURITY && i != pe.IMAGE_DIRECTORY_ENTRY_DEBUG {
			extra.numbers(uint64(d.VirtualAddress), uint64(d.Size))
		}
	}
	certificates := p.directories[pe.IMAGE_DIRECTORY_ENTRY_SECURITY] // its address is an offset in the file
	extra.appended(end, p.symbolTable(), spanOf(certificates.VirtualAddress, certificates.Size))
	return []image{{code: code.String(), extra: extra.String()}}, nil
}

func isDebugSection(s *pe.Section) bool {
	hasName := func(prefix string) bool { return strings.HasPrefix(s.Name, prefix) }
	isInert := s.Characteristics&(pe.IMAGE_SCN_MEM_DISCARDABLE|pe.IMAGE_SCN_MEM_EXECUTE) == pe.IMAGE_SCN_MEM_DISCARDABLE
	return isInert && slices.ContainsFunc([]string{".debug", ".zdebug", ".gnu_debug", ".stab", ".symtab"}, hasName)
}

// loadedPart returns the bytes of a section in the file, without their padding.
func loadedPart(s *pe.Section) span {
	return spanOf(s.Offset, min(s.Size, cmp.Or(s.VirtualSize, s.Size)))
}

// inFile returns the bytes at an address, or an empty span if no section contains all of them.
func (p peFile) inFile(address, size uint32) span {
	for _, s := range p.Sections {
		part := spanOf(uint64(s.Offset)+uint64(address-s.VirtualAddress), uint64(size))
		if address >= s.VirtualAddress && part.end <= loadedPart(s).end {
			return part
		}
	}
	return span{}
}

// debugOffsets returns the PointerToRawData fields of the debug directory, which change if a tool moves the sections in the file.
func (p peFile) debugOffsets() (fields []span) {
	d := p.directories[pe.IMAGE_DIRECTORY_ENTRY_DEBUG]
	entries := p.inFile(d.VirtualAddress, min(d.Size, maxDebugSize))
	for end := entries.start + debugEntrySize; end <= entries.end; end += debugEntrySize {
		fields = append(fields, span{end - 4, end})
	}
	return fields
}

// strongName returns what signing a .NET assembly changes: the flags of the CLI header, and the signature. It hashes the other flags.
func (p peFile) strongName(code hasher) []span {
	at := p.inFile(p.directories[pe.IMAGE_DIRECTORY_ENTRY_COM_DESCRIPTOR].VirtualAddress, cliHeaderSize)
	if at == (span{}) {
		return nil
	}
	header := p.src.read(at.start, cliHeaderSize)
	code.numbers(uint64(binary.LittleEndian.Uint32(header[16:]) &^ strongNameSigned))
	signature := p.inFile(binary.LittleEndian.Uint32(header[32:]), min(binary.LittleEndian.Uint32(header[36:]), maxStrongName))
	return []span{spanOf(at.start+16, 4), signature}
}

// symbolTable returns the COFF symbols and their strings.
func (p peFile) symbolTable() span {
	if p.PointerToSymbolTable == 0 {
		return span{}
	}
	const stringsLengthSize = 4
	return spanOf(uint64(p.PointerToSymbolTable), uint64(p.NumberOfSymbols)*pe.COFFSymbolSize+stringsLengthSize+uint64(len(p.StringTable)))
}
