package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// The tombstones of Android, also in logcat. Each frame has its build id, and its address as the linker assigned it.
//
// Source: Android, "Diagnose native crashes".

var _ = register(&form{
	recognize: hasLine(tombstoneFrame),
	address:   exact,
	system:    "Android",
	damaged:   lazyre.New(`\bpc [0-9a-f]{8}|\(BuildId: `),
	reader:    func(t *crashText) reader { return &tombstoneReader{crashText: t} },
	landmarks: []landmark{
		{line: newForm("Build fingerprint: ", `Build fingerprint: ['‘]`), opens: true},
		{line: tombstoneABI, opens: true},
		{line: tombstoneName, opens: true},
		{line: tombstoneCause.onlyIf(isNotFromLibc), opens: true},
		{line: tombstoneTop, opens: true},
		{line: newForm("pc ", `#\d{1,6}\s+pc\s+(?:0x)?HEX`), opens: true, repeats: true},
		{line: newForm(":", `\b(?:memory near|code around|memory map|open files)\b.*:`).withAny("memory ", "code around", "open files"), repeats: true},
	},
})

type tombstoneReader struct {
	*crashText
	guestABI    string // of the current tombstone, until its guest stack has been found
	hasBuildIDs bool
}

var (
	//	#01 pc 0001cd8f  /data/app/base.apk!libapp.so (offset 0x8000) (net::send(int)+34) (BuildId: 0123abcd)
	tombstoneFrame     = newForm("pc ", `#(\d{1,6})\s+pc\s+(?:0x)?(HEX)\s*(.*?)(?: \(deleted\))?(?: \(offset (?:0x)?HEX\))?(?: \((.*?)(?:\+\d+)?\))??$`)
	tombstoneTop       = newForm("pc ", `#0+\s+pc\s+(?:0x)?HEX`)
	tombstoneName      = newForm("tid: ", `pid: \d+, (?:ppid: \d+, )?tid: (\d{1,18}), name: (.*?)\s*(?:>>>|$)`)
	tombstoneCause     = newForm("fault addr", `signal \d+ \((\w+)\), code -?\d+(?: \((\w+)[^)]*\))?, fault addr (?:0x(HEX))?`)
	tombstoneDiagnosis = newForm("ause", `(?:^|\s)(?:Cause: (.+)|Note: (multiple potential causes))`)
	tombstoneABI       = newForm("ABI: ", `ABI: ['‘](\w+)`)
	tombstoneHeap      = newForm("allocated by", `((?:de)?allocated by thread \d+):$`)
)

// isNotFromLibc excludes the line that the crashing process logs itself. Other crash handlers may run between it and the tombstone.
func isNotFromLibc(line string) bool { return !strings.Contains(line, "Fatal signal") }

func (t *tombstoneReader) frame(line string) bool {
	line, id := cutBuildID(line)
	m := tombstoneFrame.match(line)
	if m == nil {
		return false
	}
	if isRuntimeFrame(line) && t.awaitsBacktrace() {
		return true
	}
	number, f := int(parseDecimal(m[1])), api.CrashFrame{Module: -1, Offset: parseHex(m[2]), Function: strings.Trim(m[4], "? ")}
	t.hasBuildIDs = t.hasBuildIDs || id != ""
	if path := m[3]; path != "" && !strings.HasPrefix(path, "<") { // <unknown> and <anonymous:7f00> are no files
		module := tombstoneModule(path, id, f.Function)
		if id+f.Function == "" && loaded.IsJavaArchive(path) && t.mayBeJavaCaller(number) {
			module = bytecodeIn(path)
		}
		f.Module, f.Linked = t.moduleIndex(module, 0, 0), true
	}
	switch {
	case isRuntimeFrame(line):
		t.addRuntimeFrame(number, f)
	case t.startsStack(number):
		t.joinRuntimeDump()
		t.add(number, f)
		t.adoptGuestStack()
	default:
		t.add(number, f)
	}
	return true
}

// mayBeJavaCaller reports whether a frame in an archive is bytecode, although it has no name. A device that prints build IDs would have
// named a native library. If only the system's native code is above the frame, it may still be the place of the crash.
func (t *tombstoneReader) mayBeJavaCaller(number int) bool {
	above := t.stack(number)
	if len(above) == 0 || above[len(above)-1].Module < 0 {
		return false
	}
	callee := t.crash.Modules[above[len(above)-1].Module]
	isJava := callee.Name == "libart.so" || callee.System && !strings.Contains(callee.Name, "vdso")
	isApplication := len(callee.Keys) > 0 && !callee.Vendor
	return isApplication || isJava && (t.hasBuildIDs || callee.System)
}

// bytecodeIn returns the module for the Java code in an archive, whose native libraries may appear under its plain name.
func bytecodeIn(path string) loaded.Module {
	return loaded.Module{Name: symid.BaseName(path) + "!dex", Path: path, System: true}
}

// tombstoneModule returns the module of a frame. Java code and generated code count as part of the system.
func tombstoneModule(path, buildID, function string) loaded.Module {
	switch {
	case loaded.IsJavaFile(path): // its build ID belongs to one device
		return loaded.Module{Name: symid.BaseName(path), Path: path, System: true}
	case buildID != "":
	case loaded.IsCodeInMemory(path):
		return loaded.Module{Name: strings.TrimPrefix(path, "/"), Path: path, System: true}
	case loaded.IsJavaInArchive(path, function):
		return bytecodeIn(path)
	}
	return elfModule(path, buildID)
}

func (t *tombstoneReader) context(line string) bool {
	if m := tombstoneName.match(line); m != nil {
		t.start(m[2], parseDecimal(m[1]))
	} else if m := tombstoneCause.match(line); m != nil {
		t.setReason(strings.TrimSuffix(m[1]+" / "+m[2], " / "), m[3])
	} else if m := tombstoneDiagnosis.match(line); m != nil && t.heading != nil { // between the signal and its stack
		t.messages.AddTombstoneCause(m[1] + m[2])
	} else if m := tombstoneABI.match(line); m != nil {
		t.crash.System.CPU, t.guestABI = api.CPUNames[m[1]], ""
	} else if m := tombstoneHeap.match(line); m != nil {
		t.start(m[1], 0)
	} else {
		return t.runtimeContext(line)
	}
	return true
}
