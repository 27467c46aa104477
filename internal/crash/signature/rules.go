package signature

import (
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// RulesFile is the name of the grouping rules file that users can put next to their dumps.
const RulesFile = "symkeep-rules.txt"

// RulesInArchive is the error message for a RulesFile inside an archive. Members are read in order, so the rules could arrive too late.
const RulesInArchive = "rules files inside an archive are ignored: put the file next to the archive"

// Size limits in bytes. The rules must fit in a request URL.
const (
	maxRulesFile = 64 << 10
	maxRules     = 4 << 10 // without comments
)

// Rules are the user's patterns for shared code and watchdogs, in addition to the built-in ones. The zero value contains no rules.
type Rules struct {
	text     string
	patterns map[string]*regexp.Regexp // by the first word of a rule
}

// IsRulesFile reports whether a path ends with RulesFile.
func IsRulesFile(name string) bool { return strings.EqualFold(symid.BaseName(name), RulesFile) }

// Read adds the rules in a file. docs/crash-groups.md describes its format. After an error, r is unchanged.
func (r *Rules) Read(file io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(file, maxRulesFile+1))
	if err != nil {
		return err
	}
	var text strings.Builder
	alternatives := map[string][]string{}
	lines := paste.PlainCharacters(string(paste.AsUTF8(data)))
	lines = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(lines)
	for i, line := range strings.Split(lines+"\n"+r.text, "\n") {
		line = strings.Join(strings.Fields(line), " ")
		if line == "" || line[0] == '#' {
			continue
		}
		kind, pattern, _ := strings.Cut(line, " ")
		kind = strings.ToLower(kind)
		expression := expressionOf(kind, strings.Trim(pattern, `"`))
		if expression == "" {
			return fmt.Errorf("line %d: invalid rule %.60q, expected function, path, module or watchdog, followed by one pattern such as base::*", i+1, line)
		}
		alternatives[kind] = append(alternatives[kind], expression)
		text.WriteString(line + "\n")
	}
	if len(data) > maxRulesFile || text.Len() > maxRules {
		return errmsg.New(nil, remedy.Say("use * to match several names with one rule"),
			"the rules exceed the limit of %d bytes (%d including comments)", maxRules, maxRulesFile)
	}
	patterns := map[string]*regexp.Regexp{}
	for kind, list := range alternatives {
		patterns[kind], err = regexp.Compile(strings.Join(list, "|"))
		if err != nil {
			return fmt.Errorf("the rules are not valid UTF-8 text: %w", err)
		}
	}
	*r = Rules{text.String(), patterns}
	return nil
}

// String returns the rules in the form that Read accepts.
func (r *Rules) String() string { return r.text }

// expressionOf returns the regular expression for a rule, or "" if the rule is malformed.
func expressionOf(kind, pattern string) string {
	quote := func(text string) string { return strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") }
	switch {
	case pattern == "" || strings.Contains(pattern, " #") || strings.Contains(pattern, "\x00"):
	case kind == "function" || kind == "watchdog":
		if strings.ContainsAny(pattern, "(<") { // it may be copied from a stack, with its parameters
			return "^(?:" + quote(pattern) + "|" + quote(strings.TrimLeft(plainName(pattern), "*")) + ")$"
		}
		return "^" + quote(pattern) + "$"
	case kind == "module":
		return "^(?i:" + quote(pattern) + ")$"
	case kind == "path":
		return "(?:^|/)" + quote(strings.Trim(path.Clean(plainPath(pattern)), "/")) + "(?:/|$)"
	}
	return ""
}

// matches reports whether any rule of the given kind matches text.
func (r *Rules) matches(kind, text string) bool {
	return text != "" && r.patterns[kind] != nil && r.patterns[kind].MatchString(text)
}

// excludes reports whether a rule says that a call is not application code.
func (r *Rules) excludes(p api.Place, module string) bool {
	if r.text == "" {
		return false
	}
	return r.matches("function", plainName(p.Function)) || r.matches("path", plainPath(p.File)) || r.matches("module", module)
}
