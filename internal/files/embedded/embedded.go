// Package embedded finds out whether a binary or symbol file contains source code. References to source code, such as Source Link
// and source indexes, do not count, and neither do the files that compilers generate and embed by default. Macro definitions count,
// because they are copied from the source files. Bitcode counts only if it has such text, because it is otherwise compiled code.
package embedded

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"symkeep/internal/files/container"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symfile/wasm"
)

// Version identifies what HasSource finds. Results are stored with it, and are ignored if it differs. So increase it with every change,
// here or in a parser, that finds source code in more files. Otherwise nodes keep serving those files to everybody.
const Version = 1

// maxUnpacked bounds a PDB or assembly that has to be decompressed into memory. A larger one is assumed to contain source code.
const maxUnpacked = 128 << 20

var searches = map[symfile.Format]func(r io.ReaderAt, size int64) (bool, error){
	symfile.ELF: inELF, symfile.MachO: inMachO, symfile.FatMachO: inMachO, symfile.Wasm: inWasm,
	symfile.PE: inPE, symfile.Metadata: inPortablePDB, symfile.PDB7: inPDB, symfile.MSFZ: inMSFZ,
}

// IsPossible reports whether files of a format can contain source code that HasSource finds.
func IsPossible(f symfile.Format) bool { return searches[f] != nil }

// HasSource reports whether a file contains source code. The corrupt parts of a file contain none. The error is one of r or ctx.
func HasSource(ctx context.Context, r io.ReaderAt, size int64) (bool, error) {
	in := &input{r: r}
	found := Incidental(in, size) != "" || inFile(in, size) || inBundle(ctx, in, size)
	return found, errors.Join(in.err, ctx.Err())
}

// An input remembers a failed read, which says nothing about the format.
type input struct {
	r   io.ReaderAt
	err error
}

func (in *input) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, io.EOF
	}
	n, err := in.r.ReadAt(p, off)
	if err != nil && !errors.Is(err, io.EOF) {
		in.err = err
	}
	return n, err
}

func inFile(r io.ReaderAt, size int64) bool {
	format, _ := symfile.Sniff(r, size)
	if !IsPossible(format) {
		return false
	}
	found, _ := searches[format](r, size) // the input has the errors that matter
	return found
}

func inELF(r io.ReaderAt, size int64) (bool, error) {
	f, err := elf.Parse(r, size)
	if err != nil {
		return false, err
	}
	return dwarf.EmbedsSource(f, isDWARFSource)
}

func inMachO(r io.ReaderAt, size int64) (bool, error) {
	f, err := macho.Parse(r, size)
	if err != nil {
		return false, err
	}
	for i := range f.Slices {
		if found, _ := dwarf.EmbedsSource(&f.Slices[i], isDWARFSource); found {
			return true, nil
		}
	}
	return false, nil
}

func inWasm(r io.ReaderAt, size int64) (bool, error) {
	m, err := wasm.Parse(r, size)
	if err != nil {
		return false, err
	}
	payload := m.Webcil()
	if payload == nil {
		return dwarf.EmbedsSource(m, isDWARFSource)
	}
	assembly, err := pe.OpenWebcil(payload, payload.Size())
	if err != nil {
		return false, err
	}
	return inAssembly(assembly)
}

// inPE searches the DWARF that MinGW toolchains put into an image, and the portable PDB of a .NET assembly.
func inPE(r io.ReaderAt, size int64) (bool, error) {
	f, err := pe.Open(r, size)
	if err != nil {
		return false, err
	}
	if found, _ := dwarf.EmbedsSource(f, isDWARFSource); found {
		return true, nil
	}
	return inAssembly(f)
}

func inAssembly(f *pe.File) (bool, error) {
	entries, err := f.Debug()
	for _, e := range entries {
		if e.Type != pe.DebugEmbeddedPDB {
			continue
		}
		if packed, err := f.Embedded(e); err == nil && inStream(packed.Reader(), inPortablePDB) {
			return true, nil
		}
	}
	return false, err
}

func inPortablePDB(r io.ReaderAt, size int64) (bool, error) {
	f, err := portablepdb.Open(r, size)
	if err != nil {
		return false, err
	}
	return f.EmbedsSource(isPDBSource)
}

func inPDB(r io.ReaderAt, size int64) (bool, error) {
	f, err := pdb.Open(r, size)
	return err == nil && hasInjectedSource(f), err
}

func inMSFZ(r io.ReaderAt, size int64) (bool, error) {
	f, _, err := pdb.OpenMSFZ(r, size)
	return err == nil && hasInjectedSource(f), err
}

// hasInjectedSource reports whether a native PDB contains source code. Each embedded file is a named stream.
func hasInjectedSource(f *pdb.File) bool {
	for name := range f.Info.Streams {
		if path, ok := strings.CutPrefix(name, "/src/files/"); ok && isPDBSource(path) {
			return true
		}
	}
	return false
}

// inStream searches content that can only be read from its start.
func inStream(r io.Reader, search func(io.ReaderAt, int64) (bool, error)) bool {
	content, _ := io.ReadAll(io.LimitReader(r, maxUnpacked+1))
	if len(content) > maxUnpacked {
		return true
	}
	found, _ := search(bytes.NewReader(content), int64(len(content)))
	return found
}

// errFound ends the walk through a bundle.
var errFound = errors.New("found")

// inBundle searches the assemblies and PDBs of a single-file .NET application.
func inBundle(ctx context.Context, r io.ReaderAt, size int64) bool {
	format, _ := symfile.Sniff(r, size)
	if format != symfile.PE && format != symfile.ELF && format != symfile.MachO && format != symfile.FatMachO {
		return false
	}
	src := container.Source{ReaderAt: r, Size: size}
	if isBundle, _ := container.IsDotnetBundle(ctx, src, false); !isBundle {
		return false
	}
	inMember := func(r io.ReaderAt, size int64) (bool, error) { return inFile(r, size), nil }
	err := container.Walk(ctx, src, container.NewBudget(container.DefaultLimits(), size), func(m container.Member) error {
		name := strings.ToLower(m.Path)
		isManaged := strings.HasSuffix(name, ".dll") || strings.HasSuffix(name, ".pdb")
		if m.Reader != nil && isManaged && inStream(m.Reader, inMember) {
			return errFound
		}
		return nil
	})
	return errors.Is(err, errFound)
}
