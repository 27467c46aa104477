package webui

import (
	"net/http"
	"strings"
)

const connectPath = "/ui/connect"

// A connectView is the content of the page with settings for debuggers and builds.
type connectView struct {
	Server    string // address of the cluster in the settings
	Prepare   preparation
	Groups    []guideGroup
	Builds    builds
	Get       download
	Uploaders []guide
	Test      *connectTest // nil if the visitor has not started a test
}

type guideGroup struct {
	Title  string
	Guides []guide
}

// A guide contains the settings that connect one program.
type guide struct {
	ID       string
	Program  string
	Where    string // where to enter the settings
	Settings []string
	Note     string
}

// showConnect handles the page Connect. As long as debuggers need no token, the page needs no login, except for a test.
func (u *UI) showConnect(w http.ResponseWriter, r *http.Request) {
	who, err := u.api.Identity(r.Context())
	if err == nil {
		u.show(w, request{r, who}, u.connect)
	} else if s, serr := u.server(r); serr == nil && s.open && statusOf(err) == http.StatusUnauthorized {
		u.show(w, request{Request: r}, u.connect)
	} else {
		u.fail(w, r, who, err)
	}
}

func (u *UI) connect(r request) (*Page, error) {
	s, err := u.server(r.Request)
	if err != nil {
		return nil, err
	}
	v := connectView{Server: s.debuggers[0], Prepare: s.preparation(), Groups: s.guides(), Builds: s.builds(), Uploaders: s.uploaders()}
	programs, err := u.api.Programs(r.Context())
	if err != nil {
		return nil, err
	}
	v.Get = s.download(programs.Programs)
	p := &Page{Title: "Connect", Template: "connect"}
	if started := r.param("test"); started != "" {
		var t *Table
		if v.Test, t, err = u.test(r.Context(), started); err != nil {
			return nil, err
		}
		p.Tables = []*Table{t}
	}
	p.Content = v
	return p, nil
}

// placeholder stands for the token in settings. Nodes store only hashes of tokens, so the page cannot show
// the visitor's own token.
const placeholder = "skd_TOKEN"

// store returns the address for programs that use paths of a SymStore. It contains the placeholder if
// debuggers need a token.
func (s server) store() string { return s.storeAt(s.debuggers[0]) }

func (s server) storeAt(address string) string {
	if s.token {
		return address + "/t/" + placeholder
	}
	return address
}

// debuginfod returns the addresses for clients of debuginfod, with blanks between them. The clients send the token as a password.
func (s server) debuginfod() string {
	list := strings.Join(s.debuggers, " ")
	if s.token {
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
func (s server) symbolPath() string {
	var parts []string
	for _, address := range s.debuggers {
		parts = append(parts, `srv*C:\symbols*`+s.storeAt(address))
	}
	return strings.Join(parts, ";")
}

// guides returns the settings for all programs. docs/debuggers.md has the sources.
func (s server) guides() []guideGroup {
	dotnet := "--server-path " + s.store()
	if s.token {
		dotnet = "--authenticated-server-path " + placeholder + " " + s.debuggers[0]
	}
	return []guideGroup{
		{"Windows", []guide{
			s.windbg(),
			{ID: "windows", Program: "All of these programs at once", Where: "Run this in a command prompt, and start the programs again. The last server has the symbols of Windows; leave it out if the cluster has the upstream microsoft.",
				Settings: []string{`setx _NT_SYMBOL_PATH "` + s.symbolPath() + `;srv*C:\symbols*https://msdl.microsoft.com/download/symbols"`}},
			{ID: "visual-studio", Program: "Visual Studio", Where: "Tools > Options > Debugging > Symbols: add a location.", Settings: []string{s.store()}},
			{ID: "procmon", Program: "Process Monitor", Where: "Options > Configure Symbols: enter the first line as “DbgHelp.dll path” and the second line as “Symbol paths”.",
				Settings: []string{`C:\Program Files (x86)\Windows Kits\10\Debuggers\x64\dbghelp.dll`, s.symbolPath()},
				Note:     "The DbgHelp.dll that comes with Windows cannot load symbols from a server. The DbgHelp.dll of the Debugging Tools for Windows can."},
			{ID: "wpa", Program: "Windows Performance Analyzer, xperf", Where: "Trace > Configure Symbol Paths, and then Trace > Load Symbols. xperf reads _NT_SYMBOL_PATH.", Settings: []string{s.symbolPath()}},
		}},
		{"Linux and macOS", []guide{
			s.gdb(),
			s.lldb(),
			s.lldbSource(),
			{ID: "perf", Program: "perf", Where: "Run this once. Afterwards perf report loads symbols automatically.", Settings: []string{"perf config buildid-cache.debuginfod=" + shellWord(s.debuginfod())},
				Note: "Some distributions build perf without this feature. The line “debuginfod” of perf version --build-options says whether your perf has it."},
		}},
		{"All systems", []guide{
			{ID: "vscode", Program: "Visual Studio Code", Where: "Add this to the configuration in launch.json, for C++ on Windows (cppvsdbg) and for .NET (coreclr). For gdb and lldb, use their settings.",
				Settings: []string{"\"symbolOptions\": {\n  \"searchPaths\": [\"" + s.store() + "\"],\n  \"searchMicrosoftSymbolServer\": true\n}"}},
			{ID: "rider", Program: "Rider", Where: "Settings > Tools > External Symbols: add a symbol server.", Settings: []string{s.store()}},
			{ID: "dotnet-symbol", Program: "dotnet-symbol", Where: "Downloads the symbols for a dump.", Settings: []string{"dotnet-symbol " + dotnet + " core.dmp"}},
		}},
		{"Crash reports and profiles", []guide{
			{ID: "sentry", Program: "Sentry", Where: "Project Settings > Debug Files > Custom Repositories: add an HTTP symbol server with the layout “Microsoft SSQP”.", Settings: []string{s.store()},
				Note: "A Sentry that you host yourself refuses servers with private addresses, unless symbolicator has the setting connect_to_reserved_ips."},
			{ID: "minidump", Program: "minidump-stackwalk", Where: "Prints the stacks of a minidump. It needs .sym files.", Settings: []string{"minidump-stackwalk --symbols-url=" + s.store() + "/ crash.dmp"}},
			{ID: "samply", Program: "samply", Where: "Opens a profile with symbols.", Settings: []string{"DEBUGINFOD_URLS=" + shellWord(s.debuginfod()) + " samply load --windows-symbol-server " + s.store() + " --breakpad-symbol-server " + s.store() + " profile.json.gz"}},
		}},
	}
}

func (s server) windbg() guide {
	g := guide{ID: "windbg", Program: "WinDbg, cdb", Where: "Type this into the command window.", Settings: []string{".sympath+ " + s.symbolPath() + "\n.reload"},
		Note: ".srcfix also loads source code, if the build pushed with --source-index. !sym noisy prints every request. If a symbol is missing, paste this output into the page Crashes."}
	if s.token {
		g.Where = "Type the first setting into the command window. For source code, also in Visual Studio, add the second to srcsrv.ini beside srcsrv.dll, because PDBs have no token."
		g.Settings = append(g.Settings, "[variables]\nSYMKEEP_SOURCES="+s.store())
	}
	return g
}

func (s server) gdb() guide {
	return guide{ID: "gdb", Program: "gdb, valgrind, systemtap, delve", Where: "Run this in the shell that starts the debugger.", Settings: []string{"export DEBUGINFOD_URLS=" + shellWord(s.debuginfod())},
		Note: "gdb asks in each session whether it may use the server. To stop this question, add “set debuginfod enabled on” to ~/.gdbinit."}
}

func (s server) lldb() guide {
	return guide{ID: "lldb", Program: "lldb", Where: "Enter the first line in lldb 19 or later, before you open the program. Run the second line in the shell that starts lldb, so that versions with the SymStore plugin load PDBs.",
		Settings: []string{"settings set plugin.symbol-locator.debuginfod.server-urls " + s.debuginfod(), "export _NT_SYMBOL_PATH='srv*" + s.store() + "'"}}
}

// lldbSource returns a command for lldb that downloads a source file, and maps its folder to the copy.
func (s server) lldbSource() guide {
	script := []string{
		"import shlex, tempfile, urllib.request as web",
		"f = lldb.frame.line_entry.file",
		"d = tempfile.mkdtemp()",
		`_ = web.urlretrieve("` + s.store() + `/buildid/" + lldb.frame.module.GetUUIDString().replace("-", "").lower() + "/source/" + web.quote(f.fullpath.lstrip("/")), d + "/" + f.basename)`,
		`lldb.debugger.HandleCommand("settings append target.source-map " + shlex.join([f.dirname or ".", d]))`,
		`lldb.debugger.HandleCommand("frame select")`,
	}
	return guide{ID: "lldb-source", Program: "Source code in lldb",
		Where:    "lldb does not request source files. Add this line to ~/.lldbinit, and enter fetch-source to get the file of the current frame.",
		Settings: []string{"command alias fetch-source script " + strings.Join(script, "; ")}}
}

// guidesFor returns the guides for the debuggers that probably request a key.
func (s server) guidesFor(query string) []guide {
	switch {
	case strings.Contains(query, "mach-uuid"):
		return []guide{s.lldb()}
	case strings.Contains(query, "buildid"):
		return []guide{s.gdb(), s.lldb(), s.lldbSource()}
	}
	return []guide{s.windbg()}
}
