package breakpad

import "bytes"

// What each record looks like, for messages.
const (
	wantFile   = "FILE <number> <name>"
	wantOrigin = "INLINE_ORIGIN <number> <name>"
	wantFunc   = "FUNC [m] <address> <size> <parameter size> <name>"
	wantPublic = "PUBLIC [m] <address> <parameter size> <name>"
	wantInline = "INLINE <depth> <call line> [<call file>] <origin> <address> <size>..."
	wantLine   = "<address> <size> <line> <file number> after a FUNC"
	wantInit   = "STACK CFI INIT <address> <size> <register>: <expression>..."
	wantCFI    = "STACK CFI <address> <register>: <expression>... within the range of the preceding STACK CFI INIT"
	wantRecord = "an INFO, FILE, FUNC, PUBLIC, INLINE, INLINE_ORIGIN or STACK record"
	wantWin    = "STACK WIN <type> and 8 hex fields, <0 or 1>, <program or flag>"
)

// record judges one line.
func (s *scanner) record(line []byte) {
	if s.line == 1 {
		s.facts.Module, s.facts.ModuleErr = parseModule(line)
		if s.facts.ModuleErr == nil && s.open {
			s.bad(line, "a newline followed by records")
		}
		if bytes.HasPrefix(line, []byte("MODULE ")) || s.facts.ModuleErr != nil && !recordName(line) {
			return
		}
	}
	switch {
	case s.over || len(line) > MaxLine:
		s.bad(line, "a line of at most 1 MiB")
		return
	case bytes.IndexByte(line, 0) >= 0:
		s.bad(line, "text without NUL bytes")
		return
	case bytes.IndexByte(bytes.TrimRight(line, "\r"), '\r') >= 0: // where Breakpad begins another line
		s.bad(line, "no carriage return except at the end of the line")
		return
	case s.open && !numeric(line):
		s.bad(line, "a newline (the file is truncated)")
		return
	case isBlank(line):
		return
	}
	before := s.reported
	s.dispatch(line)
	s.facts.NoLineEnd = s.open && s.reported == before
}

// numeric reports whether the line is of a record that ends with a number, so
// that its completeness can be judged without a line end.
func numeric(line []byte) bool {
	return bytes.HasPrefix(line, []byte("INLINE ")) || !upperWord(line)
}

// recordName reports whether the line starts like a record other than MODULE.
func recordName(line []byte) bool {
	word, _, _ := bytes.Cut(line, []byte{' '})
	switch string(word) {
	case "INFO", "FILE", "FUNC", "PUBLIC", "STACK", "INLINE", "INLINE_ORIGIN":
		return true
	}
	return false
}

func (s *scanner) dispatch(line []byte) {
	word, rest, _ := bytes.Cut(line, []byte{' '})
	switch string(word) {
	case "FILE":
		s.numbered(line, rest, &s.files, wantFile)
	case "INLINE_ORIGIN":
		s.numbered(line, rest, &s.origins, wantOrigin)
	case "FUNC":
		s.function(line, rest)
	case "PUBLIC":
		s.public(line, rest)
	case "INLINE":
		s.inline(line, rest)
	case "STACK":
		s.stack(line, rest)
	case "INFO":
		s.info(rest)
	case "MODULE":
		s.bad(line, "one MODULE record, on line 1")
	default:
		s.other(line)
	}
}

// numbered takes FILE and INLINE_ORIGIN.
func (s *scanner) numbered(line, rest []byte, n *numbers, want string) {
	f := fields{rest: rest}
	number := f.dec()
	if !f.endsWithText() {
		s.bad(line, want)
		return
	}
	n.define(number)
	if n == &s.files {
		s.visit.File(number, f.rest)
	}
}

func (s *scanner) function(line, rest []byte) {
	s.inFunc = true // even a bad one: its lines are not at fault
	f := fields{rest: rest}
	code, _ := f.function()
	if !f.endsWithText() {
		s.bad(line, wantFunc)
		return
	}
	s.facts.Funcs++
	s.visit.Func(code, f.rest)
}

func (s *scanner) public(line, rest []byte) {
	s.inFunc = false
	f := fields{rest: rest}
	addr, _ := f.public()
	if !f.endsWithText() {
		s.bad(line, wantPublic)
		return
	}
	s.facts.Publics++
	s.visit.Public(addr, f.rest)
}

func (s *scanner) inline(line, rest []byte) {
	f := fields{rest: rest}
	f.inline(&s.call)
	switch {
	case f.bad:
		s.bad(line, wantInline)
	case !s.inFunc:
		s.bad(line, "INLINE after a FUNC")
	default:
		s.facts.Inlines++
		if s.call.hasFile {
			s.files.refer(s.call.file, s.line, s.off)
		}
		s.origins.refer(s.call.origin, s.line, s.off)
	}
}

// info keeps the code id; every other key is free text.
func (s *scanner) info(rest []byte) {
	f := fields{rest: rest}
	if s.facts.CodeID == "" {
		s.facts.CodeID, s.facts.CodeFile = f.codeID()
	}
}

// other is a source line, or a record of a type that is not known. Those are damage:
// rust-minidump refuses a file for one, and Breakpad takes it for a line that it cannot
// read, so that nothing may write one before both know it.
func (s *scanner) other(line []byte) {
	f := fields{rest: line}
	code, _, file := f.sourceLine()
	if f.bad && upperWord(line) {
		s.bad(line, wantRecord)
		return
	}
	if f.bad || !s.inFunc {
		s.bad(line, wantLine)
		return
	}
	s.facts.Lines++
	s.visit.Line(code, file)
	s.files.refer(file, s.line, s.off)
}

// upperWord reports whether the line starts with a word like those that name
// records.
func upperWord(line []byte) bool {
	word, _, _ := bytes.Cut(line, []byte{' '})
	for _, c := range word {
		if (c < 'A' || c > 'Z') && c != '_' {
			return false
		}
	}
	return len(word) > 1
}

func (s *scanner) stack(line, rest []byte) {
	s.inFunc = false
	f := fields{rest: rest}
	switch kind := string(f.word()); kind {
	case "CFI":
		if f.skip("INIT ") {
			s.cfiInit(line, f)
			return
		}
		s.cfiDelta(line, f)
	case "WIN":
		s.win(line, f)
	default:
		s.bad(line, "STACK CFI or STACK WIN")
	}
}

// cfiInit takes any set of rules: dump_syms writes signal trampolines as .ra alone,
// and a stackwalker that lacks .cfa or .ra stops at that frame only.
func (s *scanner) cfiInit(line []byte, f fields) {
	code := f.code()
	if f.bad || !rules(f.rest) {
		s.cfi = false
		s.bad(line, wantInit)
		return
	}
	s.cfi, s.cfiCode = true, code
	s.facts.Stacks++
	s.visit.Stack(code)
}

func (s *scanner) cfiDelta(line []byte, f fields) {
	at := f.hex()
	if f.bad || !rules(f.rest) || !s.cfi || at < s.cfiCode.Start || at > s.cfiCode.End {
		s.bad(line, wantCFI)
	}
}

// rules reports whether b starts with a register name and an expression.
func rules(b []byte) bool {
	name, expr, ok := bytes.Cut(b, []byte(": "))
	return ok && len(name) > 0 && bytes.IndexByte(name, ' ') < 0 && len(bytes.TrimSpace(expr)) > 0
}

func (s *scanner) win(line []byte, f fields) {
	r := f.win()
	if !f.endsWithText() {
		s.bad(line, wantWin)
		return
	}
	s.facts.Stacks++
	s.visit.Stack(r.code)
}
