package validate

import (
	"errors"
	"fmt"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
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
	text := fmt.Sprintf("%s (%s): %v", what, formatNames[s.Format], s.Archive)
	switch r := errmsg.RemedyOf(s.Archive); {
	case !r.IsZero() && !s.ignored:
		s.addWithAdvice(sev, code, 0, text, strings.ToUpper(r.Text[:1])+r.Text[1:])
	case errors.As(s.Archive, new(*container.LimitError)):
		s.addWithAdvice(sev, code, 0, text, adviceOnLimit)
	default:
		s.addAs(sev, code, 0, "%s", text)
	}
}
