package releases

import (
	"fmt"
	"path"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// uncheckedGap returns the gap for a shipped file that the client could not read. For an archive or installer, it includes the
// client's explanation.
func uncheckedGap(f catalog.Finding) gap {
	if f.Code == "GEN-CONTAINER" && f.Message != "" {
		return gap{kind: api.GapUnchecked, text: fmt.Sprintf("A shipped file could not be checked: %.500s.", f.Message),
			next: remedy.Say("Check a directory with its contents instead, such as the one it was built from, or for a kernel its vmlinux. To skip the file, accept the gap.")}
	}
	return gap{kind: api.GapUnchecked, text: "A shipped file cannot be read (" + f.Code + ").",
		next: remedy.Say("If it is an installer, an archive or a link, check a directory with its contents instead. To skip the file, accept the gap.")}
}

// unreadablePrograms returns the shipped files that the command could not read, as programs without a platform.
func unreadablePrograms(q api.ReleaseRequest) (programs []*program) {
	from := &content{Package: catalog.Package{Version: q.Version}}
	for _, f := range q.Shipped {
		if slices.ContainsFunc(f.Findings, isDamage) {
			programs = append(programs, &program{main: &part{from: from, path: f.Path, name: path.Base(f.Path)}})
		}
	}
	return programs
}
