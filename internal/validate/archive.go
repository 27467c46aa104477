package validate

import (
	"errors"

	"fmt"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
)

// ErrNoSymbols says that an archive was opened and nothing inside is of use to a
// debugger.
var ErrNoSymbols = errors.New("contains no symbol files or binaries")

// Opened reports whether a scan looks into the file called name. It does not where
// the name promises an unpacked file, such as app.pdb: debuggers would ask for that
// name, so whoever packed it has to know. The names that SymStore gives to packed
// files, such as app.pd_, promise nothing else.
func Opened(name string, id Identity) bool {
	if id.Class != ClassCompressed && id.Class != ClassContainer {
		return false
	}
	name = ServedName(name, catalog.Digest{})
	return !symbolName(name) || name[len(name)-1] == '_'
}

const adviceOnLimit = "Extract it yourself and push the files, or skip it with `symkeep push --exclude`"

// addArchive reports an archive of which nothing came.
func (s *subject) addArchive(code, what string) {
	sev := codeByID[code].Severity
	if s.ignored {
		sev = catalog.Info
	}
	if s.Archive == nil {
		s.addAs(sev, code, 0, "%s (%s)", what, formatNames[s.Format])
		return
	}
	if errors.As(s.Archive, new(*container.LimitError)) {
		s.addWithAdvice(sev, code, 0, fmt.Sprintf("%s (%s): %v", what, formatNames[s.Format], s.Archive), adviceOnLimit)
		return
	}
	s.addAs(sev, code, 0, "%s (%s): %v", what, formatNames[s.Format], s.Archive)
}
