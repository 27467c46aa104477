package catalog

import "fmt"

// Coverage says how much of the code of a file has line information. It counts all code, including
// the libraries that were linked statically. The zero value means that nothing was measured.
type Coverage struct {
	Code  uint64 `json:"code_bytes"`       // bytes of code
	Lines uint64 `json:"bytes_with_lines"` // at most Code
}

// IsZero reports whether nothing was measured.
func (c Coverage) IsZero() bool { return c == Coverage{} }

// Percent returns the share for people, rounded down: "97%", "1.5%" or "less than 0.1%".
func (c Coverage) Percent() string {
	switch tenths := int(1000 * float64(c.Lines) / float64(max(c.Code, 1))); {
	case tenths >= 100 || c.Lines == 0:
		return fmt.Sprintf("%d%%", tenths/10)
	case tenths > 0:
		return fmt.Sprintf("%d.%d%%", tenths/10, tenths%10)
	}
	return "less than 0.1%"
}
