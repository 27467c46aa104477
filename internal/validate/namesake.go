package validate

import (
	"bytes"
	"encoding/binary"
	"io"
	"path"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
)

// Other trades use the extensions of symbol files too: chemists save molecules as .pdb, and CUPS describes printers in
// .drv files. A scan ignores these namesakes. It must not ignore what is left of a symbol file after a failed copy or
// download, so text counts as data only if it does not read like an error, and binary data only if its format is known.

// maxNamesakeText is how many bytes of a file must be text. It is far more than the headers that curl -i or a log put in
// front of a binary file.
const maxNamesakeText = 256 << 10

// namesake returns Namesake if a file has the name of a symbol file and other data as its content. f is the format that
// sniffing found. Other text under .sym is a damaged Breakpad file. In all other cases, namesake returns f.
func namesake(in *input, name string, f symfile.Format) symfile.Format {
	if f != symfile.Unknown && f != symfile.Markup || !symbolName(name) {
		return f
	}
	ext := path.Ext(symid.Fold(name))
	head := make([]byte, min(in.size, symfile.SniffLen))
	n, _ := in.ReadAt(head, 0) // the input remembers errors
	if otherBinary(head[:n], name) || ext == ".sym" && unrealSymbols(in, head[:n]) {
		return symfile.Namesake
	}
	text, _ := io.ReadAll(textfile.NewReader(io.NewSectionReader(in, 0, maxNamesakeText)))
	switch {
	case !symfile.IsText(text):
		return f
	case ext == ".sym" && breakpadRecord().Match(text):
		return symfile.Breakpad
	case isData(text[:min(len(text), symfile.SniffLen)], name):
		return symfile.Namesake
	case ext == ".sym" && f == symfile.Unknown:
		return symfile.Breakpad
	}
	return f
}

var (
	breakpadRecord = lazyre.New(`(?m)^(MODULE \w+ \w+ \w{16}|INFO CODE_ID |FILE \d+ |(FUNC|PUBLIC) (m )?[0-9a-f]+ [0-9a-f]+ |STACK (CFI|WIN) )`)

	// standIn matches the start of a pointer of Git LFS or git-fat, an answer of HTTP, and a file in base64.
	standIn = lazyre.New(`^(version https?://|#\$# git-fat|HTTP/\d|[A-Za-z0-9+/]{60})`)

	// dataLine matches a first line that no error message has: a comment, a setting, an address as nm and linkers print
	// it, the start of a version script or a Dockerfile, or a record of the Protein Data Bank.
	dataLine = lazyre.New(`^(#|//|/\*|;|[A-Z][A-Z0-9_]* ?=|(0x|\$|[[:xdigit:]]{2}:)?[[:xdigit:]]{4,}[ \t]|` +
		`([\w.]+\s*)?\{\s*(global|local):|(FROM|ARG|HEADER|TITLE|COMPND|REMARK|CRYST1|MODEL|ATOM|HETATM) )`)

	// errorWords matches what servers, proxies, shells and dump_syms print if they fail.
	errorWords = lazyre.New(`(?i)^[45]\d\d\b[ :.-]+[a-z]{2}|\.\w+exception\b|(^|[\s"'\[>])(errors?|fatal|fail(ed|ure)|exception|traceback|usage:|sorry|invalid|` +
		`denied|forbidden|unauthori[sz]ed|authenticat\w+|blocked|expired|exceeded|unavailable|timed? ?out|too many|bad (gateway|request)|` +
		`not (found|allowed|authorized|available|exist)|no such|no debugging|cannot|can't|could ?n[o']t|unable to|try again|` +
		`(log|sign) ?in|redirecting|moved (permanently|temporarily))($|[\s"'\]<:=.,;!])`)

	// answerMarkup matches web pages, and the names of fields in answers of web services.
	answerMarkup = lazyre.New(`(?i)<(!doctype html|html|head|body|title|h1|p|a|script|meta)[\s>]|error|message|status|detail|\bfault|url"`)

	// sharedMarkup matches the names under which other programs store XML or JSON. Web sites name the Korean version of a
	// page index.html.ko.
	sharedMarkup = lazyre.New(`\.(sym|dbg|debug|dwp|node|scr|sys|drv|cpl|ax|ko)$`)
	koreanPage   = lazyre.New(`\.(html?|xml)\.ko$`)
)

// isData reports whether text, the start of a file, is a document of its own. A single line is more often a message or
// the target of a symbolic link.
func isData(text []byte, name string) bool {
	const message = 5 // lines in which an error message says that it is one
	name, text = symid.Fold(name), bytes.TrimSpace(text)
	lines := bytes.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
	switch {
	case len(text) == 0 || standIn().Match(text):
		return false
	case dataLine().Match(text), koreanPage().MatchString(name):
		return true
	case text[0] == '<' || text[0] == '{':
		return sharedMarkup().MatchString(name) && !answerMarkup().Match(text) && !errorWords().Match(text)
	case len(lines) > 2 && !bytes.ContainsAny(text, " \t"): // a list of names, one of which may be "error"
		return true
	}
	return len(lines) > 1 && !slices.ContainsFunc(lines[:min(len(lines), message)], errorWords().Match)
}

// otherMagics identify binary formats that are no programs of a system with a debugger.
var otherMagics = []struct {
	off   int
	magic string
}{
	{0, "\x89PNG\r\n\x1a\n"}, {0, "\xff\xd8\xff"}, {0, "GIF87a"}, {0, "GIF89a"}, {0, "%PDF-"}, {0, "RIFF"}, {0, "OggS"},
	{0, "SQLite format 3\x00"}, {0, "\x89HDF\r\n\x1a\n"},
	{0, "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"},          // documents of Microsoft Office
	{0, "!<<PDB:"},                                   // the Portable Data Base of simulation programs
	{0, "\x27\x05\x19\x56"}, {0, "\xd0\x0d\xfe\xed"}, // boot.scr of U-Boot, as a legacy image and as a device tree
	{0, "dex\n0"}, {0, "XABA"}, {0, "XALZ"}, // Android's bytecode, and the assemblies of .NET for Android
	{0, "\r\nSYSLINUX"},                                                    // ldlinux.sys
	{60, "BOOKMOBI"}, {60, "TEXtREAd"}, {60, "PNRdPPrs"}, {60, "DataPlkr"}, // books in the database format of Palm OS, .pdb
}

// otherBinary reports whether b begins a file of otherMagics, or a compiled description of the terminal name, such as
// ansi.sys: a magic number, five more 16-bit numbers, and the names. Source: term(5), "Legacy storage format".
func otherBinary(b []byte, name string) bool {
	has := func(off int, text string) bool { return len(b) >= off && bytes.HasPrefix(b[off:], []byte(text)) }
	for _, m := range otherMagics {
		if has(m.off, m.magic) {
			return true
		}
	}
	return (has(0, "\x1a\x01") || has(0, "\x1e\x02")) && has(12, name)
}

// unrealSymbols reports whether a file that starts with b is what Unreal Engine puts beside each
// program for Linux, for the program itself: a number of records, those, and lines of text.
// Source: Engine/Source/Programs/BreakpadSymbolEncoder/BreakpadSymbolEncoder.h.
func unrealSymbols(in *input, b []byte) bool {
	const head, record = 4, 20
	if len(b) < head+record {
		return false
	}
	names := head + record*int64(binary.LittleEndian.Uint32(b))
	var line [32]byte
	if names == head || names+int64(len(line)) > in.size {
		return false
	}
	n, _ := in.ReadAt(line[:], names)
	return n == len(line) && symfile.IsText(line[:])
}
