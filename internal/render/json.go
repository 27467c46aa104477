package render

import (
	"bytes"
	"encoding/json"
	"io"

	"symkeep/internal/sys/defuse"
)

// WriteJSON writes v as one line of JSON. It escapes everything that defuse.Text would change.
func WriteJSON(w io.Writer, v any) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(w, defuse.JSON(b.String()))
	return err
}
