// Package yamlfile reads YAML files that people have written. Its errors name the line, and say how to fix common mistakes.
package yamlfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"symkeep/internal/sys/lazyre"
)

// BackslashAdvice explains why YAML has rejected or changed a Windows path.
const BackslashAdvice = `backslashes are escape characters inside double quotes, so put Windows paths in single quotes, as in 'D:\symkeep\data'`

// Parse parses a file with one document, which must be UTF-8. The node of an empty file has no content.
func Parse(data []byte) (*yaml.Node, error) {
	for i, line := range bytes.Split(data, []byte("\n")) {
		if !utf8.Valid(line) {
			return nil, fmt.Errorf("line %d: not UTF-8: save the file as UTF-8", i+1) // there may be a password in it
		}
	}
	doc, next := &yaml.Node{}, &yaml.Node{}
	d := yaml.NewDecoder(bytes.NewReader(data))
	if err := d.Decode(doc); err != nil && err != io.EOF {
		if line := tabbedLine(data); line > 0 && tabError().MatchString(err.Error()) {
			return nil, fmt.Errorf("invalid YAML: line %d is indented with a tab: use spaces instead", line)
		}
		if line := starredLine(data, err); line > 0 {
			return nil, fmt.Errorf("invalid YAML: line %d: put a value that begins with * in quotes", line)
		}
		if text := err.Error(); strings.Contains(text, "escape") || strings.Contains(text, "decimal number") || bytes.Contains(data, []byte(`\"`)) {
			return nil, fmt.Errorf("invalid YAML: %v: %s", err, BackslashAdvice)
		}
		return nil, fmt.Errorf("invalid YAML: %v", err)
	}
	switch err := d.Decode(next); {
	case err == nil && next.Content[0].Tag != "!!null":
		return nil, fmt.Errorf("line %d: the file must contain only one YAML document", next.Content[0].Line)
	case err != nil && err != io.EOF:
		return nil, fmt.Errorf("invalid YAML: %v", err)
	}
	return doc, nil
}

// tabError matches the errors that the YAML parser reports for a tab.
var tabError = lazyre.New(`cannot start any token|tab character`)

// tabbedLine returns the number of the first line that is indented with a tab, or 0 if there is none.
func tabbedLine(data []byte) int {
	for i, line := range bytes.Split(data, []byte("\n")) {
		if bytes.HasPrefix(bytes.TrimLeft(line, " -"), []byte("\t")) {
			return i + 1
		}
	}
	return 0
}

var (
	aliasError   = lazyre.New(`unknown anchor|expected alphabetic or numeric character`)
	starredValue = lazyre.New(`^(?:[^#'"]|'[^']*'|"[^"]*")*?(?:: |- |\[|,) *\*`)
)

// starredLine returns the number of the first line with an unquoted pattern such as *.pdb, if the parser has failed because it took
// one for an alias. Otherwise it returns 0.
func starredLine(data []byte, err error) int {
	if !aliasError().MatchString(err.Error()) {
		return 0
	}
	return 1 + slices.IndexFunc(bytes.Split(data, []byte("\n")), starredValue().Match)
}
