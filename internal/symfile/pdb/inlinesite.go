package pdb

import (
	"math"

	"symkeep/internal/symfile/debuginfo"
)

// Operations of the annotations of an inline site. Source: microsoft/microsoft-pdb, include/cvinfo.h, BinaryAnnotationOpcode.
const (
	opEnd             = 0
	opSetOffset       = 1
	opSetPart         = 2
	opAdvance         = 3
	opLength          = 4
	opSetFile         = 5
	opAddLine         = 6
	opAdvanceAndLine  = 11
	opLengthAndOffset = 12
	opLast            = 13
)

// addSite adds a call of the function id, which was inlined into the scope within.
func (r *functionReader) addSite(within codeScope, id uint32, annotations []byte) (codeScope, error) {
	b := &r.body
	site := inlineSite{caller: within.site}
	if within.site != noSite {
		site.depth = b.sites[within.site].depth + 1
	}
	if site.depth >= debuginfo.MaxDepth {
		return outsideFunctions, nil
	}
	var err error
	if site.name, err = r.inlineeName(id); err != nil {
		return outsideFunctions, err
	}
	start, known := r.lines.inlinees[id]
	if known {
		site.file = r.path(start.file)
	}
	within.site, b.sites = len(b.sites), append(b.sites, site)
	first := len(b.spans)
	r.addSpans(siteSpan{site: within.site, part: within.part, file: site.file, line: start.line}, annotations)
	for i := first; !known && i < len(b.spans); i++ { // the annotations have only differences of lines
		b.spans[i].file, b.spans[i].line = 0, 0
	}
	return within, nil
}

// addSpans runs the annotations of a site from the state now. An operation that advances in the code starts a span, which ends at
// the next span unless it gets a length. A malformed operation counts as damage, and ends the run.
func (r *functionReader) addSpans(now siteSpan, program annotations) {
	b := &r.body
	first, open := len(b.spans), false
	var offset uint32
	for len(program) > 0 && program[0] != opEnd {
		op, operand, length := program.number(), program.number(), uint32(0)
		if op == opLengthAndOffset {
			length, operand = operand, program.number()
		}
		if op > opLast || operand == badNumber {
			r.damaged++
			return
		}
		switch op {
		case opSetOffset:
			offset = operand
		case opSetPart:
			now.part, open = int(operand), false
		case opAdvance:
			offset += operand
		case opLength:
			if open {
				last := &b.spans[len(b.spans)-1]
				last.End, open = last.Start+uint64(operand), false
			}
			offset += operand
		case opSetFile:
			now.file = r.path(operand)
		case opAddLine:
			now.line += signed(operand)
		case opAdvanceAndLine:
			offset, now.line = offset+operand&0xf, now.line+signed(operand>>4)
		case opLengthAndOffset: // unlike opLength, it does not advance by the length
			offset += operand
		}
		if op != opAdvance && op != opAdvanceAndLine && op != opLengthAndOffset {
			continue
		}
		span := now
		span.Start, span.End = uint64(offset), uint64(offset)+uint64(length)
		if open {
			b.spans[len(b.spans)-1].End = span.Start
		}
		if span.line == lineHidden || span.line == lineNeverStep {
			span.line = 0
			if len(b.spans) > first {
				span.file, span.line = b.spans[len(b.spans)-1].file, b.spans[len(b.spans)-1].line
			}
		}
		b.spans, open = append(b.spans, span), op != opLengthAndOffset
	}
}

// annotations is the part of the annotations of a site that is not read yet.
type annotations []byte

// badNumber stands for a number that is missing or malformed, and for all numbers after it.
const badNumber = math.MaxUint32

// number reads a number of one, two or four bytes. Source: cvinfo.h, CVUncompressData.
func (a *annotations) number() (n uint32) {
	switch b := *a; {
	case len(b) >= 1 && b[0] < 0x80:
		n, *a = uint32(b[0]), b[1:]
	case len(b) >= 2 && b[0] < 0xc0:
		n, *a = uint32(b[0]&0x3f)<<8|uint32(b[1]), b[2:]
	case len(b) >= 4 && b[0] < 0xe0:
		n, *a = uint32(b[0]&0x1f)<<24|uint32(b[1])<<16|uint32(b[2])<<8|uint32(b[3]), b[4:]
	default:
		n, *a = badNumber, nil
	}
	return n
}

// signed returns the two's complement of a number whose lowest bit is its sign.
func signed(n uint32) uint32 {
	if n&1 != 0 {
		return -(n >> 1)
	}
	return n >> 1
}
