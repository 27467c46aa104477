package breakpad

import (
	"bytes"
	"math"
	"math/bits"

	"symkeep/internal/symfile"
)

// fields splits a record at single spaces, from the left. The check and the index both use its methods, so they agree on the syntax.
// After a method has read the numbers of a record, rest is its name or its rules.
type fields struct {
	rest []byte
	bad  bool // a field was missing or malformed
}

// function reads a FUNC record after its first word.
func (f *fields) function() (code symfile.Range, folded bool) {
	folded, code = f.skip("m "), f.code()
	f.hex() // the size of the parameters
	return code, folded
}

// public reads a PUBLIC record after its first word.
func (f *fields) public() (addr uint64, folded bool) {
	folded, addr = f.skip("m "), f.hex()
	f.hex() // the size of the parameters
	return addr, folded
}

// sourceLine reads a whole line record.
func (f *fields) sourceLine() (code symfile.Range, line uint32, file uint64) {
	code, line, file = f.code(), f.lineNumber(), f.dec()
	f.require(len(f.rest) == 0)
	return code, line, file
}

// An inlineRecord is a call that the compiler has inlined.
type inlineRecord struct {
	depth, file, origin uint64
	line                uint32
	hasFile             bool
	code                []symfile.Range
}

// inline reads an INLINE record after its first word, and reuses the memory of r. The first form of the record has no file.
// Ranges have two fields, so the number of fields tells the form.
func (f *fields) inline(r *inlineRecord) {
	*r = inlineRecord{hasFile: bytes.Count(f.rest, []byte{' '})%2 == 1, code: r.code[:0]}
	r.depth, r.line = f.dec(), f.lineNumber()
	if r.hasFile {
		r.file = f.dec()
	}
	r.origin = f.dec()
	for len(f.rest) > 0 && !f.bad {
		r.code = append(r.code, f.code())
	}
	f.require(len(r.code) > 0)
}

// A winRecord has the numbers of a STACK WIN record.
type winRecord struct {
	kind                      uint64
	code                      symfile.Range
	params, savedRegs, locals uint32
	hasProgram                bool // otherwise a flag follows, which says whether the function uses ebp
}

// win reads a STACK WIN record after these two words.
func (f *fields) win() (r winRecord) {
	r.kind, r.code = f.hex(), f.code()
	f.hex() // the size of the prologue
	f.hex() // the size of the epilogue
	r.params, r.savedRegs, r.locals = uint32(f.hex()), uint32(f.hex()), uint32(f.hex())
	f.hex() // the largest stack
	r.hasProgram = f.skip("1 ")
	f.require(r.hasProgram || f.skip("0 "))
	return r
}

// codeID reads an INFO record after its first word. The id is empty unless the record is a CODE_ID.
func (f *fields) codeID() (id, file string) {
	if !f.skip("CODE_ID ") {
		return "", ""
	}
	id = string(f.word())
	return id, string(bytes.Trim(f.rest, blanks))
}

// endsWithText reports whether all fields were well-formed, and text follows them.
func (f *fields) endsWithText() bool { return !f.bad && !isBlank(f.rest) }

func isBlank(b []byte) bool { return len(bytes.TrimSpace(b)) == 0 }

func (f *fields) require(ok bool) { f.bad = f.bad || !ok }

func (f *fields) word() []byte {
	w, rest, _ := bytes.Cut(f.rest, []byte{' '})
	f.rest = rest
	return w
}

// skip removes an optional prefix, and reports whether it was there.
func (f *fields) skip(prefix string) (found bool) {
	f.rest, found = bytes.CutPrefix(f.rest, []byte(prefix))
	return found
}

// code reads an address and a size.
func (f *fields) code() symfile.Range { return symfile.RangeAt(f.hex(), f.hex()) }

func (f *fields) lineNumber() uint32 {
	n := f.dec()
	f.require(n <= math.MaxUint32)
	return uint32(n)
}

func (f *fields) hex() uint64 { return f.number(16) }
func (f *fields) dec() uint64 { return f.number(10) }

// number reads an unsigned 64-bit number without sign, prefix or separators.
func (f *fields) number(base uint64) (v uint64) {
	word := f.word()
	f.require(len(word) > 0)
	for _, c := range word {
		d := uint64(255)
		switch {
		case '0' <= c && c <= '9':
			d = uint64(c - '0')
		case 'a' <= c && c <= 'f':
			d = uint64(c-'a') + 10
		case 'A' <= c && c <= 'F':
			d = uint64(c-'A') + 10
		}
		hi, lo := bits.Mul64(v, base)
		sum, carry := bits.Add64(lo, d, 0)
		if d >= base || hi != 0 || carry != 0 {
			f.bad = true
			return 0
		}
		v = sum
	}
	return v
}
