package container

import (
	"bytes"
	"cmp"
	"debug/elf"
	"debug/pe"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"

	"symkeep/internal/symfile"
)

// This file recognizes programs and scripts that carry other programs. It searches for a marker only where its tool puts it, because
// archivers and symkeep itself have the same bytes among their constants.

// A marker is a sequence of bytes without a fixed position.
type marker struct{ magic, kind string }

const selfExtracting = "a self-extracting archive"

var (
	// appendedMarkers are near the start of the data behind a program.
	appendedMarkers = []marker{
		{"\xef\xbe\xad\xdeNullsoftInst", "an NSIS installer"}, {"zlb\x1a", "an Inno Setup installer"}, {"Inno Setup Setup Data", "an Inno Setup installer"},
		{"InstallShield\x00", "an InstallShield installer"}, {"ISSetupStream", "an InstallShield installer"},
		{"MSCF\x00\x00\x00\x00", "an installer with embedded CAB files"}, {compoundMagic, "an installer with an embedded MSI"},
		{";!@Install@!", selfExtracting}, {"7z\xbc\xaf\x27\x1c", selfExtracting}, {"Rar!\x1a\x07", selfExtracting},
	}
	// finalMarkers are at the end of the file, or in front of its signature.
	finalMarkers = []marker{
		{pyInstallerMagic, "a single-file PyInstaller executable"}, {"ADVINSTSFX", "an Advanced Installer package"},
		{"\xf8\x68\xd6\x99\x1c\x0a\x63\xc2", "a Qt installer"},
	}
	// resourceMarkers are in resources that make up most of a program.
	resourceMarkers = []marker{
		{"-full.nupkg", "a Squirrel installer"}, {"MSCF\x00\x00\x00\x00", selfExtracting}, {"7z\xbc\xaf\x27\x1c", selfExtracting},
		{msiClass, "an installer with an embedded MSI"},
	}
	// scriptMarkers reveal binary data, uuencode, and the Base64 of gzip, xz, bzip2, zstd, zip and ELF.
	scriptMarkers = []string{"\x00", "\nbegin 644 ", "\nbegin-base64 ", "H4sI", "/Td6WFoA", "QlpoOTFB", "KLUv/", "UEsDB", "f0VMRg"}
)

// searchLen bounds the search in a script, in resources, and in a launcher of .NET, which has about 12 MB with the runtime.
const searchLen = 32 << 20

// programParts says where a program may have a payload.
type programParts struct {
	end                      int64 // of everything that the headers describe
	resources, resourcesSize int64
}

// programParts finds no room for a payload in a damaged program. The validator reports the damage.
func (w *walk) programParts() programParts {
	in := &bounded{in: w.in, left: zipDirectory}
	p, err := guard(func() (programParts, error) {
		if w.format == symfile.PE {
			return peParts(in)
		}
		return elfParts(in, w.peek(0, 64))
	})
	if err != nil || p.end <= 0 {
		return programParts{end: w.size}
	}
	return p
}

func peParts(r io.ReaderAt) (p programParts, err error) {
	f, err := pe.NewFile(r)
	if err != nil {
		return p, err
	}
	if f.PointerToSymbolTable != 0 {
		p.end = int64(f.PointerToSymbolTable) + int64(f.NumberOfSymbols)*pe.COFFSymbolSize + 4 + int64(len(f.StringTable))
	}
	for _, s := range f.Sections {
		p.end = max(p.end, int64(s.Offset)+int64(s.Size))
		if s.Name == ".rsrc" {
			p.resources, p.resourcesSize = int64(s.Offset), int64(s.Size)
		}
	}
	return p, nil
}

func elfParts(r io.ReaderAt, head []byte) (p programParts, err error) {
	f, err := elf.NewFile(r)
	if err != nil {
		return p, err
	}
	end := uint64(f.ByteOrder.Uint32(head[32:])) + 40*uint64(len(f.Sections)) // of the section headers
	if f.Class == elf.ELFCLASS64 {
		end = f.ByteOrder.Uint64(head[40:]) + 64*uint64(len(f.Sections))
	}
	for _, s := range f.Sections {
		if s.Type != elf.SHT_NOBITS {
			end = max(end, s.Offset+s.FileSize)
		}
	}
	for _, s := range f.Progs {
		end = max(end, s.Off+s.Filesz)
	}
	return programParts{end: int64(end)}, nil
}

// payloadKind names a program that carries other programs, or returns "".
func (w *walk) payloadKind(p programParts) string {
	if w.format == symfile.ELF && (w.has(8, "AI\x01") || w.has(8, "AI\x02")) {
		return "an AppImage that is truncated or contains no squashfs image"
	}
	if w.isDotnetBundle() {
		return "a single-file .NET executable"
	}
	if w.isPyInstallerLauncher() {
		return ""
	}
	tail := w.tailSize()
	if kind := cmp.Or(w.findMarker(p.end, 32<<10, appendedMarkers), w.findMarker(w.size-tail, tail, finalMarkers)); kind != "" {
		return kind
	}
	if p.resourcesSize > w.size/2 {
		if kind := w.findMarker(p.resources, min(p.resourcesSize, searchLen), resourceMarkers); kind != "" {
			return kind
		}
	}
	appended := w.peek(p.end, symfile.SniffLen)
	format, _ := symfile.Sniff(bytes.NewReader(appended), int64(len(appended)))
	name := strings.ToLower(w.name)
	switch {
	case format != symfile.Zip && mayHaveCode(format), w.endsWithZippedPrograms():
		return selfExtracting
	case w.size-p.end > max(p.end, 1<<20) && (strings.Contains(name, "setup") || strings.Contains(name, "install")):
		return "an installer"
	}
	return ""
}

// tailSize returns how far from the end a final marker may be. A macOS code signature, which follows it, grows with the file.
func (w *walk) tailSize() int64 { return min(w.size, 64<<10+w.size/100) }

func (w *walk) findMarker(off, n int64, markers []marker) string {
	for _, m := range markers {
		if w.search(off, n, m.magic) >= 0 {
			return m.kind
		}
	}
	return ""
}

// isDotnetBundle tells a single file of .NET from the plain launcher. Both have the marker, but only a bundle has the position of
// its list of files in front of it. Source: bundle_marker.cpp of dotnet/runtime.
func (w *walk) isDotnetBundle() bool {
	const magic = "\x8b\x12\x02\xb9\x6a\x61\x20\x38\x72\x7b\x93\x02\x14\xd7\xa0\x32\x13\xf5\xb9\xe6\xef\xae\x33\x18\xee\x3b\x2d\xce\x24\xb3\x6a\xae"
	at := w.search(0, searchLen, magic)
	b := w.peek(at-8, 8)
	if len(b) < 8 {
		return false
	}
	list := int64(binary.LittleEndian.Uint64(b))
	return list > at && list < 1<<36 // in a cut bundle it is past the end
}

// endsWithZippedPrograms is false for a zip with only scripts or assets, as launchers and games have.
func (w *walk) endsWithZippedPrograms() bool {
	tail := min(w.size, 65<<10)
	if w.search(w.size-tail, tail, "PK\x05\x06") < 0 {
		return false
	}
	found := errors.New("a member may have code")
	err := WalkZip(w.ctx, Source{ReaderAt: w.in, Size: w.size, Name: w.name}, NewBudget(DefaultLimits(), w.size), func(m Member) error {
		head, err := io.ReadAll(io.LimitReader(m.Reader, symfile.SniffLen))
		if format, _ := symfile.Sniff(bytes.NewReader(head), int64(len(head))); err != nil || mayHaveCode(format) || bytes.HasPrefix(head, []byte(compoundMagic)) {
			return found
		}
		return nil
	})
	return errors.Is(err, found) || errors.As(err, new(*LimitError))
}

func isProgram(f symfile.Format) bool {
	return f == symfile.PE || f == symfile.ELF || f == symfile.MachO || f == symfile.FatMachO
}

func mayHaveCode(f symfile.Format) bool { return isProgram(f) || f == symfile.Wasm || Opens(f) }

func isShellScript(head []byte) bool {
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return bytes.HasPrefix(line, []byte("#!")) && slices.ContainsFunc(bytes.Fields(line), func(word []byte) bool { return bytes.HasSuffix(word, []byte("sh")) })
}

func (w *walk) hasScriptPayload() bool {
	return slices.ContainsFunc(scriptMarkers, func(magic string) bool { return w.search(0, searchLen, magic) >= 0 })
}
