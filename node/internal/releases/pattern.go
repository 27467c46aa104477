package releases

import (
	"fmt"
	"path"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A pattern selects gaps by platform, file, folder or package.
type pattern struct {
	text   string
	whole  catalog.Pattern
	inPath catalog.Pattern // matches /PATH/ if the text matches successive parts of it

	platform, below catalog.Pattern // for PLATFORM/PATH: like whole for the platform, and like inPath for the rest
}

func checkPatterns(verb string, patterns []string) error {
	if len(patterns) > api.MaxIgnored {
		return fmt.Errorf("got %d patterns to %s, but the limit is %d", len(patterns), verb, api.MaxIgnored)
	}
	for _, text := range patterns {
		if strings.Trim(foldPattern(text), "*/-") == "" || len(text) > catalog.MaxText {
			return fmt.Errorf("cannot %s %.80q: expected a platform, a file name such as zlib*.dll, a directory such as vendor/, or a package ID", verb, text)
		}
	}
	return nil
}

var patternFolder = strings.NewReplacer(" ", "-", `\`, "/")

// foldPattern lets linux-arm64 match "Linux arm64".
func foldPattern(text string) string {
	return strings.TrimPrefix(patternFolder.Replace(strings.ToLower(strings.TrimSpace(text))), "./")
}

func newPattern(text string) pattern {
	text = foldPattern(text)
	inPath := func(text string) catalog.Pattern { return catalog.NewPattern("*/" + strings.Trim(text, "/") + "/*") }
	p := pattern{text: text, whole: catalog.NewPattern(text), inPath: inPath(text)}
	if on, rest, _ := strings.Cut(text, "/"); strings.Contains(rest, "/") {
		p.platform, p.below = catalog.NewPattern(on), inPath(rest)
	}
	return p
}

// A subject is one file of a gap, folded like a pattern.
type subject struct{ pkg, system, platform, name, path string }

func newSubject(g gap, file string) subject {
	s := subject{pkg: foldPattern(string(g.pkg)), system: foldPattern(g.platform.system), platform: foldPattern(g.platform.String())}
	if file != "" {
		s.name, s.path = foldPattern(path.Base(file)), "/"+foldPattern(path.Join(g.folder, file))+"/"
	}
	return s
}

// matches reports whether p selects s. Without a slash, p is a folder only if it has no * and is not among the names of programs.
// Otherwise lib* or shop would hide all gaps in lib/ or shop/.
func (p pattern) matches(s subject, names map[string]bool) bool {
	switch {
	case p.text == s.pkg, s.name != "" && p.whole.Match(s.name):
		return true
	case strings.HasSuffix(p.text, "/"):
		s.path = strings.TrimSuffix(s.path, s.name+"/")
	}
	if (strings.Contains(p.text, "/") || p.whole.IsExact() && !names[p.text]) && p.inPath.Match(s.path) {
		return true
	}
	// Only a pattern that begins with a whole system matches a platform, so that win* is about files alone.
	return strings.HasPrefix(p.text, s.system) && (p.text == s.system || p.whole.Match(s.platform) || p.whole.Match(s.platform+"/"+s.name) ||
		p.below != nil && p.platform.Match(s.platform) && p.below.Match(s.path))
}
