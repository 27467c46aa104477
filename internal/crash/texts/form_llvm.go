package texts

import (
	"strings"

	"symkeep/internal/api"
)

// The stack dumps of programs that use LLVM's signal handler. They look like those of a sanitizer, but have 16 digits in each address, and
// do not correct the addresses of callers. They have no ids.
//
// Source: LLVM, lib/Support/Signals.cpp and lib/Support/Unix/Signals.inc.

var _ = register(&form{
	recognize:    hasLine(llvmFrame, llvmPlainHeading),
	rank:         rankVariant,
	reader:       func(t *crashText) reader { return &llvmReader{crashText: t} },
	address:      callersReturn,
	printsItself: true,
})

type llvmReader struct {
	*crashText
	plain bool // the stack was printed without llvm-symbolizer

	afterLibc   bool // the last plain frame is in libc
	interrupted bool // the last plain frame is a trampoline
}

var (
	//	#3 0x000055d1c0001234 cart_total(int) (/opt/app+0x1234)
	//	#4 0x000055d1c0001300 main /src/app.c:9:3
	llvmFrame = newForm(" 0x", `#(\d{1,6}) 0x([0-9a-f]{16}) (?:(\S.*?) )??(?:\(((?:[^()]|\([^()]*\))+?)\+0x(HEX)\)|(\S+):(\d{1,9}):\d+)$`)
	//	3  app       0x000055d1c0001234 cart_total(int) + 20
	llvmPlain        = newForm(" 0x", `^(\d{1,3}) +(\S+) +0x([0-9a-f]{16})(?: (.+) \+ (\d{1,18}))?$`)
	llvmPlainHeading = newForm("Stack dump without symbol names", "")
)

func (t *llvmReader) frame(line string) bool {
	m := llvmFrame.match(line)
	if m == nil || m[3] == "in" || strings.HasPrefix(m[3], "in ") {
		return t.plain && t.plainFrame(line)
	}
	number, address := int(parseDecimal(m[1])), parseHex(m[2])
	f := api.CrashFrame{Module: -1, Offset: address, Function: m[3], File: m[6], Line: uint32(parseDecimal(m[7]))}
	if m[4] != "" {
		f.Offset = parseHex(m[5])
		f.Module, f.Linked = t.moduleIndex(elfModule(m[4], ""), address-min(address, f.Offset), 0), true
	} else if number > 0 {
		f.Guess = "LLVM may have reported the instruction after the call"
	}
	t.add(number, f)
	return true
}

func (t *llvmReader) plainFrame(line string) bool {
	m := llvmPlain.match(line)
	if m == nil {
		return false
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[3]), Function: m[4]}
	isNamed := m[4] != "" && !isFixed(f.Offset)
	if isNamed {
		f.Module, f.Symbol, f.Offset = t.namedModule(m[2]), symbolOf(m[4]), api.Hex(parseDecimal(m[5]))
	}
	number, address := int(parseDecimal(m[1])), allReturn
	if t.interrupted {
		address = exact
	}
	t.addAs(address, number, f)
	inLibc := libcName().MatchString(m[2]) // as in crashText.afterTrampoline, which needs the base of libc
	t.interrupted = inLibc && !t.afterLibc && m[4] == "" && parseHex(m[3])%16 == 0 && number < maxHandlerFrames
	t.afterLibc = inLibc
	if !isNamed {
		t.locateLater(m[2], "add llvm-symbolizer to the program's PATH so that its stack traces include offsets")
	}
	return true
}

func (t *llvmReader) context(line string) bool {
	found := llvmPlainHeading.match(line) != nil
	if found {
		t.endStack()
		t.plain = true
	}
	return found
}
