package pdb

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

const (
	frameDataLen = 32
	maxProgram   = 1 << 10 // bytes
	machineX86   = 0x14c
)

// Rules passes the frame data and the FPO records of an x86 PDB to sink. For other processors, the image has the rules. It returns
// the number of records and streams that it skipped because they are damaged. The error comes from the reader or from sink, or wraps
// ErrDBI.
//
// Sources: FRAMEDATA of cvinfo.h; FPO_DATA of winnt.h.
func (f *File) Rules(sink cfi.Sink) (damaged int, err error) {
	if !f.HasUnwind() || f.DBI.Machine != machineX86 && f.DBI.Machine != 0 { // old linkers leave out the machine
		return 0, nil
	}
	streams, err := f.debugStreams()
	if err != nil {
		return 0, err
	}
	moves, err := f.readOMAP(streams)
	if err != nil {
		return 0, err
	}
	r := &frameReader{compiled: map[cfi.FrameData]cfi.Rule{}}
	if r.strings, err = f.readStrings(); err != nil {
		if _, isDamage := errors.AsType[*symfile.FormatError](err); !isDamage {
			return 0, err
		}
		r.damaged++
	}
	// Frame data comes first, so that it has priority. Its stream may start with the address of a relocation.
	s := f.optionalStream(streams[debugNewFPO])
	skip := s.Size() % frameDataLen
	if err := eachRow(io.NewSectionReader(s, skip, s.Size()-skip), frameDataLen, r.frameData); err != nil {
		return 0, err
	}
	if err := eachRow(f.optionalStream(streams[debugFPO]), debugRow[debugFPO], r.fpo); err != nil {
		return 0, err
	}
	if len(moves) > 0 {
		return r.damaged, passMoved(r.rules, moves, stepsPerByte*f.size, sink)
	}
	for _, x := range r.rules {
		if err := sink.Rule(x.code, x.rule); err != nil {
			return 0, err
		}
	}
	return r.damaged, nil
}

// passMoved passes rules to sink with the addresses that OMAP gives them, in at most budget steps.
func passMoved(rules []codeRule, moves omap, budget int64, sink cfi.Sink) error {
	// The records of a function are nested. In a moved block they have the same start, so the innermost one must come first.
	slices.SortStableFunc(rules, func(a, b codeRule) int { return cmp.Compare(b.code.Start, a.code.Start) })
	for _, x := range rules {
		if budget -= int64(len(moves.near(x.code))); budget < 0 {
			return fmt.Errorf("the frame data contains too many overlapping entries: %w", ErrDBI)
		}
		for piece := range moves.pieces(x.code) {
			if err := sink.Rule(piece, x.rule); err != nil {
				return err
			}
		}
	}
	return nil
}

// A frameReader turns records into rules.
type frameReader struct {
	strings  []byte                     // of the stream /names
	compiled map[cfi.FrameData]cfi.Rule // nil for a malformed program
	rules    []codeRule
	damaged  int
}

type codeRule struct {
	code symfile.Range
	rule cfi.Rule
}

func (r *frameReader) frameData(row []byte) {
	const functionStart = 4
	start, size, prologue := le.Uint32(row), le.Uint32(row[4:]), le.Uint16(row[24:])
	program := textAt(r.strings, le.Uint32(row[20:]))
	switch {
	case size > math.MaxInt32: // MSVC writes negative sizes for some epilogues
		return
	case len(program) > maxProgram || len(program) == 0 && le.Uint32(row[20:]) != 0:
		r.damaged++
		return
	}
	d := cfi.FrameData{Locals: le.Uint32(row[8:]), Params: le.Uint32(row[12:]), SavedRegs: uint32(le.Uint16(row[26:])), Program: string(program)}
	if row[28]&functionStart != 0 && prologue > 0 {
		r.entry(start, d)
	}
	r.add(start, size, d)
}

func (r *frameReader) fpo(row []byte) {
	const omitted, standard, usesEBP = 0, 3, 0x10 // the other kinds are frames of the kernel
	start, size, prologue, flags := le.Uint32(row), le.Uint32(row[4:]), row[14], row[15]
	d := cfi.FrameData{Locals: 4 * le.Uint32(row[8:]), Params: 4 * uint32(le.Uint16(row[12:])), SavedRegs: 4 * uint32(flags&7)}
	switch flags >> 6 {
	case omitted:
		d.SavesEBP = flags&usesEBP != 0
	case standard:
		d.Program = cfi.FramePointerProgram
	default:
		return
	}
	if prologue > 0 {
		r.entry(start, d)
	}
	r.add(start, size, d)
}

// entry adds a rule for the first instruction of a function, at which a stack often overflows. The record itself may describe
// only the frame after the prologue.
func (r *frameReader) entry(start uint32, d cfi.FrameData) {
	r.add(start, 1, cfi.FrameData{Params: d.Params})
}

func (r *frameReader) add(start, size uint32, d cfi.FrameData) {
	rule, ok := r.compiled[d]
	if !ok {
		if b := new(cfi.Builder); b.FrameData(d) {
			rule = b.Rule()
		}
		r.compiled[d] = rule
	}
	if rule == nil {
		r.damaged++
		return
	}
	r.rules = append(r.rules, codeRule{symfile.RangeAt(uint64(start), uint64(size)), rule})
}
