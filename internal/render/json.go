package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode"
)

// WriteJSON writes v as one line of JSON. It escapes control characters, which a terminal would
// obey, also beyond the ASCII ones that JSON forbids.
func WriteJSON(w io.Writer, v any) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := w.Write(escapeControls(b.Bytes()))
	return err
}

// escapeControls escapes the characters of a line of JSON that command a terminal: controls, and
// marks that change the direction of text.
func escapeControls(line []byte) []byte {
	commands := func(r rune) bool { return r != '\n' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) }
	if !bytes.ContainsFunc(line, commands) {
		return line
	}
	var out bytes.Buffer
	for _, r := range string(line) {
		if commands(r) {
			fmt.Fprintf(&out, "\\u%04x", r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.Bytes()
}
