package validate

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symfile/wasm"
	"symkeep/internal/symid"
	"symkeep/internal/sys/copybuf"
)

// SourceIdentity is what a source file is, whatever its content.
var SourceIdentity = Identity{Class: ClassSource, Kind: catalog.KindSource}

// SourceFiles calls visit for every source file that the DWARF of a file names, as
// functions.SourceFiles does, or that a PDB names, but for names that compilers make up. r is a file of that format;
// others have none. common is the file that its RefAltLink leads to, or nil. What is damaged
// names nothing. The error is visit's, or one of the readers'.
func SourceFiles(r *io.SectionReader, common *Common, format symfile.Format, visit func(functions.SourceFile) error) error {
	return sourceFiles(newInput(context.Background(), r, r.Size()), common, format, visit)
}

// Declarations calls visit for the functions in the DWARF of a file, as functions.Declarations does. The arguments and errors are those
// of SourceFiles.
func Declarations(r *io.SectionReader, common *Common, format symfile.Format, visit func(functions.Declaration) error) error {
	if common == nil {
		common = &Common{in: &input{}}
	}
	in := newInput(context.Background(), r, r.Size())
	for _, f := range dwarfFiles(in, format) {
		if err := functions.Declarations(f, common.texts, visit); err != nil {
			return err
		}
	}
	return errors.Join(in.failure(), common.in.failure())
}

// A Common is the file that dwz moved shared debug information of others to. It stays open
// for the next one that refers to it: what it holds may be compressed. The zero value is
// ready for use, by one goroutine.
type Common struct {
	path  string
	file  io.Closer // nil: none is open
	in    *input
	texts *functions.Common // nil: the file is no ELF file
}

// Open makes c the file f, in place of the one before.
func (c *Common) Open(f File) error {
	if c.file != nil && c.path == f.Path {
		return nil
	}
	c.Close()
	r, err := f.Open()
	if err != nil {
		return err
	}
	*c = Common{path: f.Path, file: r, in: newInput(context.Background(), r, f.Size)}
	for _, e := range dwarfFiles(c.in, symfile.ELF) {
		c.texts = functions.OpenCommon(e)
	}
	return c.in.failure()
}

// Close closes the file, if one is open.
func (c *Common) Close() {
	if c.texts != nil {
		c.texts.Close()
	}
	if c.file != nil {
		c.file.Close()
	}
	*c = Common{}
}

// sourceFiles is SourceFiles for an input.
func sourceFiles(in *input, common *Common, format symfile.Format, visit func(functions.SourceFile) error) error {
	if common == nil {
		common = &Common{in: &input{}}
	}
	var wrong error
	named := func(s functions.SourceFile) error {
		if generatedByGo(s.Unit) { // the file is gone, also on the machine that compiled it
			s.Unit = s.Path
		}
		if !madeUp(s.Path) {
			wrong = visit(s)
		}
		return wrong
	}
	// Other errors are those of damage, or what the inputs remember.
	_ = pdbSources(in, format, func(name, sum string) error { return named(functions.SourceFile{Path: name, Sum: sum}) })
	for _, f := range dwarfFiles(in, format) {
		if wrong == nil {
			wrong = functions.SourceFiles(f, common.texts, named)
		}
	}
	if wrong != nil {
		return wrong
	}
	return errors.Join(in.failure(), common.in.failure())
}

func isPDB(f symfile.Format) bool {
	return f == symfile.PDB7 || f == symfile.MSFZ || f == symfile.Metadata
}

// pdbSources is SourceFiles for a PDB of any kind, and does nothing for other files.
func pdbSources(in *input, format symfile.Format, visit func(name, sum string) error) error {
	switch format {
	case symfile.PDB7:
		f, err := pdb.Open(in, in.size)
		if err != nil {
			return err
		}
		return f.SourceFiles(visit)
	case symfile.MSFZ:
		f, _, err := pdb.OpenMSFZ(in, in.size)
		if err != nil {
			return err
		}
		return f.SourceFiles(visit)
	case symfile.Metadata:
		f, err := portablepdb.Open(in, in.size)
		if err != nil {
			return err
		}
		return f.Documents(visit)
	}
	return nil
}

// dwarfFiles opens what may hold DWARF.
func dwarfFiles(in *input, format symfile.Format) (all []dwarf.File) {
	switch format {
	case symfile.ELF:
		if f, err := elf.Parse(in, in.size); err == nil {
			all = append(all, f)
		}
	case symfile.PE:
		if f, err := pe.Open(in, in.size); err == nil {
			all = append(all, f)
		}
	case symfile.MachO, symfile.FatMachO:
		if f, err := macho.Parse(in, in.size); err == nil {
			for i := range f.Slices {
				all = append(all, &f.Slices[i])
			}
		}
	case symfile.Wasm:
		if m, err := wasm.Parse(in, in.size); err == nil {
			all = append(all, m)
		}
	}
	return all
}

// madeUp reports whether a name is no file's: "<built-in>" and the like, the "?" of the Go linker, and the units of
// rustc, "src/lib.rs/@/crate.1234-cgu.0".
func madeUp(p string) bool {
	name := symid.BaseName(p)
	return strings.HasPrefix(name, "<") || name == "?" || strings.Contains(p, "/@/") || symid.CleanSource(p) == "/" || generatedByGo(p)
}

// generatedByGo reports whether a file exists only while the go command runs.
func generatedByGo(p string) bool {
	name := symid.BaseName(p)
	return strings.HasPrefix(name, "_cgo_") || strings.HasSuffix(name, ".cgo2.c") || name == "_testmain.go" ||
		strings.HasPrefix(name, "cgo-") && path.Ext(name) == "" // names in #line directives, such as cgo-gcc-prolog
}

// IsToolchainSource reports whether a source file belongs to a library that came compiled with the toolchain. Nobody who builds
// a program has these files under their paths, so no package lacks them.
func IsToolchainSource(f functions.SourceFile) bool {
	isModuleName := f.Path == f.Unit && path.Ext(symid.BaseName(f.Path)) == "" // Zig names a unit after its module, which is not a file
	return isModuleName || runtimeSource(f.Unit) || runtimeSource(f.Path) || strings.HasPrefix(f.Unit, "/_/GOROOT/")
}

// checkSource identifies a source file: nothing in it can be wrong. Its SHA-1 is the id of its
// key in the symbol servers of .NET, SSQP_Key_Conventions.md, "SHA1".
func (s *subject) checkSource() error {
	s.Identity = SourceIdentity
	h := sha1.New()
	if _, err := copybuf.Copy(h, io.NewSectionReader(s.in, 0, s.size)); err != nil {
		return err
	}
	s.addKey(symid.StoreKey(symid.BaseName(s.Source), "sha1-"+hex.EncodeToString(h.Sum(nil))), RankFull)
	return nil
}

// checkSources is GEN-SOURCE and GEN-NOSOURCE, and gives the source files of a package
// their keys: those that its debug information names, each path to one file. Without
// any source file in the package nobody misses one, unless Options.Sources says so.
func checkSources(p *pkg) error {
	if p.skipped != "" {
		parts := catalog.MessageParts{Text: "some source files were skipped: " + p.skipped, Advice: "Push from the checkout that was compiled, before anything changes it"}
		p.found = append(p.found, parts.Finding("GEN-SOURCE", catalog.Warning))
	}
	stored := map[string]*subject{}
	for _, s := range p.subjects {
		if s.Source == "" {
			continue
		}
		if first := stored[s.Source]; first != nil {
			s.add("GEN-SOURCE", 0, "its source path %s is already used by %s", quote(s.Source), first.Path)
			continue
		}
		stored[s.Source] = s
	}
	if len(stored) == 0 && !p.sources {
		return nil
	}
	named, missing, missingByFile := map[string]bool{}, &Names{}, catalog.MissingSourceSet{}
	byBuild := map[symid.BuildID]*subject{}
	factsOf(p, func(s *subject, f *elfFacts) {
		if f.dwarf && f.build != "" {
			byBuild[f.build] = s
		}
	})
	var last Common
	defer last.Close()
	for _, s := range p.subjects {
		if s.Source != "" || s.ignored {
			continue
		}
		var common *Common
		if f, ok := s.facts.(*elfFacts); ok && f.alt != nil {
			if with := byBuild[f.alt.BuildID]; with != nil {
				if err := last.Open(with.File); err != nil {
					return fmt.Errorf("check %q: %w", with.Path, err)
				}
				common = &last
			}
		}
		if err := p.namedSources(s, common, func(f namedSource) {
			if stored[f.Path] == nil {
				if !isPDB(s.Format) && !f.Toolchain && !s.BuildSystem { // debuggers on Windows do not ask for sources
					missing.Add(f.Path)
					missingByFile.Add(s.No, f.Path)
				}
				return
			}
			named[f.Path] = true
			s.gives(catalog.QualitySources)
		}); err != nil {
			return err
		}
	}
	for path, s := range stored {
		if !named[path] {
			s.add("GEN-SOURCE", 0, "no debug info in the package references its path %s", quote(path))
			continue
		}
		s.addKey(symid.SourceKey("", path), RankFull)
	}
	if n := missing.Len(); n > 0 {
		p.add("GEN-NOSOURCE", "%d of the %d source files referenced by the debug info are not in the package, such as %s", n, n+len(named), missing)
		p.found[len(p.found)-1].MissingSources = missingByFile.Encode()
	}
	return nil
}

// OtherSourceServed returns the finding for a source file that doesn't replace the different one of another package.
func OtherSourceServed(file string, other catalog.PackageID) catalog.Finding {
	return catalog.MessageParts{
		Name:   symid.BaseName(file),
		Text:   fmt.Sprintf("package %s has a different text for the same binary, and debuggers get that one", other),
		Advice: "If yours is the file that was compiled, delete that package",
	}.Finding("GEN-SOURCE", catalog.Warning)
}

// noFileName escapes what no file name may hold.
var noFileName = strings.NewReplacer("%", "%25", `\`, "%5C", ":", "%3A")

// SourcePath is where a source file stands in its package: below a folder of its own,
// under its path of symid.CleanSource, in which what no file name may hold is escaped as
// in a URL. If that is no path for a file of a package, such as one over catalog.MaxPath
// bytes, a hash stands for the folders.
func SourcePath(source string) string {
	parts := strings.Split(strings.TrimPrefix(source, "/"), "/")
	for i, e := range parts {
		if parts[i] = noFileName.Replace(e); strings.Trim(e, ".") == "" {
			parts[i] = strings.ReplaceAll(e, ".", "%2E")
		}
	}
	p := path.Join(append([]string{".source"}, parts...)...)
	if catalog.CheckPath(p) == nil {
		return p
	}
	return path.Join(".source", fmt.Sprintf("%x", sha256.Sum256([]byte(source))), parts[len(parts)-1])
}
