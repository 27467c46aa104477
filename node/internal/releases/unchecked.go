package releases

import (
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// uncheckedGap returns the gap of a shipped file that the command could not read. For a container, the message says why.
func uncheckedGap(f catalog.Finding) gap {
	if f.Code == "GEN-CONTAINER" && f.Message != "" {
		return gap{kind: api.GapUnchecked, text: fmt.Sprintf("A shipped file is not checked: %.500s.", f.Message),
			next: "Name the folder with its files instead, such as the folder from which you made it. To skip it, accept the gap."}
	}
	return gap{kind: api.GapUnchecked, text: "A shipped file cannot be read (" + f.Code + ").",
		next: "If it is an installer, an archive or a link, name a folder with its files instead. To skip it, accept the gap."}
}
