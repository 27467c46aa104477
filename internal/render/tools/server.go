package tools

import (
	"strings"
)

// A Server describes how tools reach a cluster.
type Server struct {
	Addresses []string // at least one; tools that accept a single URL use the first
	Token     bool     // debuggers need a token, at least for source files
}

// A Guide contains the settings that connect one program.
type Guide struct {
	ID       string
	Program  string
	Where    string // where to enter the settings
	Settings []string
	Note     string
}

// A Group contains the guides under one heading.
type Group struct {
	Title  string
	Guides []Guide
}

// Groups returns the guides for all programs.
func (s Server) Groups() (groups []Group) {
	for i, t := range table {
		if i == 0 || t.group != table[i-1].group {
			groups = append(groups, Group{Title: t.group})
		}
		last := &groups[len(groups)-1]
		last.Guides = append(last.Guides, t.guide(s))
	}
	return groups
}

// placeholder stands for the token in settings. Nodes store only hashes of tokens, so the page cannot show
// the visitor's own token.
const placeholder = "skd_TOKEN"

// storeURL returns the URL for tools that use the SymStore layout. It contains the placeholder if
// debuggers need a token.
func (s Server) storeURL() string { return s.storeURLAt(s.Addresses[0]) }

// storeURLAt returns the symbol store URL for a node's address, with a token placeholder if the server requires a token.
func (s Server) storeURLAt(address string) string {
	if s.Token {
		return address + "/t/" + placeholder
	}
	return address
}

// debuginfod returns the space-separated URLs for debuginfod clients. The clients send the token as a password.
func (s Server) debuginfod() string {
	list := strings.Join(s.Addresses, " ")
	if s.Token {
		return strings.ReplaceAll(list, "://", "://_:"+placeholder+"@")
	}
	return list
}

// shellWord puts a list of addresses in quotes if a shell would split or expand it.
func shellWord(list string) string {
	if strings.ContainsAny(list, " [") {
		return `"` + list + `"`
	}
	return list
}

// symbolPath returns the symbol path for Microsoft's programs.
func (s Server) symbolPath() string {
	var parts []string
	for _, address := range s.Addresses {
		parts = append(parts, `srv*C:\symbols*`+s.storeURLAt(address))
	}
	return strings.Join(parts, ";")
}

func (s Server) windbg() Guide {
	g := Guide{ID: "windbg", Program: "WinDbg, cdb", Where: "Type this into the command window.", Settings: []string{".sympath+ " + s.symbolPath() + "\n.reload"},
		Note: "Run .srcfix to load source code as well, if the build was pushed with --source-index. Such a PDB contains only URLs, so decline if the debugger offers to run a command from a PDB. If symbols do not load, run !sym noisy to log every request, and paste the output into the Crashes page."}
	if s.Token {
		g.Where = "Type the first setting into the command window. To load source code in WinDbg or Visual Studio, add the second to the srcsrv.ini file next to srcsrv.dll. It supplies your token, which is not stored in PDBs."
		g.Settings = append(g.Settings, "[variables]\nSYMKEEP_SOURCES="+s.storeURL())
	}
	return g
}

func (s Server) gdb() Guide {
	return Guide{ID: "gdb", Program: "gdb, elfutils, valgrind, systemtap, delve", Where: "Run this in the shell that starts the debugger.", Settings: []string{"export DEBUGINFOD_URLS=" + shellWord(s.debuginfod()) + " DEBUGINFOD_RETRY_LIMIT=0"},
		Note: "To skip gdb's question in each session, add “set debuginfod enabled on” to ~/.gdbinit."}
}

func (s Server) xcode() Guide {
	return Guide{ID: "xcode", Program: "Xcode and lldb on macOS", Where: "Install symkeep, run these commands in Terminal, and restart Xcode.",
		Settings: []string{InstallForXcode(s.storeURL())}, Note: "The second command keeps Spotlight's search for local dSYMs enabled. Xcode itself has not been tested."}
}

// InstallForXcode returns the commands that make Apple's tools download from a server, or from that of the login if server is empty.
// It follows the description of the com.apple.DebugSymbols defaults in lldb's page "Symbols on macOS".
func InstallForXcode(server string) string {
	const write = "defaults write com.apple.DebugSymbols "
	install := "symkeep dsym-for-uuid --install"
	if server != "" {
		install += " --server " + shellWord(server)
	}
	return "script=$(" + install + ") && " + write + `DBGShellCommands "$script"` + "\n" + write + "DBGSpotlightPaths -array"
}

func (s Server) lldb() Guide {
	return Guide{ID: "lldb", Program: "lldb on Linux", Where: "Enter the first line in lldb 19 or later, before you open the program. It requires an lldb that was built with curl, such as Debian's. Run the second line in the shell that starts lldb, so that versions with the SymStore plugin load PDBs.",
		Settings: []string{"settings set plugin.symbol-locator.debuginfod.server-urls " + s.debuginfod(), "export _NT_SYMBOL_PATH='srv*" + s.storeURL() + "'"}}
}

// lldbSource returns a command for lldb that downloads a source file, and maps its directory to the copy.
func (s Server) lldbSource() Guide {
	script := []string{
		"import shlex, tempfile, urllib.request as web",
		"f = lldb.frame.line_entry.file",
		`assert chr(96) not in f.fullpath, "the path contains a backtick, which lldb would evaluate"`,
		"d = tempfile.mkdtemp()",
		`_ = web.urlretrieve("` + s.storeURL() + `/buildid/" + lldb.frame.module.GetUUIDString().replace("-", "").lower() + "/source/" + web.quote(f.fullpath.lstrip("/")), d + "/" + f.basename)`,
		`lldb.debugger.HandleCommand("settings append target.source-map " + shlex.join([f.dirname or ".", d]))`,
		`lldb.debugger.HandleCommand("frame select")`,
	}
	return Guide{ID: "lldb-source", Program: "Source code in lldb on Linux",
		Where:    "lldb does not request source files. Add this line to ~/.lldbinit, and enter fetch-source to download the source file for the current frame.",
		Settings: []string{"command alias fetch-source script " + strings.Join(script, "; ")}}
}

// GuidesFor returns the guides for the debuggers that probably request a key.
func (s Server) GuidesFor(query string) []Guide {
	switch {
	case strings.Contains(query, "mach-uuid"):
		return []Guide{s.xcode()}
	case strings.Contains(query, "buildid"):
		return []Guide{s.gdb(), s.lldb(), s.core(), s.lldbSource()}
	}
	return []Guide{s.windbg()}
}

// systemSymbols explains why no setting lists Microsoft's server, which debuggers would ask for every file that the cluster lacks.
const systemSymbols = "The symbols of Windows and .NET come through the cluster once an operator has added the upstream “microsoft”, which keeps your file names private."

func (s Server) windows() Guide {
	return Guide{ID: "windows", Program: "WinDbg, Visual Studio and xperf", Where: "Run this in a command prompt, then restart the tools.",
		Settings: []string{`setx _NT_SYMBOL_PATH "` + s.symbolPath() + `"`}, Note: systemSymbols}
}

func (s Server) visualStudio() Guide {
	return Guide{ID: "visual-studio", Program: "Visual Studio", Where: "Tools > Options > Debugging > Symbols: add a location.",
		Settings: []string{s.storeURL()}}
}

func (s Server) procmon() Guide {
	return Guide{ID: "procmon", Program: "Process Monitor", Where: "Options > Configure Symbols: enter the first line as “DbgHelp.dll path” and the second line as “Symbol paths”.",
		Settings: []string{`C:\Program Files (x86)\Windows Kits\10\Debuggers\x64\dbghelp.dll`, s.symbolPath()},
		Note:     "The DbgHelp.dll that comes with Windows cannot load symbols from a server. Use the one from Debugging Tools for Windows instead."}
}

func (s Server) wpa() Guide {
	return Guide{ID: "wpa", Program: "Windows Performance Analyzer, xperf", Where: "Trace > Configure Symbol Paths, and then Trace > Load Symbols. xperf reads _NT_SYMBOL_PATH.",
		Settings: []string{s.symbolPath()}}
}

func (s Server) vscode() Guide {
	return Guide{ID: "vscode", Program: "Visual Studio Code", Where: "Add this to the configuration in launch.json, for C++ on Windows (cppvsdbg) and for .NET (coreclr). For gdb and lldb, use their settings.",
		Settings: []string{"\"symbolOptions\": {\n  \"searchPaths\": [\"" + s.storeURL() + "\"],\n  \"searchMicrosoftSymbolServer\": false\n}"}}
}

func (s Server) rider() Guide {
	return Guide{ID: "rider", Program: "Rider", Where: "Settings > Tools > External Symbols: add a symbol server.",
		Settings: []string{s.storeURL()}}
}

func (s Server) dotnetSymbol() Guide {
	dotnet := "--server-path " + s.storeURL()
	if s.Token {
		dotnet = "--authenticated-server-path " + placeholder + " " + s.Addresses[0]
	}
	return Guide{ID: "dotnet-symbol", Program: "dotnet-symbol", Where: "Downloads the symbols for a dump.",
		Settings: []string{"dotnet-symbol " + dotnet + " core.dmp"}}
}

func (s Server) sentry() Guide {
	return Guide{ID: "sentry", Program: "Sentry", Where: "Project Settings > Debug Files > Custom Repositories: add an HTTP symbol server with the layout “Microsoft SSQP”.",
		Settings: []string{s.storeURL()},
		Note:     "Self-hosted Sentry rejects servers with private IP addresses unless you enable connect_to_reserved_ips in Symbolicator."}
}

func (s Server) minidump() Guide {
	return Guide{ID: "minidump", Program: "minidump-stackwalk (rust-minidump)", Where: "Prints the stack traces in a minidump. It requires .sym files.",
		Settings: []string{"minidump-stackwalk --symbols-url=" + s.storeURL() + "/ crash.dmp"}}
}

func (s Server) samply() Guide {
	return Guide{ID: "samply", Program: "samply", Where: "Opens a profile with symbols.",
		Settings: []string{"SAMPLY_USE_DEBUGINFOD=1 DEBUGINFOD_URLS=" + shellWord(s.debuginfod()) + " samply load --windows-symbol-server " + s.storeURL() + " --breakpad-symbol-server " + s.storeURL() + " profile.json.gz"}}
}

// thenRun is the instruction for tools that cannot get their files from a server.
const thenRun = "Run this, and then the command that it prints."

// fetch returns the command line that downloads the symbols for file, which is a dump or a profile.
func (s Server) fetch(file string) string {
	return "symkeep fetch " + file + " -o symbols --server " + shellWord(s.storeURL())
}

func (s Server) core() Guide {
	return Guide{ID: "core", Program: "lldb or gdb, with a core dump from another machine", Where: thenRun, Settings: []string{s.fetch("core")},
		Note: "Add --sources for source code. Without these files, lldb 19 loads your local libraries and shows an incorrect stack trace."}
}

func (s Server) perf() Guide {
	return Guide{ID: "perf", Program: "perf", Where: "perf report does not download symbols. Run the first line, and then the command that it prints.",
		Settings: []string{s.fetch("perf.data"), "perf config record.debuginfod=" + shellWord(s.debuginfod())},
		Note:     "The second line makes perf record download symbols for reports on the same machine. This requires debuginfod support, which Debian 12's perf does not have."}
}

func (s Server) breakpad() Guide {
	return Guide{ID: "breakpad", Program: "minidump_stackwalk (Breakpad)", Where: thenRun, Settings: []string{s.fetch("crash.dmp")},
		Note: "This tool only reads symbols from a local directory. Your build must push the .sym files that dump_syms generates."}
}

func (s Server) pprof() Guide {
	return Guide{ID: "pprof", Program: "pprof", Where: thenRun, Settings: []string{s.fetch("profile.pb.gz")},
		Note: "You need llvm-symbolizer and the standalone pprof from github.com/google/pprof, because go tool pprof does not read separate debug files."}
}
