package deliver

import (
	"strconv"
	"strings"
)

// A Span is a part of an answer: N bytes from offset Off on.
type Span struct{ Off, N int64 }

// End returns the offset after the last byte.
func (s Span) End() int64 { return s.Off + s.N }

// A RangeResult is the kind of answer that a Range header requires.
type RangeResult int

const (
	RangeWhole RangeResult = iota // no range, several ranges, or a header that cannot be parsed: send everything
	RangePart                     // one satisfiable range
	RangeOut                      // one range that contains no byte of the file: send 416
)

// ParseRange parses a Range header (RFC 9110 section 14.2) for an answer of size bytes. For several ranges,
// and for a header that cannot be parsed, it returns the whole answer, which the RFC allows.
func ParseRange(header string, size int64) (Span, RangeResult) {
	whole := Span{0, size}
	unit, set, ok := strings.Cut(header, "=")
	if !ok || !strings.EqualFold(strings.TrimSpace(unit), "bytes") || strings.Contains(set, ",") {
		return whole, RangeWhole
	}
	first, last, ok := strings.Cut(strings.Trim(set, " \t"), "-")
	if !ok {
		return whole, RangeWhole
	}
	if first == "" {
		return suffixRange(last, size)
	}
	a, ok := ParseOffset(first)
	if !ok {
		return whole, RangeWhole
	}
	b := size - 1
	if last != "" {
		v, ok := ParseOffset(last)
		if !ok || v < a {
			return whole, RangeWhole
		}
		b = min(b, v)
	}
	if a >= size {
		return whole, RangeOut
	}
	return Span{a, b - a + 1}, RangePart
}

// suffixRange returns the range of the last n bytes.
func suffixRange(n string, size int64) (Span, RangeResult) {
	v, ok := ParseOffset(n)
	switch {
	case !ok:
		return Span{0, size}, RangeWhole
	case v == 0 || size == 0:
		return Span{0, size}, RangeOut
	}
	v = min(v, size)
	return Span{size - v, v}, RangePart
}

// ParseOffset parses digits. A number that is too large becomes the largest int64.
func ParseOffset(s string) (int64, bool) {
	if s == "" || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	v, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 1<<63 - 1, true
	}
	return v, true
}
