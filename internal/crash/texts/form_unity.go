package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// The stacks in Player.log, Editor.log and error.log of Unity for Windows. They have the addresses that StackWalk64 returns, and no
// ids. Only the first two files list all modules.

var _ = register(&form{
	recognize: containsAny("SymType: '", "(function-name not available)", "(Mono JIT Code)", "(UnityPlayer) ", "(Unity) ", "ING STACK TRACE ==",
		"Stack Trace of Crashed Thread ", unitySignal),
	reader: func(t *crashText) reader {
		return &unityReader{crashText: t, bases: newBaseTable(t, `include the "SymType" lines from Player.log or Editor.log, or use crash.dmp`)}
	},
	address:   callersReturn,
	system:    "Windows NT",
	lineBreak: newForm(" (", `( +|^)(?:0x(?:[0-9A-F]{8}){1,2} \([^/]|ERROR: Sym|=+ END OF STACKTRACE)`).onlyIf(mayBeUnity),
	damaged:   lazyre.New(`^0x(?:[0-9a-fA-F]*$|.* \()`),
})

type unityReader struct {
	*crashText
	bases *baseTable
}

const unitySignal = "Caught fatal signal - signo:"

var (
	//	0x00007FF9F4D221FD (UnityPlayer) UnityMain
	//	0x00007FF996ECE764 (mono-2.0-bdwgc) [C:\build\object.c:3066] do_runtime_invoke
	//	0x0000021E3438B6FB (Mono JIT Code) UnityEngine.Mesh:.ctor ()
	unityFrame = newForm(" (", `(?:^|\s)0x([0-9a-fA-F]{16}|[0-9a-fA-F]{8}) \((.+?)\) (?:\[(.+?):(\d{1,9})\] )?(.+)`)
	// unityError matches the line in front of an address without a name.
	unityError = newForm("ERROR: Sym", `ERROR: Sym\w+, GetLastError: `)
	//	C:\Game\game.exe:game.exe (00007FF7DB010000), size: 667648 (result: 0), SymType: '-deferred-', PDB: ''
	unityModule = newForm("), size: ", `((?:[A-Za-z]:)?[^:]+):([^:]+) \((HEX)\), size: (\d{1,10}) `)
	// unityImage matches the line after the path of a module in error.log.
	unityImage  = newForm("Image Base: ", `^Image Base: 0x(HEX) +Image Size: 0x(HEX)`)
	unityThread = newForm(" Thread ", `(Stack Trace of Crashed|Call Stack for) Thread (\d{1,18})\b`)
	unityReason = newForm(" caused a", `^\S.* caused an? (.+ \(0xHEX\))$`)
)

func (t *unityReader) frame(line string) bool {
	m := unityFrame.match(line)
	if strings.HasPrefix(line, "' (Address: ") { // the message of the system may end with an empty line
		t.open = t.open || len(t.stacks) > 0 && t.last().form == t.form && !t.ended
		return true
	}
	if m == nil {
		return unityError.match(line) != nil || t.module(line) // the list of modules may interrupt a stack
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[1]), Function: m[5], File: m[3], Line: uint32(parseDecimal(m[4]))}
	isManaged := m[2] == "Mono JIT Code" || strings.HasSuffix(f.Function, "()")
	if !isManaged && f.File == "" && !isSystemEntry(f) { // without a PDB, Unity prints the nearest export
		f.Function = ""
	}
	t.add(noNumber, f)
	if !isManaged && !strings.Contains(m[2], "<unknown>") {
		t.bases.want(m[2], line)
	}
	return true
}

// isSystemEntry reports whether a frame is one of the exports with which Windows starts a thread or the handling of an exception.
func isSystemEntry(f api.CrashFrame) bool {
	return isOuter(f) || strings.HasPrefix(f.Function, "KiUserExceptionDispatch")
}

func (t *unityReader) module(line string) bool {
	m := unityModule.match(line)
	if m != nil {
		path := m[1]
		if stemOf(path) != stemOf(m[2]) {
			path = m[2]
		}
		t.bases.list(path, parseHex(m[3]), api.Hex(parseDecimal(m[4])))
	}
	return m != nil
}

func (t *unityReader) context(line string) bool {
	thread, image, reason := unityThread.match(line), unityImage.match(line), unityReason.match(line)
	switch {
	case thread != nil:
		t.start("", parseDecimal(thread[2]))
		t.crashes = strings.HasSuffix(thread[1], "Crashed")
	case image != nil:
		t.bases.list(t.above, parseHex(image[1]), parseHex(image[2]))
	case reason != nil:
		t.setReason(reason[1], "")
	case strings.Contains(line, "ING STACK TRACE =="):
		t.start("", 0)
		t.crashes = true
	case strings.Contains(line, "== END OF STACKTRACE"):
		t.endStack()
	case strings.Contains(line, unitySignal):
		t.lacks("Unity logs from Linux and macOS do not include base addresses", "use the core dump or the operating system's crash report")
	default:
		return false
	}
	return true
}

// mayBeUnity reports whether a line has a digit in front of a module without a path, or one of the messages around the frames.
func mayBeUnity(line string) bool {
	for before, rest, found := strings.Cut(line, " ("); found; before, rest, found = strings.Cut(rest, " (") {
		if !strings.HasPrefix(rest, "/") && strings.TrimRight(before, "0123456789ABCDEF") != before {
			return true
		}
	}
	return strings.Contains(line, "ERROR: Sym") || strings.Contains(line, "END OF STACKTRACE")
}
