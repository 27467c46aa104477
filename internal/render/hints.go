package render

import (
	"io"

	"symkeep/internal/api"
)

// WriteHints writes the hints for a new token or rule.
func WriteHints(w io.Writer, h api.LimitHints) {
	for _, text := range h.Warnings {
		_ = Wrap(w, "warning: ", text)
	}
	for _, text := range h.Notes {
		_ = Wrap(w, "note: ", text)
	}
}
