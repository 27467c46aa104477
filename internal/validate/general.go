package validate

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"unicode/utf8"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/symindex"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// symbolExts are the extensions of executables and symbol files, folded, besides Windows images. Those of split DWARF
// that is not packed are none: gcc writes .dwo files without content where it was told -g0.
var symbolExts = map[string]bool{
	".pdb": true, ".pd_": true, ".dl_": true, ".ex_": true, ".sy_": true,
	".so": true, ".debug": true, ".dbg": true, ".dwp": true, ".ko": true, ".sym": true,
	".dylib": true, ".dsym": true, ".wasm": true,
}

// debugName reports whether name is that of a file with debug information alone.
func debugName(name string) bool {
	switch path.Ext(symid.Fold(name)) {
	case ".pdb", ".pd_", ".debug", ".dbg", ".dwp", ".sym", ".sy_", ".dsym":
		return true
	}
	return false
}

func pdbName(name string) bool { return path.Ext(symid.Fold(name)) == ".pdb" }

// EmptyProgram reports whether a file has no content and is not the debug information of
// another one: a package is good without it.
func EmptyProgram(f File) bool { return f.Size == 0 && !debugName(ServedName(f.Path, f.SHA256)) }

// symbolName reports whether name is that of an executable or symbol file.
func symbolName(name string) bool {
	if strings.HasPrefix(name, "._") {
		return false // what macOS puts beside a file, on disks and in archives of others
	}
	if name == "ct.sym" {
		return false // of a JDK: a zip with what the classes of older ones have
	}
	name = symid.Fold(name)
	if _, image := symid.CutImageExtension(name); image || symbolExts[path.Ext(name)] {
		return true
	}
	_, version, ok := strings.Cut(name, ".so.") // libfoo.so.1.2
	return ok && version != "" && strings.Trim(version, "0123456789.") == ""
}

// Ignored reports whether a scan passes over a file: its content is of no use to a
// debugger, its name does not claim otherwise, and nobody named it. Such a file is
// not uploaded and its finding is for information. An archive without a symbol file is
// ignored even if it was named, because patterns such as *.deb name archives of all kinds.
func Ignored(f File, id Identity) bool {
	name := ServedName(f.Path, f.SHA256)
	if !f.Explicit && (rightlyNamed(name, id) || compilerTest(f.Path) || isAndroidData(f.Path, id)) {
		return true
	}
	switch {
	case symbolName(name), symindex.Named(name), bundleDWARF(f.Path):
		return false
	case errors.Is(f.Archive, ErrNoSymbols):
		return true
	case f.Explicit:
		return false
	}
	switch id.Class {
	case ClassUnknown, ClassObject, ClassDisguise:
		return true
	}
	return false
}

// rightlyNamed reports whether a file that is of no use to a debugger may have the name of a symbol file by design. An
// object file with the name of a program is the result of a wrong command, but objcopy names crt1.o.debug correctly.
func rightlyNamed(name string, id Identity) bool {
	switch id.Format {
	case symfile.Namesake, symfile.LinkerScript, symfile.DOS, symfile.MonoMDB:
		return true
	}
	return id.Class == ClassHollow || id.Class == ClassObject && debugName(name) && !pdbName(name)
}

// compilerTest reports whether path is where Meson or CMake keep what they know of the system.
// Of CMakeFiles only the folders of targets, NAME.dir, hold what a project is made of. The
// programs there are tests of the compilers; some of them have one name, and were linked
// in the same second.
func compilerTest(path string) bool {
	if strings.Contains("/"+path, "/meson-private/") {
		return true
	}
	_, inside, ok := strings.Cut("/"+path, "/CMakeFiles/")
	folder, _, _ := strings.Cut(inside, "/")
	return ok && !strings.HasSuffix(folder, ".dir")
}

// checkName is GEN-NAME.
func (s *subject) checkName() {
	if err := catalog.CheckPath(s.Path); err != nil {
		s.add("GEN-NAME", 0, "invalid path: %v", err)
		return
	}
	switch s.Kind {
	case catalog.KindPE, catalog.KindPDB, catalog.KindPortablePDB:
		if windowsDevice(s.name) {
			s.addAs(catalog.Warning, "GEN-NAME", 0, "%q is a reserved device name on Windows, so Windows debuggers cannot save the file", s.name)
		}
	}
}

// windowsDevice reports whether Windows opens a device instead of a file called name,
// whatever the extension. Source: Win32, "Naming Files, Paths, and Namespaces".
func windowsDevice(name string) bool {
	stem, _, _ := strings.Cut(symid.Fold(name), ".")
	stem = strings.TrimRight(stem, " ")
	switch stem {
	case "con", "prn", "aux", "nul", "conin$", "conout$":
		return true
	}
	port, ok := strings.CutPrefix(stem, "com")
	if !ok {
		port, ok = strings.CutPrefix(stem, "lpt")
	}
	return ok && utf8.RuneCountInString(port) == 1 && strings.Contains("123456789\u00b9\u00b2\u00b3", port)
}

// Sizes past which debuggers have trouble: offsets become negative as signed
// 32-bit numbers, then no longer fit 32 bits.
const (
	size2G = int64(2) << 30
	size4G = int64(4) << 30
)

// checkGeneral runs the checks that need no parser, by class. A format that finds
// out later what the file is (an ELF object, a dump) reports it itself.
func (s *subject) checkGeneral() {
	if s.size > size2G {
		limit := 2
		if s.size > size4G {
			limit = 4
		}
		s.add("GEN-SIZE", 0, "is %.1f GiB, which exceeds %d GiB", float64(s.size)/(1<<30), limit)
	}
	if s.ignored && s.Class == ClassSymbol {
		s.addObject("a test program from CMake's compiler checks")
		return
	}
	s.checkExtension()
	if s.Class == ClassSymbol && s.Archive != nil {
		text := "cannot extract the files inside it: " + s.Archive.Error()
		s.addWithAdvice(catalog.Error, "GEN-CONTAINER", 0, text, "Publish the application again, or skip it with `symkeep push --exclude`")
	}
	if _, ok := formats[s.Format]; ok && !s.ignored {
		return
	}
	switch s.Class {
	case ClassObject:
		s.addObject("%s", formatNames[s.Format])
	case ClassHollow:
		s.addObject(emptyCommon)
	case ClassDump:
		s.add("GEN-CORE", 0, "a %s", formatNames[s.Format])
	case ClassCompressed:
		s.addArchive("GEN-COMPRESSED", "compressed")
	case ClassContainer:
		s.addArchive("GEN-CONTAINER", "an archive")
	default:
		s.checkDisguise()
	}
}

// checkExtension is GEN-EXT. Programs and their debug files work under any name, such as a DLL that is called native.so.
// But no linker gives a program the name of a PDB, or a PDB the name of a program: a copy has replaced the right file. This
// is an error if the name is part of the key.
func (s *subject) checkExtension() {
	isPDB := s.Kind == catalog.KindPDB || s.Kind == catalog.KindPortablePDB
	programName := symbolName(s.name) && !debugName(s.name)
	if s.Class != ClassSymbol || isPDB && !programName || !isPDB && !pdbName(s.name) {
		return
	}
	sev := catalog.Error
	if s.Kind == catalog.KindELF || s.Kind == catalog.KindMachO || s.Kind == catalog.KindBreakpad {
		sev = catalog.Warning
	}
	s.addAs(sev, "GEN-EXT", 0, "the extension is %s, but the content is %s", path.Ext(s.name), s.Kind)
}

// addObject is GEN-OBJ for a file of class object.
func (s *subject) addObject(format string, args ...any) {
	if s.ignored {
		s.addAs(catalog.Info, "GEN-OBJ", 0, "ignored: "+format, args...)
		return
	}
	s.add("GEN-OBJ", 0, format, args...)
}

const adviceOnUnreadable = "Copy it from the build output again, because it may be truncated or overwritten; if it is not meant for debuggers, leave it out"

func (s *subject) checkDisguise() {
	sev := func(code string) catalog.Severity {
		if s.ignored {
			return catalog.Info
		}
		return codeByID[code].Severity
	}
	if bundleList(s.Path) {
		return // checkBundles speaks of it
	}
	head := make([]byte, min(s.size, symfile.SniffLen))
	n, _ := s.in.ReadAt(head, 0)
	head = head[:n]
	switch s.Format {
	case symfile.Empty:
		severity := sev("GEN-EMPTY")
		if severity == catalog.Error && !debugName(s.name) { // a program without content never ran
			severity = catalog.Warning
		}
		s.addAs(severity, "GEN-EMPTY", 0, "0 bytes")
	case symfile.MangledPDB:
		s.add("GEN-CRLF", 24, "the line endings in the PDB header were converted: found %x, expected 0d0a1a4453", head[24:min(len(head), 29)])
	case symfile.LFSPointer:
		oid := "an object"
		for line := range strings.FieldsFuncSeq(string(head), func(r rune) bool { return r == '\r' || r == '\n' }) {
			if rest, ok := strings.CutPrefix(line, "oid "); ok {
				oid = rest
			}
		}
		s.addAs(sev("GEN-LFS"), "GEN-LFS", 0, "a Git LFS pointer to %.80q, not the actual file", oid)
	case symfile.Markup:
		s.addAs(sev("GEN-HTML"), "GEN-HTML", 0, "contains %s instead of a binary or debug symbols", describeMarkup(head))
	case symfile.DOS:
		s.addAs(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, "a 16-bit or DOS executable, which modern debuggers never request")
	case symfile.MonoMDB:
		s.addAs(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, "a Mono .mdb file, which debuggers never request from a server; generate portable PDBs instead")
	case symfile.BitcodeMap:
		s.addAs(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, "a bitcode symbol map, which debuggers never request; use dsymutil --symbol-map to merge it into the dSYM")
	default:
		if perfMap(s.name) {
			s.addAs(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, "a perf map, which perf reads locally and debuggers never request")
			return
		}
		if off := s.firstNonZero(); off == s.size {
			s.addAs(sev("GEN-ZEROS"), "GEN-ZEROS", 0, "%d bytes, all zero", s.size)
			return
		}
		// The finding quotes nothing, because whoever knows the hash of a source file can push it.
		const text = "not a binary or symbol file"
		if symbolName(s.name) && !s.ignored { // leaving it out would hide that the build's symbols are lost
			s.addWithAdvice(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, text, adviceOnUnreadable)
			return
		}
		s.addAs(sev("GEN-UNKNOWN"), "GEN-UNKNOWN", 0, text)
	}
}

// perfMap reports whether name is that of a map which runtimes write for perf:
// perf-PID.map and perfinfo-PID.map, and .r2rmap of a version before those that servers
// are asked for.
func perfMap(name string) bool {
	name = symid.Fold(name)
	for _, prefix := range []string{"perf-", "perfinfo-"} {
		if pid, ok := strings.CutPrefix(name, prefix); ok && strings.HasSuffix(pid, ".map") {
			pid = strings.TrimSuffix(pid, ".map")
			return pid != "" && strings.Trim(pid, "0123456789") == ""
		}
	}
	return path.Ext(name) == ".r2rmap"
}

// describeMarkup names a page by its title.
func describeMarkup(head []byte) string {
	kind := "a web page or XML document"
	if t := bytes.TrimLeft(head, "\xef\xbb\xbf \t\r\n"); len(t) > 0 && t[0] == '{' {
		kind = "JSON text"
	}
	if _, rest, ok := bytes.Cut(head, []byte("<title>")); ok {
		title, _, _ := bytes.Cut(rest, []byte("<"))
		if errorTitle().Match(title) { // any other may be that of a source file
			return kind + " titled " + strings.ToValidUTF8(quoteShort(title), "?")
		}
	}
	return kind
}

// errorTitle matches the title of a web server's error page.
var errorTitle = lazyre.New(`\b[345]\d\d\b`)

func quoteShort(b []byte) string {
	if len(b) > 80 {
		b = b[:80]
	}
	return `"` + strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f {
			return ' '
		}
		return r
	}, string(b)) + `"`
}

// firstNonZero returns the offset of the first byte that is not zero, or the size.
func (s *subject) firstNonZero() int64 {
	buf := make([]byte, 64<<10)
	for off := int64(0); off < s.size; {
		n, err := s.in.ReadAt(buf[:min(int64(len(buf)), s.size-off)], off)
		for i, c := range buf[:n] {
			if c != 0 {
				return off + int64(i)
			}
		}
		off += int64(n)
		if n == 0 || err != nil {
			return off
		}
	}
	return s.size
}

// formatNames says what a format is to a person.
var formatNames = map[symfile.Format]string{
	symfile.ObjectCOFF: "a COFF object or import object", symfile.Archive: "a static or import library", symfile.Bitcode: "LLVM bitcode",
	symfile.LinkerScript: "a linker script", symfile.PDB7: "a compiler state file for incremental builds",
	symfile.Minidump: "minidump", symfile.Cabinet: "cabinet", symfile.SZDD: "MS compress", symfile.Gzip: "gzip",
	symfile.Zstd: "zstd", symfile.XZ: "xz", symfile.Bzip2: "bzip2", symfile.Deb: "Debian package", symfile.RPM: "RPM package",
	symfile.ELF: "an ELF object", symfile.MachO: "a Mach-O object", symfile.FatMachO: "a Mach-O object",
	symfile.Wasm: "a WebAssembly object", symfile.Zip: "zip", symfile.SevenZip: "7z", symfile.Tar: "tar",
}
