package filefacts

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// A string starts with a varint whose low bits select one of these forms. The other bits are a length or an index.
const (
	formLiteral  = 0
	formWord     = 1 // index into words
	formRepeat   = 2 // index into the history
	formLowerHex = 3 // number of digits, which are stored two to a byte
	formUpperHex = 4
	formSHA1     = 5 // sha1Prefix, then like formLowerHex

	formBits = 3
)

const sha1Prefix = "sha1-"

// words is part of the format, so it must not follow changes to the constants in package catalog.
var words = []string{
	"", "source", "elf", "pe", "pdb", "portable-pdb", "macho", "breakpad",
	"public", "lines", "types", "unwind", "sources", "x64", "x86", "arm64",
}

// A history holds the first strings of a value, which later strings can refer to. The encoder and the decoder fill it identically.
type history struct {
	strings [16]string
	count   int
}

// add remembers s so that a repetition can be encoded as an index. It does nothing once the history is full.
func (h *history) add(s string) {
	if h.count < len(h.strings) {
		h.strings[h.count] = s
		h.count++
	}
}

// addPath adds the two strings that usually follow from a path: its base name, and the original path of a source file.
func (h *history) addPath(path string) {
	h.add(path[strings.LastIndexByte(path, '/')+1:])
	h.add(strings.Replace(strings.TrimPrefix(path, ".source"), "%3A", ":", 1))
}

type encoder struct {
	data    []byte
	history history
}

func (e *encoder) number(n uint64) { e.data = binary.AppendUvarint(e.data, n) }

// header appends the varint that starts a string. form selects the encoding, and n is a length or an index, depending on form.
func (e *encoder) header(form, n int) { e.number(uint64(n)<<formBits | uint64(form)) }

// text appends s with invalid UTF-8 replaced.
func (e *encoder) text(s string) { e.bytes(validUTF8(s)) }

// validUTF8 replaces each invalid byte with U+FFFD, as JSON encoding does.
func validUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return string([]rune(s))
}

// bytes appends s losslessly: as an index if it is a predefined word or a repetition, as packed hex digits, or else literally.
func (e *encoder) bytes(s string) {
	if i := slices.Index(words, s); i >= 0 {
		e.header(formWord, i)
		return
	}
	if i := slices.Index(e.history.strings[:e.history.count], s); i >= 0 {
		e.header(formRepeat, i)
		return
	}
	const lower, upper = "0123456789abcdef", "0123456789ABCDEF"
	switch {
	case consistsOf(s, lower):
		e.hex(formLowerHex, s)
	case consistsOf(s, upper):
		e.hex(formUpperHex, s)
	case strings.HasPrefix(s, sha1Prefix) && consistsOf(s[len(sha1Prefix):], lower):
		e.hex(formSHA1, s[len(sha1Prefix):])
	default:
		e.header(formLiteral, len(s))
		e.data = append(e.data, s...)
	}
	e.history.add(s)
}

func consistsOf(s, digits string) bool { return strings.TrimLeft(s, digits) == "" }

// hex also adds the binary form to the history, because keys repeat a build ID in that form.
func (e *encoder) hex(form int, digits string) {
	e.header(form, len(digits))
	if len(digits)%2 == 1 {
		digits += "0"
	}
	raw, _ := hex.DecodeString(digits) // the caller has checked the digits
	e.data = append(e.data, raw...)
	e.history.add(string(raw))
}

// A decoder returns zero values after its first error.
type decoder struct {
	isExtended bool // see extended

	data    []byte
	history history
	err     error
}

// fail marks the input as malformed and discards the rest, so that later reads fail too.
func (d *decoder) fail() { d.data, d.err = nil, errMalformed }

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.data)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.data = d.data[size:]
	return n
}

// makeList reads the length of a list, and allocates it. An empty list is nil.
func makeList[T any](d *decoder) []T {
	n := d.number()
	if n > uint64(len(d.data)) { // every element takes at least one byte
		d.fail()
		return nil
	}
	if n == 0 {
		return nil
	}
	return make([]T, n)
}

// take consumes n bytes without copying them, or sets d.err if fewer remain.
func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.data)) {
		d.fail()
		return nil
	}
	taken := d.data[:n]
	d.data = d.data[n:]
	return taken
}

// text reads a string, and sets d.err unless it is valid UTF-8.
func (d *decoder) text() string {
	s := d.bytes()
	if !utf8.ValidString(s) {
		d.fail()
		return ""
	}
	return s
}

// bytes reads a string written by encoder.bytes, which need not be valid UTF-8.
func (d *decoder) bytes() (s string) {
	header := d.number()
	n := header >> formBits
	switch header & (1<<formBits - 1) {
	case formWord:
		return d.element(words, n)
	case formRepeat:
		return d.element(d.history.strings[:d.history.count], n)
	case formLiteral:
		s = string(d.take(n))
	case formLowerHex:
		s = d.hex(n)
	case formUpperHex:
		s = strings.ToUpper(d.hex(n))
	case formSHA1:
		s = sha1Prefix + d.hex(n)
	default:
		d.fail()
	}
	d.history.add(s)
	return s
}

// element returns list[i], or sets d.err if i is out of range.
func (d *decoder) element(list []string, i uint64) string {
	if i >= uint64(len(list)) {
		d.fail()
		return ""
	}
	return list[i]
}

// hex reads that many packed hex digits and returns them in lowercase. It adds the raw bytes to the history.
func (d *decoder) hex(digits uint64) string {
	raw := d.take((digits + 1) / 2)
	if d.err != nil {
		return ""
	}
	d.history.add(string(raw))
	return hex.EncodeToString(raw)[:digits]
}
