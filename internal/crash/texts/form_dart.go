package texts

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// The stack traces of Dart code that was compiled with --dwarf-stack-traces, as Flutter does for --split-debug-info. A header has the ID
// and the base address of the code, and the addresses of callers are already corrected.
//
// Source: the output of Dart 3.12, and package native_stack_traces in dart-lang/sdk.

var _ = register(&form{
	recognize:    hasLine(dartFrame),
	rank:         rankVariant,
	address:      exact,
	endsAnywhere: true, // Dart prints only its own frames
	damaged:      lazyre.New(`\babs [0-9a-f]{8}|_kDart\w+\+`),
	reader:       func(t *crashText) reader { return &dartReader{crashText: t} },
})

type dartReader struct {
	*crashText
	header dartHeader // of the next stack
	trace  dartHeader // of the open stack
}

type dartHeader struct {
	os    string
	units map[string]dartUnit // by number
}

// A dartUnit is a file with Dart code. A program has several if it loads deferred libraries.
type dartUnit struct {
	buildID string
	base    api.Hex
}

const dartMainUnit = "1"

var (
	//	#00 abs 00007f1e90a70808 unit 1 virt 000000000007c808 _kDartIsolateSnapshotInstructions+0x41948
	//	#01 abs 00000001018423fb _kDartIsolateSnapshotInstructions+0x17bcfb
	dartFrame = newForm(" abs ", `#(\d{1,6}) +abs +(HEX)(?: +unit +(\d{1,6}))?(?: +virt +(HEX))? +(?:(_kDart\w+)\+0x(HEX)?|(<invalid Dart|<unknown>)|/)`)
	// dartOmission matches the lines that replace the middle of a very deep stack.
	dartOmission = newForm("...", `(?:^|\s)\.\.\.(?:\(\.java\))?$`)

	dartThread  = newForm(", name ", `pid: \d+, tid: (\d{1,18}), name (.*)`)
	dartSystem  = newForm(" arch: ", `\bos: (\w+) arch: (\w+) comp: `)
	dartBuildID = newForm("build_id: ", `(?:loading_unit: (\d{1,6}), )?build_id: ['‘]([0-9a-f]+)['’](?:, dso_base: (HEX))?`)
	dartBase    = newForm("isolate_dso_base: ", `isolate_dso_base: (HEX)`)
	dartOther   = containsAny("isolate_instructions: ", "<asynchronous suspension>")

	// dartSystems has no entry for Windows, where Dart code is in an ELF file.
	dartSystems = map[string]string{"android": "Android", "linux": "Linux", "ios": "iOS", "macos": "Mac OS X"}
)

// frame also reads the header, so that its lines don't separate the stack from the exception's message.
func (t *dartReader) frame(line string) bool {
	m := dartFrame.match(line)
	if m == nil {
		return dartOther(line) || t.within() && dartOmission.match(line) != nil || t.headerLine(line)
	}
	number, address, unit, linked := int(parseDecimal(m[1])), parseHex(m[2]), cmp.Or(m[3], dartMainUnit), m[4]
	if !t.within() || t.startsStack(number) { // each trace is a crash of its own, and may come from another build
		t.trace, t.header = t.header, dartHeader{}
		t.setReason("", "")
	}
	f, base := api.CrashFrame{Module: -1, Offset: address}, t.trace.units[unit].base
	symbol, offset, isInvalid := m[5], m[6], m[7] != ""
	switch {
	case isInvalid:
	case linked != "":
		f.Module, f.Offset, f.Linked = t.moduleIndex(t.trace.module(unit), base, 0), parseHex(linked), true
		if module := &t.crash.Modules[f.Module]; len(module.Keys) == 0 && module.Anchor == 0 && offset != "" {
			module.Anchor = f.Offset - min(f.Offset, parseHex(offset))
		}
	case base != 0 && base <= address:
		f.Module, f.Offset = t.moduleIndex(t.trace.module(unit), base, 0), address-base
	case offset != "":
		t.trace.os = cmp.Or(t.trace.os, "ios") // on other systems, a frame has its linked address too
		f.Module, f.Symbol, f.Offset = t.moduleIndex(t.trace.module(unit), 0, 0), symbol, parseHex(offset)
	default:
		t.lacks("the Dart stack trace has no base address", "include its header, with the lines build_id and isolate_dso_base")
	}
	t.add(number, f)
	return true
}

func (t *dartReader) context(string) bool { return false }

func (t *dartReader) headerLine(line string) bool {
	if m := dartThread.match(line); m != nil {
		t.start(m[2], parseDecimal(m[1]))
		t.header = dartHeader{}
	} else if m := dartSystem.match(line); m != nil {
		t.header.os = m[1]
		t.crash.System.OS = cmp.Or(t.crash.System.OS, dartSystems[m[1]])
		t.crash.System.CPU = cmp.Or(t.crash.System.CPU, api.CPUNames[strings.Replace(m[2], "ia32", "x86", 1)])
	} else if m := dartBuildID.match(line); m != nil {
		t.header.set(cmp.Or(m[1], dartMainUnit), dartUnit{m[2], parseHex(m[3])})
	} else if m := dartBase.match(line); m != nil {
		t.header.set(dartMainUnit, dartUnit{t.header.units[dartMainUnit].buildID, parseHex(m[1])})
	} else {
		return false
	}
	return true
}

func (h *dartHeader) set(number string, unit dartUnit) {
	if h.units == nil {
		h.units = map[string]dartUnit{}
	}
	if len(h.units) < api.MaxCrashModules {
		h.units[number] = unit
	}
}

// module returns a unit under the name that Flutter gives it, because the trace has no file names. On Apple's systems, the build ID is
// the UUID.
func (h dartHeader) module(number string) loaded.Module {
	name, id := "libapp.so", h.units[number].buildID
	switch h.os {
	case "ios", "macos":
		return appleModule("App", id)
	case "windows":
		name = "app.so"
	}
	if number != dartMainUnit {
		name += "-" + number + ".part.so"
	}
	return elfModule(name, id)
}
