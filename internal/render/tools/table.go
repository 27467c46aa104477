// Package tools describes how to configure each supported debugger and profiler. The Connect page and docs/debuggers.md show
// the settings for a Server, and `symkeep fetch` prints the settings and commands for a Folder of downloaded files.
package tools

// A tool describes one debugger or profiler. Only group and guide are required; the other fields are for `symkeep fetch`.
type tool struct {
	group string
	guide func(Server) Guide

	reads   Files                // symbol formats that the tool understands
	blocks  func(Folder) []Block // settings that point the tool at downloaded files
	opens   Kinds                // inputs that command can open
	command func(Input) []step   // returns nil if the tool would find no symbols
	script  string               // extension of the file from which the command reads the first block, or empty

	otherFiles func(Input) map[string]string // replaces script; see Command.Files
}

const (
	onWindows  = "Windows"
	onUnix     = "Linux and macOS"
	everywhere = "All systems"
	forReports = "Crash reports and profiles"
)

var table = []tool{
	{group: onWindows, guide: Server.windbg, reads: Windows, blocks: windbgBlocks, opens: Minidump | Program, command: windbgCommand},
	{group: onWindows, guide: Server.windows},
	{group: onWindows, guide: Server.visualStudio, reads: Windows, blocks: visualStudioBlocks},
	{group: onWindows, guide: Server.procmon},
	{group: onWindows, guide: Server.wpa},
	{group: onUnix, guide: Server.gdb, reads: DWARF, blocks: gdbBlocks, opens: Core | Program, command: gdbCommand, script: "gdb"},
	{group: onUnix, guide: Server.xcode},
	{group: onUnix, guide: Server.lldb, reads: DWARF | MachO | Windows, blocks: lldbBlocks,
		opens: Core | Minidump | Program, command: lldbCommand, script: "lldb"},
	{group: onUnix, guide: Server.core},
	{group: onUnix, guide: Server.lldbSource},
	{group: onUnix, guide: Server.perf, reads: DWARF, opens: Perf | BuildIDs, command: perfCommand},
	{group: everywhere, guide: Server.vscode},
	{group: everywhere, guide: Server.rider},
	{group: everywhere, guide: Server.dotnetSymbol},
	{group: forReports, guide: Server.sentry},
	{group: forReports, guide: Server.minidump},
	{group: forReports, guide: Server.breakpad, reads: Breakpad, opens: Minidump, command: stackwalkCommand},
	{group: forReports, guide: Server.samply, reads: DWARF, opens: Perf, command: samplyCommand},
	{group: forReports, guide: Server.pprof, reads: DWARF, opens: Pprof, command: pprofCommand},
}
