package validate

import "symkeep/internal/catalog"

// A Code is one check: its stable id, what a hit means by default, and what the
// person who reads it should do. docs/findings.md, the API and `symkeep findings`
// show Checks, which is made from Codes.
type Code struct {
	ID       string
	Severity catalog.Severity
	Summary  string // what is wrong, one line
	Advice   string // what to do, one sentence without a full stop; empty if nothing
}

// Codes lists every check, in the order of the documentation page.
var Codes = []Code{
	{"GEN-EMPTY", catalog.Error, "the file is empty", "Build it again, and check the exit code of the step that writes it, because this step failed or the disk was full"},
	{"GEN-ZEROS", catalog.Error, "the file contains only zero bytes", "Copy it again from the build output, because the copy was interrupted or the disk was full"},
	{"GEN-LFS", catalog.Error, "the file is a Git LFS pointer", "Run `git lfs pull` in the job before collecting symbols"},
	{"GEN-HTML", catalog.Error, "the file is a web page or an error message", "Download the file again with valid credentials, and fail the job if the server answers with an HTTP status of 400 or above"},
	{"GEN-CRLF", catalog.Error, "line ends inside a binary file were converted", "Mark *.pdb as binary in .gitattributes, or use a binary transfer"},
	{"GEN-UNKNOWN", catalog.Error, "the format is not known", "Leave it out with `symkeep push --exclude`"},
	{"GEN-EXT", catalog.Error, "a PDB has the name of a program, or another file has the name of a PDB", "Check the step that copies or renames the file, because debuggers would get the wrong kind of file"},
	{"GEN-COMPRESSED", catalog.Error, "a compressed file cannot be opened, or has the name of an unpacked file", "Pack it again, push it unpacked, or leave it out with `symkeep push --exclude`; push can open gzip, xz, zstd, bzip2 and cabinet files, unless they have the name of an unpacked file"},
	{"GEN-CONTAINER", catalog.Error, "an archive cannot be opened, or has the name of an unpacked file", "Pack it again, push the files inside it, or leave it out with `symkeep push --exclude`; symkeep can open zip, 7z, tar, deb, rpm and cabinet files"},
	{"GEN-NAME", catalog.Error, "the path or name is not allowed", "Rename the file, or leave it out with `symkeep push --exclude`"},
	{"GEN-CASE", catalog.Warning, "two names differ only in case", "Push only one of the two files"},
	{"GEN-DUP", catalog.Warning, "the package has the same file twice, or two forms of the output of one link; only an info for identical files, and for installed copies of ELF and Mach-O binaries", "Leave one of them out, because debuggers get only one"},
	{"GEN-CONFLICT", catalog.Error, "two files with different content have the same key", "Link again so that each build has its own id, do not patch ids, push only the signed form of a file, and push a PDB with a source index under the product that has it without one"},
	{"GEN-OWNER", catalog.Warning, "only readers that are limited to this product get a file, because its id belongs to a product that the token may not change", "If all readers need the file, push it with a token for both products"},
	{"GEN-READERS", catalog.Warning, "a program needs a debug file of another product, which some readers of this product cannot read", "If these readers should get lines, push the debug file with this product too, or give them a token for both products"},
	{"GEN-SAME-ID", catalog.Warning, "two different programs have the same id", "Give each build its own id: a new timestamp or /Brepro (PE), --build-id=sha1 (ELF)"},
	{"GEN-OBJ", catalog.Error, "the file is an object file or a library for the linker", "Push the linked program or library instead, because debuggers never request this file"},
	{"GEN-CORE", catalog.Error, "the file is a crash dump", "Leave it out, because the server stores symbols and no dumps"},
	{"GEN-SIZE", catalog.Warning, "the file is larger than some debuggers can load", "Use /OPT:REF, split the debug data or strip types, because 32-bit and older debuggers cannot load the file"},
	{"GEN-INDEX", catalog.Error, "symbol_index.json or one of its entries cannot be used; for an entry, this is only a warning", "Write entries like {\"clientKey\": \"name/id/name\", \"blobPath\": \"path from the folder of the index\"}, and only for files of this package"},
	{"GEN-SOURCE", catalog.Warning, "a source file is not served", "Push it once, together with the program that was compiled from it, because debuggers do not get it otherwise"},
	{"GEN-NOSOURCE", catalog.Info, "the package lacks source files to which its debug information refers", "Push on the machine that compiled them, and add --source-root FROM=TO if the compiler saw them under another path; push packages such as deb and rpm together with the packages that contain their sources"},
	{"GEN-NOLINES", catalog.Warning, "debuggers cannot fetch line information for a program; checked only if a policy denies this code, as `symkeep push --require lines` does, and no error if another package has the lines",
		"Push the debug file, PDB or dSYM of the same build; if the build writes no lines, compile with -g (MSVC: /Zi, Cargo: debug = \"line-tables-only\"); leave out programs of other vendors with `symkeep push --exclude`"},
	{"GEN-FEWLINES", catalog.Warning, "less than 2% of the code has line information, and that part does not seem to be the build's own code",
		"Compile all of your sources with -g (MSVC: /Zi); with link-time optimization for macOS or iOS, link with -Wl,-object_path_lto,FILE so that dsymutil finds the code"},
	{"GEN-PRIVATE", catalog.Warning, "the file has private symbols or sources; reported only with --require stripped, and then as an error",
		"Leave the file out, or strip it: pdbcopy -p for a PDB, strip -S for DWARF, DebugType portable for an assembly, and dump_syms of the stripped file for Breakpad"},
	{"GEN-MORE", catalog.Info, "the file has more findings than are listed", "Correct the listed findings first"},

	{"PE-HDR", catalog.Error, "a PE header is damaged", "Copy the file again from the link step"},
	{"PE-TRUNC", catalog.Error, "a PE image ends too early", "Copy it again from the link step, because a copy or an upload was interrupted"},
	{"PE-RSDS", catalog.Error, "the debug record of an image is damaged", "Link with /DEBUG, and do not run the tool that rewrote the image, because debuggers may not find the PDB"},
	{"PE-NODEBUG-LINK", catalog.Warning, "an image names no PDB", "Link with /DEBUG (MSVC, lld-link), or compile with -g (MinGW) or DebugType=portable (.NET), because debuggers now show only exported names"},
	{"PE-TS0", catalog.Warning, "the timestamp of an image is 0", "Link with /Brepro (MSVC, lld-link) or -Wl,--insert-timestamp (MinGW), because all builds of the same size share one key; if neither is possible (Go), give each version its own file name"},
	{"PE-PDB-MISSING", catalog.Warning, "the PDB of an image is not in the package", "Push it with the image"},
	{"PE-PDB-MISMATCH", catalog.Error, "an image and its PDB are from different builds", "Push an image and a PDB from the same link, because every link changes the id or the age"},
	{"PE-NB10", catalog.Warning, "an image refers to a PDB 2.0", "Link again with a current linker, because current debuggers may not read a PDB 2.0"},
	{"PE-EMBED", catalog.Error, "the embedded portable PDB is damaged", "Build again with DebugType=embedded; if an obfuscator runs afterwards, it must write a new PDB"},
	{"PE-SYMS", catalog.Error, "the symbol table of an image is damaged", "Copy it again from the link step, because debuggers find neither its symbols nor sections with long names"},
	{"PE-UNWIND", catalog.Warning, "the unwind table of an image is corrupt or has an unsupported version", "Copy it again from the link step, because debuggers cannot unwind stacks through its functions"},
	{"PE-TABLES", catalog.Error, "the exports, imports or load configuration of an image are damaged", "Copy it again from the link step, because Windows does not load it and LLVM tools do not open it"},
	{"PE-CLR", catalog.Error, "the metadata of a managed image is damaged", "Copy it again from the build output, or build it again, because debuggers find no names and types in it"},
	{"PE-OVERLAY", catalog.Info, "an image has data after its sections", "Ignore this for installers and self-extracting archives, because debuggers do not read this data"},
	{"PE-DWARF", catalog.Error, "DWARF data of an image is unreadable", "Build it again; if that does not help, check tools that run after the link, such as strip or objcopy"},
	{"PE-NOLINES", catalog.Warning, "an image with DWARF or function names has no line information", "Compile with -g (Cargo: debug = \"line-tables-only\", Go: without -ldflags=-w)"},
	{"PE-CHECKSUM", catalog.Warning, "the checksum of a driver is wrong", "Link with /RELEASE, or run `editbin /RELEASE` after the last change and before signing, because Windows refuses to load the driver"},
	{"PE-PACKED", catalog.Warning, "an executable packer has changed an image", "Push the image from before packing as well, because debuggers see the unpacked image"},
	{"PE-ABSPATH", catalog.Info, "an image contains a path of the build machine", "Link with /PDBALTPATH:%_PDB%, or set PathMap (.NET)"},

	{"PDB-TRUNC", catalog.Error, "a PDB ends too early", "Copy the PDB again after the linker and mspdbsrv have finished"},
	{"PDB-SB", catalog.Error, "the header of a PDB is damaged", "Copy it again from the link step"},
	{"PDB-DIR", catalog.Error, "the stream directory or a compressed part of a PDB is damaged", "Copy it again from the link step, or build it again"},
	{"PDB-HOLE", catalog.Error, "parts of a PDB are empty", "Copy it again from the link step, because the last copy lost a part of the file"},
	{"PDB-INFO", catalog.Error, "a PDB has no identity record", "Push the PDB that the linker writes"},
	{"PDB-GUID0", catalog.Warning, "not served: the id of a PDB is zero", "Link again and push the PDB that the linker writes, because debuggers cannot request a PDB without an id"},
	{"PDB-DBI", catalog.Error, "the module table of a PDB is missing or damaged", "Build it again; if this is the vc1xx.pdb of the compiler, push the PDB of the linker instead"},
	{"PDB-TYPES", catalog.Error, "the type records of a PDB are damaged", "Build it again, or copy it again from the link step, because debuggers show no types and variables, or refuse the file"},
	{"PDB-SYMS", catalog.Error, "the symbol records of a PDB are damaged", "Build it again, or copy it again from the link step, because debuggers miss functions, or refuse the file"},
	{"PDB-LINES", catalog.Error, "the line numbers of a PDB are damaged", "Build it again, or copy it again from the link step, because debuggers find no source lines"},
	{"PDB-COMPILER", catalog.Error, "the compiler wrote the PDB, not the linker", "Push the PDB that the linker writes, because debuggers never request the PDB of the compiler"},
	{"PDB-MSFZ", catalog.Warning, "a PDB is compressed (MSFZ)", "Push the PDB that the linker wrote, or unpack this PDB with `pdbtool copy` (github.com/microsoft/pdb-rs), because only current versions of WinDbg and PerfView are known to request this form, and symkeep compresses files itself"},
	{"PDB-AGE", catalog.Warning, "the two ages of a PDB differ", "Ignore this if a tool has edited the PDB after the link"},
	{"PDB-FASTLINK", catalog.Error, "a PDB was linked with /DEBUG:FASTLINK", "Link with /DEBUG:FULL, or run `mspdbcmf app.pdb` on the build machine, because the symbols are still in .obj files there"},
	{"PDB-STRIPPED", catalog.Warning, "a PDB contains only public symbols", "Push the private PDB to an internal server, because this PDB has function names, but no lines, local variables or types"},
	{"PDB-NOLINES", catalog.Warning, "a PDB has no line numbers, or only those of the runtime library", "Compile with /Zi or /Z7 (Cargo: debug = \"line-tables-only\")"},
	{"PDB-INCR", catalog.Warning, "a PDB comes from an incremental link", "Use /INCREMENTAL:NO for builds that you publish, because a PDB of an incremental link is larger and may contain outdated code"},
	{"PDB-BLOAT", catalog.Warning, "more than half of a PDB is unused", "Run a full link to make it smaller"},
	{"PDB-ORPHAN", catalog.Warning, "no image in the package refers to a PDB", "Push the image as well, because the analysis of minidumps needs it"},
	{"PDB-V2", catalog.Warning, "not served: a PDB has the VC6 format", "Link again with a current linker"},

	{"PPDB-TRUNC", catalog.Error, "a portable PDB ends too early", "Copy it again from the build output, because a copy or an upload was interrupted"},
	{"PPDB-ROOT", catalog.Error, "the metadata header of a portable PDB is damaged", "Copy it again from the build output"},
	{"PPDB-STREAMS", catalog.Error, "the file is .NET metadata but not a portable PDB", "Push the PDB that the compiler writes"},
	{"PPDB-TABLES", catalog.Error, "the tables of a portable PDB are damaged", "Build it again, or copy it again from the build output, because debuggers find no source positions, or refuse the file"},
	{"PPDB-ID0", catalog.Warning, "not served: the id of a portable PDB is zero", "Compile again, and do not let other tools rewrite the PDB, because debuggers cannot request a PDB without an id"},
	{"PPDB-CHECKSUM", catalog.Error, "a portable PDB was changed after its assembly was compiled", "Push the PDB that the compiler wrote; a tool that changes the PDB must also update the checksum in the assembly"},
	{"PPDB-NODOC", catalog.Warning, "a portable PDB has no source positions", "Compile with DebugType=portable and without stripping"},
	{"PPDB-NOSRCLINK", catalog.Info, "a portable PDB does not say where its sources are", "Add SourceLink so that debuggers can show sources"},

	{"ELF-HDR", catalog.Error, "an ELF header is damaged", "Copy the file again from the link step"},
	{"ELF-TRUNC", catalog.Error, "an ELF file ends too early", "Copy it again from the link step, because a copy or an upload was interrupted"},
	{"ELF-NOID", catalog.Warning, "not served: an ELF file has no build id", "Link your own programs with -Wl,--build-id (Go: -ldflags=-B=gobuildid); leave out programs of other vendors with `symkeep push --exclude`"},
	{"ELF-ID-SIZE", catalog.Warning, "the length of a build id is unusual", "Use --build-id=sha1"},
	{"ELF-ID0", catalog.Warning, "not served: a build id is zero", "Link your own programs with -Wl,--build-id=sha1; leave out programs of other vendors with `symkeep push --exclude`"},
	{"ELF-ID-MULTI", catalog.Warning, "an ELF file has two build ids", "Link again, because objcopy or ld -r left an old build id in the file, and some debuggers use the first id and some the last"},
	{"ELF-GOID", catalog.Info, "an ELF file has only a Go build id", "Link with -ldflags=-B=gobuildid, which is the default since Go 1.24, because debuggers do not request files by the Go build id"},
	{"ELF-NODEBUG", catalog.Warning, "an ELF file has no debug data", "Push the program before it is stripped, or push its debug file too, which `objcopy --only-keep-debug` can write before strip runs"},
	{"ELF-COMP", catalog.Error, "a compressed section cannot be unpacked", "Copy the file again from the build output, or build it again"},
	{"ELF-COMP-UNSUP", catalog.Warning, "sections are compressed with zstd", "Compress with zlib if people use debuggers older than GDB 13 or LLVM 16, which cannot read zstd"},
	{"ELF-DWARF", catalog.Error, "DWARF data is unreadable", "Build it again; if that does not help, check tools that run after the link, such as strip or objcopy"},
	{"ELF-DWO", catalog.Error, "the debug data is in .dwo files", "Compile without -gsplit-dwarf (Cargo: split-debuginfo = \"off\"), or run `llvm-dwp -e app -o app.dwp` on the build machine and push app.dwp with the program, so that people can download it by hand"},
	{"ELF-DWP", catalog.Warning, "debuggers cannot fetch a .dwp file from a server, so they show no variables and types", "Compile without -gsplit-dwarf (Cargo: split-debuginfo = \"off\"); or download the file by hand to PROGRAM.dwp beside the program, and in gdb also run `set debug-file-directory` with that folder"},
	{"ELF-ALTLINK", catalog.Error, "the package lacks the dwz file to which a file refers", "Push the dwz file from /usr/lib/debug/.dwz together with this file, or before it"},
	{"ELF-SUP", catalog.Warning, "a file refers to shared debug data in the form of DWARF 5", "Run dwz without --dwarf-5, because only the newest versions of GDB read this form, and other debuggers refuse the file"},
	{"ELF-DLINK-MISSING", catalog.Warning, "the debug file of a stripped image is not in the package", "Push it as well"},
	{"ELF-DLINK-CRC", catalog.Warning, "the debug link checksum does not match", "Add the debug link after the last change to the debug file, because GDB finds the file by build id, but refuses it by name"},
	{"ELF-ORPHAN", catalog.Warning, "the image of a debug file is not in the package", "Push the program or library as well, because the callers in a dump are guesses without its unwind rules"},
	{"ELF-PAIR", catalog.Error, "an image and its debug file do not belong together", "Collect both from the output of the same link"},
	{"ELF-LTO", catalog.Warning, "a linked file contains LTO intermediate code", "Strip it (objcopy -R '.gnu.lto_*') or link without -ffat-lto-objects"},
	{"ELF-NOLINES", catalog.Warning, "a program with function names has no line information", "Compile with -g (Cargo: debug = \"line-tables-only\"), and push the program before it is stripped, or its debug file too"},
	{"ELF-GO", catalog.Warning, "a Go program has no line information", "Drop -s and -w from -ldflags"},
	{"ELF-LAYOUT", catalog.Warning, "an image and its debug file have different section addresses", "Collect both from the output of the same link, because the debug file comes from another link"},

	{"MO-HDR", catalog.Error, "Mach-O load commands are damaged", "Copy the file again from the link step"},
	{"MO-TRUNC", catalog.Error, "a Mach-O file ends too early", "Copy it again from the link step, because a copy or an upload was interrupted"},
	{"MO-FAT", catalog.Error, "a fat Mach-O file is damaged", "Copy it again, or run lipo again"},
	{"MO-NOUUID", catalog.Warning, "not served: a Mach-O slice has no UUID", "Link your own programs without -no_uuid; leave out programs of other vendors with `symkeep push --exclude`"},
	{"MO-UUID0", catalog.Warning, "not served: a Mach-O UUID is zero", "Link your own programs without -no_uuid; leave out programs of other vendors with `symkeep push --exclude`"},
	{"MO-DSYM-EMPTY", catalog.Error, "a dSYM has no debug data", "Build with -g, and run dsymutil on the build machine before the .o files are deleted"},
	{"MO-DSYM-MISSING", catalog.Warning, "the dSYM of an image is not in the package", "Run dsymutil and push the dSYM as well"},
	{"MO-DSYM-MISMATCH", catalog.Error, "an image and its dSYM are from different builds", "Run dsymutil on the image that is shipped"},
	{"MO-OSO", catalog.Warning, "the debug data of an image is in .o files", "Run dsymutil on the build machine and push the dSYM"},
	{"MO-DWARF", catalog.Error, "DWARF data of a Mach-O file is unreadable", "Run dsymutil again; if that does not help, check tools that run after dsymutil"},
	{"MO-NOLINES", catalog.Warning, "an image with function names has no line information", "Compile with -g and push the dSYM too (Xcode: DWARF with dSYM File; Go: without -ldflags=-w)"},
	{"MO-ENCRYPTED", catalog.Warning, "an image is encrypted", "Push the build output, because debuggers cannot unwind the code of a copy from an app store"},

	{"SYM-MODULE", catalog.Error, "the first line of a .sym file is not a MODULE record", "Do not change the output of dump_syms; in Windows PowerShell run `cmd /c \"dump_syms app.pdb > app.sym\"`, because the `>` of PowerShell converts the text to UTF-16"},
	{"SYM-ID", catalog.Error, "the id of a .sym file is malformed", "Run a current dump_syms on the file with symbols"},
	{"SYM-EMPTY", catalog.Error, "a .sym file contains no symbols", "Run dump_syms on the unstripped file or its .debug file, because it ran on a stripped file"},
	{"SYM-RECORD", catalog.Error, "a record of a .sym file is malformed", "Run dump_syms again, because the file is incomplete or mixed with other output"},
	{"SYM-NAME", catalog.Warning, "the path of a .sym file does not match its MODULE record", "Debuggers get the file under the name and id in its MODULE record"},

	{"WASM-HDR", catalog.Error, "a WebAssembly module is damaged", "Copy it again from the build output"},
	{"WASM-CUSTOM", catalog.Error, "a custom section of a WebAssembly module is damaged", "Copy it again from the build output, because LLDB and LLVM tools do not open the module, and browsers show none of its names"},
	{"WASM-NOID", catalog.Warning, "not served: a WebAssembly module has no build id", "Link with wasm-ld --build-id=sha1; Go cannot write a build id"},
	{"WASM-DWARF", catalog.Error, "DWARF data of a WebAssembly module is unreadable", "Build it again; if that does not help, check tools that run after the link, such as wasm-opt"},
	{"WASM-DWO", catalog.Warning, "the debug data of a WebAssembly module is in a .dwo or .dwp file", "Compile without -gsplit-dwarf, because no debugger requests this file from a server"},
	{"WASM-NOLINES", catalog.Warning, "a WebAssembly module with function names has no line information", "Compile and link with -g"},
	{"WASM-NODBG", catalog.Warning, "a WebAssembly module has no symbols", "Build with -g, and push the module before it is stripped, or its debug file too"},

	{"DBG-HDR", catalog.Error, "a .dbg file is damaged", "Copy it again from the build output"},
	{"DBG-OLD", catalog.Warning, "a .dbg file is obsolete", "Build a PDB, because current debuggers do not read .dbg files"},

	{"R2RMAP-HDR", catalog.Error, "the header of a map of ReadyToRun code is damaged", "Run crossgen2 --perfmap --perfmap-format-version 1 again"},
	{"R2RMAP-RECORD", catalog.Error, "a map of ReadyToRun code is incomplete, or lists no method", "Run crossgen2 --perfmap --perfmap-format-version 1 again"},
}

var codeByID = func() map[string]*Code {
	m := make(map[string]*Code, len(Codes))
	for i := range Codes {
		m[Codes[i].ID] = &Codes[i]
	}
	return m
}()
