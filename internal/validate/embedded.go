package validate

import (
	"symkeep/internal/catalog"
	"symkeep/internal/files/embedded"
)

// checkEmbeddedSource searches the file for source code, and adds GEN-EMBEDS. The finding only informs. Nodes go by the result of the
// search, which is stored with the verdict.
func (s *subject) checkEmbeddedSource() {
	const effect = "so debuggers can download it only with a token that may read sources"
	found, err := embedded.HasSource(s.in.ctx, s.in, s.size)
	if err != nil { // the result stays unknown, and s.in remembers the error
		return
	}
	s.sourceSearch = catalog.SourceSearch{Version: embedded.Version, Found: found}
	if !found {
		return
	}
	if what := embedded.Incidental(s.in, s.size); what != "" && !s.quality[catalog.QualitySources] {
		s.add("GEN-EMBEDS", 0, "embeds source code (%s), "+effect, what)
	} else {
		s.add("GEN-EMBEDS", 0, "embeds source code, "+effect)
	}
}
