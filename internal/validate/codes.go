package validate

import "symkeep/internal/catalog"

// A Code is one check: its stable id, what a hit means by default, and what the
// person who reads it should do. docs/findings.md, the API and `symkeep findings`
// show Checks, which is made from Codes.
type Code struct {
	ID       string
	Severity catalog.Severity
	Traits   Trait
	Summary  string // what is wrong, one line
	Advice   string // what to do, one sentence without a full stop; empty if nothing
}

// details continue the summaries of some codes in the reference, but not in the headings of a report.
var details = map[string]string{
	"GEN-EXT":     "a PDB is named like a binary, or another kind of file is named like a PDB",
	"GEN-DUP":     "this is only informational for identical files, for installed copies of ELF and Mach-O binaries, and for variants of a binary from an earlier package",
	"GEN-INDEX":   "an invalid entry is only a warning",
	"GEN-ALIAS":   "upstreams receive neither name",
	"GEN-NOLINES": "reported if no binary in the package has any, or for each binary with `symkeep push --require lines`, unless an earlier package provides the line information",
	"GEN-PRIVATE": "reported only with --require stripped, which makes it an error",
	"ELF-TRUNC":   "only a warning if it declares no sections, build ID or dynamic segment, like vendor firmware",
}

// Codes lists every check, in the order of the documentation page.
var Codes = []Code{
	{"GEN-EMPTY", catalog.Error, noSymbols | Unserved | Lost, "the file is empty", "Rebuild it, and check whether the build step that writes it failed or the disk was full"},
	{"GEN-ZEROS", catalog.Error, noSymbols | Unchecked | Lost, "the file contains only zero bytes", "Copy it from the build output again; the previous copy was probably interrupted or ran out of disk space"},
	{"GEN-LFS", catalog.Error, noSymbols | Unchecked | Lost, "the file is a Git LFS pointer", "Run `git lfs pull` in the job before collecting symbols"},
	{"GEN-HTML", catalog.Error, noSymbols | Unchecked | Lost, "the file is a web page or an error message", "Download the file again with valid credentials, and make the job fail on HTTP errors (status 400 or above)"},
	{"GEN-CRLF", catalog.Error, corrupt | Lost, "a binary file was corrupted by line ending conversion", "Mark *.pdb as binary in .gitattributes, or transfer the file in binary mode"},
	{"GEN-UNKNOWN", catalog.Error, noSymbols | Unchecked | Lost, "the file format is not recognized", "Skip the file with `symkeep push --exclude`"},
	{"GEN-EXT", catalog.Error, Lost, "the file extension does not match the content", "Fix the build step that copies or renames the file, or debuggers will download the wrong kind of file"},
	{"GEN-COMPRESSED", catalog.Error, neverRequested | Unchecked | Lost, "a compressed file cannot be opened, or is named like an uncompressed file", "Recompress it as gzip, xz, zstd, bzip2 or CAB with the matching file extension, push it uncompressed, or skip it with `symkeep push --exclude`"},
	{"GEN-CONTAINER", catalog.Error, neverRequested | Unchecked | Lost, "an archive cannot be opened, or is named like a binary or symbol file", "Recreate it as a zip, 7z, tar, deb, rpm or CAB archive with the matching file extension, push the extracted files, or skip it with `symkeep push --exclude`"},
	{"GEN-NAME", catalog.Error, badName, "the file name or path is not allowed", "Rename the file, or skip it with `symkeep push --exclude`"},
	{"GEN-CASE", catalog.Warning, 0, "two file names differ only in case", "Push only one of the two files"},
	{"GEN-DUP", catalog.Warning, ExplainsRank | Known, "two copies or variants of the same file were pushed, together or in separate packages", "Push only one of the two files, because debuggers can download only one of them"},
	{"GEN-CONFLICT", catalog.Error, keyConflict | Known, "two files with different content have the same key", "Relink so that each build has a unique ID, and do not patch IDs; if the file was signed, push only the signed copy; if a PDB was source-indexed, push it to the same product as the original"},
	{"GEN-OWNER", catalog.Warning, 0, "the file's ID belongs to a product that the token cannot modify, so the file is served only to tokens scoped to this product", "To serve the file to everyone, push it with a token that covers both products"},
	{"GEN-READERS", catalog.Warning, 0, "a binary needs a debug file from another product, which some users of this product cannot access", "To give these users line information, push the debug file to this product too, or give them a token that covers both products"},
	{"GEN-SAME-ID", catalog.Warning, ExplainsRank, "two different binaries have the same ID", uniqueIDAdvice + linkerScriptAdvice},
	{"GEN-OTHER-LINES", catalog.Warning, ExplainsRank, "two dSYMs or Dart symbol files have the same ID but different line numbers, usually because only comments have changed",
		"To give debuggers the right lines, change the code or data of the binary in each release, for example with a version string; `symkeep symbolicate` selects the file by version"},
	{"GEN-OBJ", catalog.Error, neverRequested | NoProgram, "the file is an object file, static library or other linker input", "Push the linked executable or shared library instead, because debuggers never request linker inputs"},
	{"GEN-CORE", catalog.Error, noSymbols | NoProgram, "the file is a crash dump", "Exclude it from the push, because symkeep does not store crash dumps"},
	{"GEN-SIZE", catalog.Warning, 0, "the file is too large for some debuggers", "If you need to support 32-bit or older debuggers, make the file smaller: link with /OPT:REF, split the debug info or strip type information"},
	{"GEN-INDEX", catalog.Error, NoProgram, "symbol_index.json is invalid or contains an invalid entry", "List only files in this package, with entries of the form {\"clientKey\": \"name/id/name\", \"blobPath\": \"path relative to the index\"}"},
	{"GEN-SOURCE", catalog.Warning, 0, "a source file is not served", "Push each source file once, in the same package as the binary that was compiled from it"},
	{"GEN-NOSOURCE", catalog.Info, 0, "some source files referenced by the debug info are missing from the package", "Push from the build machine, and add --source-root FROM=TO if the sources were compiled under a different path; for deb and rpm files, also push the packages that contain the sources"},
	{"GEN-ALIAS", catalog.Info, 0, "a binary contains a SONAME, install name or debug file name that differs from its own name", ""},
	{"GEN-EMBEDS", catalog.Info, 0, "the file embeds source code, so debuggers can download it only with a token that may read sources",
		"Ask developers to start their debugger with `symkeep debug`, or build without embedded sources so that the symbols need no token"},
	{"GEN-NOLINES", catalog.Error, MissingLines | OwnDebugInfoMissing | Unmet, "debuggers cannot fetch line information for a binary",
		"Push the debug file, PDB or dSYM from the same build, or compile with -g or /Zi" + thirdPartyAdvice},
	{"GEN-FEWLINES", catalog.Warning, MissingLines | UselessLines, "less than 2% of the code has line information, and that part does not appear to be application code",
		"Compile all of your sources with -g (MSVC: /Zi); if you use link-time optimization on macOS or iOS, link with -Wl,-object_path_lto,FILE so that dsymutil can find the debug info"},
	{"GEN-PRIVATE", catalog.Warning, 0, "the file contains private symbols or source code",
		"Exclude the file or strip it: use pdbcopy -p for a PDB, strip -S for DWARF, or DebugType=portable for a .NET assembly; for Breakpad, run dump_syms on the stripped binary"},
	{"GEN-MORE", catalog.Info, 0, "the file has more findings than are listed", "Fix the listed findings first"},

	{"PE-HDR", catalog.Error, corrupt | Unchecked | Unreadable, "the PE header is corrupt", "Copy the file from the build output again"},
	{"PE-TRUNC", catalog.Error, corrupt | Unchecked | Truncation | Lost, "the PE file is truncated", "Copy the file from the build output again; a copy or upload was probably interrupted"},
	{"PE-RSDS", catalog.Error, OwnDebugInfoMissing | Unreadable, "the binary's debug directory is corrupt, so debuggers may not find its PDB", "Relink with /DEBUG, and check any tools that modify the binary after linking"},
	{"PE-NODEBUG-LINK", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoLines, "the binary does not reference a PDB", "Link with /DEBUG (MSVC, lld-link), or compile with -g (MinGW) or DebugType=portable (.NET); otherwise debuggers can show only exported function names"},
	{"PE-TS0", catalog.Warning, ExplainsRank, "the binary's timestamp is 0, so all builds of the same size share one key", "Link with /Brepro (MSVC, lld-link) or -Wl,--insert-timestamp (MinGW); if neither is available, as in Go, give each version a different file name"},
	{"PE-PDB-MISSING", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoDebugFile, "the binary's PDB is not in the package", "Push it together with the binary"},
	{"PE-PDB-MISMATCH", catalog.Error, ExplainsNoLines | OwnDebugInfoMissing | Mismatched, "a binary and its PDB are from different builds", "Push the binary and the PDB from the same linker run, because relinking changes the PDB's GUID or age"},
	{"PE-NB10", catalog.Warning, OwnDebugInfoMissing, "the binary references a PDB in the obsolete 2.0 format", "Relink with a current linker, because modern debuggers may not support PDB 2.0"},
	{"PE-EMBED", catalog.Error, Unreadable, "the embedded portable PDB is corrupt", "Rebuild with DebugType=embedded; if you use an obfuscator, configure it to regenerate the PDB"},
	{"PE-SYMS", catalog.Error, Blemished, "the binary's symbol table is corrupt, so debuggers cannot read its symbols or long section names", "Copy the file from the build output again"},
	{"PE-UNWIND", catalog.Warning, Blemished, "the binary's unwind table is corrupt or has an unsupported version", "Copy the file from the build output again; debuggers need this table to produce stack traces"},
	{"PE-TABLES", catalog.Error, Blemished, "the binary's export table, import table or load configuration is corrupt, so Windows and LLVM tools cannot load it", "Copy the file from the build output again"},
	{"PE-CLR", catalog.Error, Blemished, "the assembly's .NET metadata is corrupt, so debuggers cannot read its names and types", "Copy the file from the build output again, or rebuild it"},
	{"PE-OVERLAY", catalog.Info, 0, "the binary contains extra data after its last section", "No action is needed for installers and self-extracting archives; debuggers ignore the extra data"},
	{"PE-DWARF", catalog.Error, Unreadable, "the binary's DWARF debug info is unreadable", "Rebuild it; if that does not help, check the tools that run after linking, such as strip or objcopy"},
	{"PE-NOLINES", catalog.Warning, MissingLines | OwnDebugInfoMissing | NoLines, "the binary contains DWARF debug info or function names, but no line information", "Compile with -g (Cargo: debug = \"line-tables-only\", Go: remove -w from -ldflags)"},
	{"PE-CHECKSUM", catalog.Warning, Blemished, "the driver's checksum is wrong, so Windows will not load it", "Link with /RELEASE, or run `editbin /RELEASE` after the last modification and before signing"},
	{"PE-PACKED", catalog.Warning, 0, "the binary was modified by an executable packer", "Push the original binary as well, because debuggers see the unpacked code at run time"},
	{"PE-PUBLISHED", catalog.Info, ExplainsRank, "a trimmed or ReadyToRun .NET assembly has the same key as the compiler's output, and is served instead of it", "No action is needed unless you also ship the compiler's output"},
	{"PE-ABSPATH", catalog.Info, 0, "the binary contains an absolute path from the build machine", "To hide the path, link with /PDBALTPATH:%_PDB% or set PathMap (.NET)"},

	{"PDB-TRUNC", catalog.Error, corrupt | Unchecked | Truncation | Lost, "the PDB is truncated", "Copy the PDB again after the linker and mspdbsrv have finished"},
	{"PDB-SB", catalog.Error, corrupt | Unreadable, "the PDB header is corrupt", "Copy the file from the build output again"},
	{"PDB-DIR", catalog.Error, corrupt | Truncation | Unreadable, "the PDB's stream directory or compressed data is corrupt", "Copy the file from the build output again, or rebuild it"},
	{"PDB-HOLE", catalog.Error, Lost, "parts of the PDB contain only zeros", "Copy the file from the build output again; the previous copy was incomplete"},
	{"PDB-INFO", catalog.Error, noKey | Unreadable, "the PDB's info stream, which contains its ID, is missing or corrupt", "Push the PDB produced by the linker"},
	{"PDB-GUID0", catalog.Warning, Unserved, "not served: the PDB's GUID is zero", "Relink and push the unmodified PDB, because debuggers look up PDBs by their GUID"},
	{"PDB-DBI", catalog.Error, corrupt | Unreadable, "the PDB's module table is missing or corrupt", "Rebuild it; if this is the compiler's vc1xx.pdb, push the PDB produced by the linker instead"},
	{"PDB-TYPES", catalog.Error, Blemished, "the PDB's type records are corrupt, so debuggers may reject it or fail to show types and variables", "Copy the file from the build output again, or rebuild it"},
	{"PDB-SYMS", catalog.Error, Blemished, "the PDB's symbol records are corrupt, so debuggers may reject it or fail to find functions", "Copy the file from the build output again, or rebuild it"},
	{"PDB-LINES", catalog.Error, Unreadable, "the PDB's line information is corrupt, so debuggers cannot show source lines", "Copy the file from the build output again, or rebuild it"},
	{"PDB-COMPILER", catalog.Error, NoProgram | Unreadable, "the PDB was produced by the compiler, not the linker", "Push the linker's PDB instead, because debuggers never request compiler PDBs"},
	{"PDB-MSFZ", catalog.Warning, 0, "the PDB uses the compressed MSFZ format, which only recent versions of WinDbg and PerfView are known to request", "Push the linker's original PDB, or decompress this one with `pdbtool copy` (github.com/microsoft/pdb-rs); symkeep compresses stored files anyway"},
	{"PDB-AGE", catalog.Warning, 0, "the PDB's two age fields do not match", "You can ignore this if a tool modified the PDB after linking"},
	{"PDB-FASTLINK", catalog.Error, UselessLines | Unreadable, "the PDB was linked with /DEBUG:FASTLINK, so its symbols are still in the .obj files", "Link with /DEBUG:FULL, or run `mspdbcmf app.pdb` on the build machine"},
	{"PDB-STRIPPED", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoLines, "the PDB contains only public symbols", "To debug with line numbers, local variables and types, push the full private PDB to an internal server"},
	{"PDB-NOLINES", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoLines, "the PDB contains no line information for application code", "Compile with /Zi or /Z7 (Cargo: debug = \"line-tables-only\")"},
	{"PDB-INCR", catalog.Warning, 0, "the PDB comes from an incremental link", "Link release builds with /INCREMENTAL:NO, because incremental PDBs are larger and may contain stale symbols"},
	{"PDB-BLOAT", catalog.Warning, 0, "more than half of the PDB is unused space", "Run a full link to make it smaller"},
	{"PDB-ORPHAN", catalog.Warning, Orphan, "no binary in the package references the PDB", "Push the binary as well, because debuggers need it to analyze minidumps"},
	{"PDB-V2", catalog.Warning, Unserved, "not served: the PDB uses the obsolete Visual C++ 6 format", "Relink with a current linker"},

	{"PPDB-TRUNC", catalog.Error, corrupt | Unchecked | Truncation | Lost, "the portable PDB is truncated", "Copy the file from the build output again; a copy or upload was probably interrupted"},
	{"PPDB-ROOT", catalog.Error, corrupt | Unreadable, "the portable PDB's metadata header is corrupt", "Copy the file from the build output again"},
	{"PPDB-STREAMS", catalog.Error, corrupt | Unreadable, "the file contains .NET metadata, but is not a portable PDB", "Push the PDB produced by the compiler"},
	{"PPDB-TABLES", catalog.Error, Unreadable, "the portable PDB's tables are corrupt, so debuggers may reject it or fail to show source lines", "Copy the file from the build output again, or rebuild it"},
	{"PPDB-ID0", catalog.Warning, Unserved, "not served: the portable PDB's GUID is zero", "Recompile and push the unmodified PDB, because debuggers look up PDBs by their GUID"},
	{"PPDB-CHECKSUM", catalog.Error, Blemished, "the portable PDB was modified after its assembly was compiled", "Push the PDB produced by the compiler; any tool that modifies the PDB must also update the checksum in the assembly"},
	{"PPDB-NODOC", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoLines, "the portable PDB contains no line information", "Compile with DebugType=portable, and do not strip the PDB"},
	{"PPDB-NOSRCLINK", catalog.Info, 0, "the portable PDB does not tell debuggers where to find its source files", "Enable Source Link so that debuggers can download the source code"},

	{"ELF-HDR", catalog.Error, corrupt | Unchecked | Unreadable, "the ELF header is corrupt", "Copy the file from the build output again"},
	{"ELF-TRUNC", catalog.Error, corrupt | Unchecked | Truncation | Lost, "the ELF file is truncated", "Copy the file from the build output again; a copy or upload was probably interrupted"},
	{"ELF-NOID", catalog.Warning, Unserved, "not served: the ELF file has no build ID", noIDAdvice + linkerScriptAdvice + thirdPartyAdvice},
	{"ELF-ID-SIZE", catalog.Warning, 0, "the build ID has an unusual length", idSizeAdvice + linkerScriptAdvice},
	{"ELF-ID0", catalog.Warning, Unserved, "not served: the build ID is all zeros", zeroIDAdvice + linkerScriptAdvice + thirdPartyAdvice},
	{"ELF-ID-MULTI", catalog.Warning, 0, "the ELF file has more than one build ID, and debuggers disagree on which to use", "Relink it, and check whether objcopy or ld -r left an old build ID in the file"},
	{"ELF-GOID", catalog.Info, 0, "the ELF file has only a Go build ID", "Link with -ldflags=-B=gobuildid (the default since Go 1.24), because debuggers look up files by their GNU build ID"},
	{"ELF-NODEBUG", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoDebugFile, "the ELF file contains no debug info", "Push the unstripped binary, or create a debug file with your toolchain's `objcopy --only-keep-debug` before stripping and push both files"},
	{"ELF-COMP", catalog.Error, Unreadable, "a compressed section cannot be decompressed", "Copy the file from the build output again, or rebuild it"},
	{"ELF-COMP-UNSUP", catalog.Warning, 0, "the debug sections are compressed with zstd", "Use zlib compression if you need to support debuggers older than GDB 13 or LLVM 16, which cannot read zstd"},
	{"ELF-DWARF", catalog.Error, Unreadable, "the DWARF debug info is unreadable", "Rebuild it; if that does not help, check the tools that run after linking, such as strip or objcopy"},
	{"ELF-DWO", catalog.Error, 0, "the debug info is in separate .dwo files", "Compile without -gsplit-dwarf (Cargo: split-debuginfo = \"off\"), or run `llvm-dwp -e app -o app.dwp` on the build machine and push app.dwp with the binary so that developers can download it manually"},
	{"ELF-DWP", catalog.Warning, 0, "debuggers cannot fetch .dwp files from a server, so variables and types are unavailable", "Compile without -gsplit-dwarf (Cargo: split-debuginfo = \"off\"), or download the file manually and save it as PROGRAM.dwp next to the binary; in gdb, also point `set debug-file-directory` at that directory"},
	{"ELF-ALTLINK", catalog.Error, 0, "a required dwz file is missing from the package", "Push the dwz file from /usr/lib/debug/.dwz, either in the same package or in an earlier one"},
	{"ELF-SUP", catalog.Warning, 0, "the file references a DWARF 5 supplementary debug file", "Run dwz without --dwarf-5, because only the latest GDB versions support this format and other debuggers reject the file"},
	{"ELF-DLINK-MISSING", catalog.Warning, MissingLines | ExplainsNoLines | OwnDebugInfoMissing | NoDebugFile, "the stripped binary's debug file is not in the package", "Push it together with the binary"},
	{"ELF-DLINK-CRC", catalog.Warning, NoDebugFile, "the debug link checksum does not match", "Add the debug link after the last change to the debug file; otherwise GDB can load the file by build ID, but not by file name"},
	{"ELF-ORPHAN", catalog.Warning, Orphan, "the package contains a debug file, but not the matching binary", "Push the executable or library as well, because accurate stack traces from crash dumps require its unwind tables"},
	{"ELF-PAIR", catalog.Error, ExplainsNoLines | OwnDebugInfoMissing | Mismatched, "a binary and its debug file do not match", "Push the binary and the debug file from the same build"},
	{"ELF-LTO", catalog.Warning, 0, "the binary contains LTO intermediate code", "Strip it (objcopy -R '.gnu.lto_*') or link without -ffat-lto-objects"},
	{"ELF-NOLINES", catalog.Warning, MissingLines | OwnDebugInfoMissing | NoLines, "the binary contains function names, but no line information", "Compile with -g (Cargo: debug = \"line-tables-only\"), and push the unstripped binary or include its debug file"},
	{"ELF-GO", catalog.Warning, MissingLines | OwnDebugInfoMissing | NoLines, "the Go binary has no DWARF debug info, which debuggers need", "Remove -s and -w from -ldflags"},
	{"ELF-LAYOUT", catalog.Warning, 0, "a binary and its debug file have different section addresses", "Push the binary and the debug file from the same linker run"},

	{"MO-HDR", catalog.Error, corrupt | Unchecked | Unreadable, "the Mach-O load commands are corrupt", "Copy the file from the build output again"},
	{"MO-TRUNC", catalog.Error, corrupt | Unchecked | Truncation | Lost, "the Mach-O file is truncated", "Copy the file from the build output again; a copy or upload was probably interrupted"},
	{"MO-FAT", catalog.Error, corrupt | Unchecked | Truncation | Unreadable, "the universal (fat) Mach-O file is corrupt", "Copy the file from the build output again, or rerun lipo"},
	{"MO-NOUUID", catalog.Warning, Unserved, "not served: a Mach-O slice has no UUID", "Link your own binaries without -no_uuid" + thirdPartyAdvice},
	{"MO-UUID0", catalog.Warning, Unserved, "not served: the Mach-O UUID is all zeros", "Link your own binaries without -no_uuid" + thirdPartyAdvice},
	{"MO-DSYM-EMPTY", catalog.Error, Unreadable, "the dSYM contains no debug info", "Build with -g, and run dsymutil on the build machine before the .o files are deleted"},
	{"MO-DSYM-MISSING", catalog.Warning, MissingLines | ExplainsNoLines | NoDebugFile, "the binary's dSYM is not in the package", "Run dsymutil and push the dSYM as well"},
	{"MO-DSYM-MISMATCH", catalog.Error, ExplainsNoLines | Mismatched, "a binary and its dSYM are from different builds", "Run dsymutil on the binary that you ship"},
	{"MO-OSO", catalog.Warning, 0, "the binary's debug info is still in the .o files", "Run dsymutil on the build machine and push the dSYM"},
	{"MO-DWARF", catalog.Error, Unreadable, "the Mach-O file's DWARF debug info is unreadable", "Run dsymutil again; if that does not help, check the tools that run after it"},
	{"MO-NOLINES", catalog.Warning, MissingLines | OwnDebugInfoMissing | NoLines, "the binary contains function names, but no line information", "Compile with -g and push the dSYM too (Xcode: select DWARF with dSYM File; Go: remove -w from -ldflags)"},
	{"MO-ENCRYPTED", catalog.Warning, 0, "the binary is encrypted", "Push the original build output instead of the App Store copy, because debuggers cannot unwind through encrypted code"},

	{"SYM-MODULE", catalog.Error, noKey | Unreadable, "the .sym file does not start with a valid MODULE record", "Push the unmodified output of dump_syms; in Windows PowerShell, run `cmd /c \"dump_syms app.pdb > app.sym\"`, because PowerShell's `>` converts the output to UTF-16"},
	{"SYM-ID", catalog.Error, noKey | Unreadable, "the .sym file's module ID is malformed", "Regenerate the file with a current version of dump_syms"},
	{"SYM-EMPTY", catalog.Error, Unreadable, "the .sym file contains no symbols", "Run dump_syms on the unstripped binary or its .debug file, not on the stripped binary"},
	{"SYM-RECORD", catalog.Error, Unreadable, "the .sym file contains a malformed record", "Run dump_syms again, and make sure that its output is complete and not mixed with other output"},
	{"SYM-NAME", catalog.Warning, 0, "the .sym file's path does not match its MODULE record", "Check that this is the right file; it is served under the name and ID in its MODULE record"},

	{"WASM-HDR", catalog.Error, corrupt | Unchecked | Truncation | Unreadable, "the WebAssembly module is corrupt", "Copy the file from the build output again"},
	{"WASM-CUSTOM", catalog.Error, Blemished, "the WebAssembly module has a corrupt custom section, so LLDB and LLVM tools reject it and browsers cannot show its function names", "Copy the file from the build output again"},
	{"WASM-NOID", catalog.Warning, Unserved, "not served: the WebAssembly module has no build ID", "Link with wasm-ld --build-id=sha1 (Go cannot generate this ID for WebAssembly)"},
	{"WASM-DWARF", catalog.Error, Unreadable, "the WebAssembly module's DWARF debug info is unreadable", "Rebuild it; if that does not help, check the tools that run after linking, such as wasm-opt"},
	{"WASM-DWO", catalog.Warning, 0, "the WebAssembly module's debug info is in a separate .dwo or .dwp file", "Compile without -gsplit-dwarf, because debuggers cannot fetch these files from a server"},
	{"WASM-NOLINES", catalog.Warning, MissingLines | OwnDebugInfoMissing | NoLines, "the WebAssembly module contains function names, but no line information", "Compile and link with -g"},
	{"WASM-NODBG", catalog.Warning, MissingLines | ExplainsNoLines | NoDebugFile, "the WebAssembly module contains no debug symbols", "Build with -g, and push the unstripped module or include its debug file"},

	{"DBG-HDR", catalog.Error, corrupt | Unchecked | Truncation, "the .dbg file is corrupt", "Copy the file from the build output again"},
	{"DBG-OLD", catalog.Warning, 0, "the .dbg format is obsolete", "Generate a PDB instead, because modern debuggers do not read .dbg files"},

	{"R2RMAP-HDR", catalog.Error, corrupt | Unchecked, "the ReadyToRun map's header is corrupt", "Regenerate it with `crossgen2 --perfmap --perfmap-format-version 1`"},
	{"R2RMAP-RECORD", catalog.Error, Truncation, "the ReadyToRun map is incomplete or lists no methods", "Regenerate it with `crossgen2 --perfmap --perfmap-format-version 1`"},
}

var codeByID = func() map[string]*Code {
	m := make(map[string]*Code, len(Codes))
	for i := range Codes {
		m[Codes[i].ID] = &Codes[i]
	}
	return m
}()

// thirdPartyAdvice ends the advice of findings that a waiver excuses. The validating node fills in the command.
const thirdPartyAdvice = catalog.AcceptPlaceholder
