package render

import (
	"io"

	"symkeep/internal/api"
)

// WriteHints prints the server's warnings and notes about the scope of a token or trust rule.
func WriteHints(w io.Writer, h api.LimitHints) {
	for _, text := range h.Warnings {
		_ = Wrap(w, "warning: ", text)
	}
	for _, text := range h.Notes {
		_ = Wrap(w, "note: ", text)
	}
}
