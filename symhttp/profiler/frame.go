package profiler

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"strconv"

	"symkeep/internal/crash/addrmap"
)

// This file encodes JSON by hand, because an answer has up to 700 MB, and package json would need most of the time of a request.

// appendFrame looks up a frame, and appends its fields after "frame" and its closing brace. It leaves out unknown fields, because the
// Profiler refuses null.
func (r *request) appendFrame(ctx context.Context, b []byte, f frame) ([]byte, error) {
	m := &module{moduleID: moduleID{name: "<unknown>"}}
	if f.module != unknown {
		m = r.modules[f.module]
	}
	b = appendString(append(b, `,"module":`...), m.name)
	if !f.known {
		return append(b, `,"module_offset":"-0x1"}`...), nil
	}
	b = appendHex(append(b, `,"module_offset":`...), f.offset)
	if m.found() {
		l, err := m.symbols.Lookup(ctx, f.offset)
		if err != nil {
			return b, err
		}
		b = appendLocation(b, &l, f.offset)
	}
	return append(b, '}'), nil
}

func appendLocation(b []byte, l *addrmap.Location, offset uint64) []byte {
	if l.Function != "" {
		b = appendString(append(b, `,"function":`...), l.Function)
		b = appendHex(append(b, `,"function_offset":`...), offset-l.Entry)
		b = appendHex(append(b, `,"function_size":`...), l.Size)
	}
	b = appendPlace(b, l.File, l.Line)
	if len(l.Inlines) > 0 {
		b = append(b, `,"inlines":[`...)
		for _, in := range l.Inlines {
			b = appendInline(b, in)
		}
		b = closeList(b, ']')
	}
	if len(l.Folded) > 0 { // an addition to the protocol
		b = append(b, `,"folded":[`...)
		for _, name := range l.Folded {
			b = append(appendString(b, name), ',')
		}
		b = closeList(b, ']')
	}
	return b
}

// appendInline appends an inlined call and a comma.
func appendInline(b []byte, in addrmap.Inline) []byte {
	start := len(b)
	if in.Function != "" {
		b = appendString(append(b, `,"function":`...), in.Function)
	}
	if b = appendPlace(b, in.File, in.Line); len(b) == start {
		return append(b, "{},"...)
	}
	b[start] = '{' // in place of the comma before the first field
	return append(b, "},"...)
}

func appendPlace(b []byte, file string, line uint32) []byte {
	if file != "" {
		b = appendString(append(b, `,"file":`...), file)
	}
	if line != 0 {
		b = strconv.AppendUint(append(b, `,"line":`...), uint64(line), 10)
	}
	return b
}

// closeList ends a list or an object whose elements each end in a comma.
func closeList(b []byte, end byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, end)
}

func appendHex(b []byte, n uint64) []byte {
	return append(strconv.AppendUint(append(b, `"0x`...), n, 16), '"')
}

// plain marks the bytes that stand for themselves in a string of JSON.
var plain = func() (t [256]bool) {
	for c := ' '; c < 0x80; c++ {
		t[c] = c != '"' && c != '\\'
	}
	return t
}()

// allPlain reports whether all eight bytes of x are plain. A subtraction sets the high bit of a byte that is too small.
func allPlain(x uint64) bool {
	const ones = 0x0101010101010101
	control, quote, backslash := x-' '*ones, (x^'"'*ones)-ones, (x^'\\'*ones)-ones
	return (x|control|quote|backslash)&(0x80*ones) == 0
}

// appendString appends a string of JSON. Package json encodes the rest of a string from the first unusual byte on, and replaces
// invalid UTF-8.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for {
		n := 0
		for n+8 <= len(s) && allPlain(binary.LittleEndian.Uint64([]byte(s[n:n+8]))) {
			n += 8
		}
		for n < len(s) && plain[s[n]] {
			n++
		}
		switch b = append(b, s[:n]...); {
		case n == len(s):
			return append(b, '"')
		case s[n] == '\\': // as in every path of Windows
			b, s = append(b, `\\`...), s[n+1:]
		default:
			rest, _ := json.Marshal(s[n:]) // cannot fail for a string
			return append(b, rest[1:]...)
		}
	}
}
