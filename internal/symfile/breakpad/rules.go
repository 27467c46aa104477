package breakpad

import (
	"io"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// Rules passes the records STACK CFI and STACK WIN of a symbol file to sink. It returns the number of records that it skipped
// because they are malformed. A file for a processor that package cfi does not know has no rules. The error comes from r or sink.
func Rules(r *io.SectionReader, sink cfi.Sink) (damaged int, err error) {
	s := stackReader{sink: sink}
	if err = eachLine(r, s.record); err == nil {
		err = s.finish()
	}
	return s.damaged, err
}

// A stackReader turns STACK records into rules.
type stackReader struct {
	sink    cfi.Sink
	arch    *cfi.Arch
	damaged int
	rule    cfi.Builder

	// code is the rest of the function of the last STACK CFI INIT, and steps says how to compute each register there.
	code  symfile.Range
	steps [cfi.CFA + 1]cfi.Builder
	// outermost says that the return address is undefined.
	outermost bool

	// fpo has the older kinds of STACK WIN. They go to the sink last, so that frame data for the same code has priority.
	fpo []fpoRecord
}

type fpoRecord struct {
	code symfile.Range
	data cfi.FrameData
}

func (s *stackReader) record(line []byte) error {
	f := fields{rest: line}
	word := f.word()
	if string(word) == "MODULE" && s.arch == nil {
		f.word() // the system
		s.arch = cfi.ArchOf(string(f.word()))
	}
	if string(word) != "STACK" || s.arch == nil {
		return nil
	}
	switch kind := string(f.word()); {
	case kind == "WIN":
		return s.win(f)
	case kind == "CFI" && f.skip("INIT "):
		return s.cfiInit(f)
	case kind == "CFI":
		return s.cfiChange(f)
	}
	s.damaged++
	return nil
}

func (s *stackReader) finish() error {
	if err := s.flush(s.code.End); err != nil {
		return err
	}
	for _, r := range s.fpo {
		if err := s.frameData(r.code, r.data); err != nil {
			return err
		}
	}
	return nil
}

func (s *stackReader) cfiInit(f fields) error {
	if err := s.flush(s.code.End); err != nil {
		return err
	}
	for i := range s.steps {
		s.steps[i].Reset()
	}
	s.code, s.outermost = f.code(), false
	if f.bad || !s.assign(string(f.rest)) {
		s.dropFunction()
	}
	return nil
}

func (s *stackReader) cfiChange(f fields) error {
	at := f.hex()
	if !f.bad {
		if err := s.flush(at); err != nil {
			return err
		}
	}
	if f.bad || !s.assign(string(f.rest)) {
		s.dropFunction()
	}
	return nil
}

// dropFunction skips the rest of a function, because its later records depend on a malformed one.
func (s *stackReader) dropFunction() {
	s.code = symfile.Range{}
	s.damaged++
}

// assign reads a list such as ".cfa: $rsp 8 + .ra: .cfa -8 + ^", and reports whether it is well-formed.
func (s *stackReader) assign(list string) bool {
	name, rest, more := strings.Cut(list, ": ")
	ok := more
	for ok && more {
		var expression, next string
		if expression, rest, more = strings.Cut(rest, ": "); more {
			i := strings.LastIndexByte(expression, ' ') + 1
			expression, next = expression[:i], expression[i:]
		}
		if r, known := s.register(strings.TrimSpace(name)); known { // others are floating-point registers
			b := s.steps[r].Reset()
			ok = b.Postfix(expression, func(name string) { s.variable(b, name) })
			b.Set(r)
			if r == s.arch.PC {
				s.outermost = strings.TrimSpace(expression) == ".undef"
			}
		}
		name = next
	}
	return ok
}

func (s *stackReader) register(name string) (cfi.Reg, bool) {
	switch name {
	case ".cfa":
		return cfi.CFA, true
	case ".ra":
		return s.arch.PC, true
	}
	return s.arch.Reg(name)
}

func (s *stackReader) variable(b *cfi.Builder, name string) {
	if r, ok := s.arch.Reg(name); ok {
		b.Callee(r, 0)
	} else if name == ".cfa" {
		b.Current(cfi.CFA, 0)
	} else {
		b.Op(cfi.Unknown)
	}
}

// flush passes on the rule for the code before end.
func (s *stackReader) flush(end uint64) error {
	code := symfile.Range{Start: s.code.Start, End: min(end, s.code.End)}
	if code.Start >= code.End {
		return nil
	}
	s.code.Start = code.End
	b := s.rule.Reset()
	if s.outermost {
		return s.sink.Rule(code, b.Op(cfi.Outermost).Rule())
	}
	b.Append(s.steps[cfi.CFA].Rule()).Current(cfi.CFA, 0).Set(s.arch.SP)
	for i := range s.arch.PC + 1 {
		b.Append(s.steps[i].Rule())
	}
	if s.arch == cfi.ARM64 && len(s.steps[cfi.PC].Rule()) == 0 {
		b.Current(cfi.LR, 0).Set(cfi.PC)
	}
	return s.sink.Rule(code, b.Rule())
}

func (s *stackReader) win(f fields) error {
	const fpo, standard, frameData = 0, 3, 4
	r := f.win()
	if f.bad {
		s.damaged++
		return nil
	}
	kind, code := r.kind, r.code
	d := cfi.FrameData{Params: r.params, SavedRegs: r.savedRegs, Locals: r.locals}
	switch {
	case s.arch != cfi.X86 || kind != fpo && kind != standard && kind != frameData: // the others are frames of the kernel
		return nil
	case r.hasProgram:
		d.Program = string(f.rest)
		return s.frameData(code, d)
	case kind == standard:
		d.Program = cfi.FramePointerProgram
	default:
		d.SavesEBP = string(f.word()) == "1"
	}
	s.fpo = append(s.fpo, fpoRecord{code, d})
	return nil
}

func (s *stackReader) frameData(code symfile.Range, d cfi.FrameData) error {
	if !s.rule.Reset().FrameData(d) {
		s.damaged++
		return nil
	}
	return s.sink.Rule(code, s.rule.Rule())
}
