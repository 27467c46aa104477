// Package yamlfile reads YAML files that people have written. Its errors name the line, and say how to fix common mistakes.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// BackslashAdvice explains why YAML has rejected or changed a Windows path.
const BackslashAdvice = `backslashes are escape characters inside double quotes, so put Windows paths in single quotes, as in 'D:\symkeep\data'`

// Parse parses a file with one document, which must be UTF-8. The node of an empty file has no content.
func Parse(data []byte) (*yaml.Node, error) {
	lines := bytes.SplitAfter(data, []byte("\n"))
	for i, line := range lines {
		if !utf8.Valid(line) {
			return nil, errmsg.New(nil, remedy.Say("save the file as UTF-8"), "line %d: not UTF-8", i+1) // there may be a password in it
		}
	}
	doc, next, err := parseTwo(data)
	if err != nil {
		return nil, syntaxError(lines, err)
	}
	if len(next.Content) > 0 && next.Content[0].Tag != "!!null" {
		return nil, fmt.Errorf("line %d: the file must contain only one YAML document", next.Content[0].Line)
	}
	return doc, nil
}

// parseTwo returns the first two documents, which may be empty.
func parseTwo(data []byte) (first, second *yaml.Node, err error) {
	first, second = &yaml.Node{}, &yaml.Node{}
	d := yaml.NewDecoder(bytes.NewReader(data))
	if err = d.Decode(first); err == nil {
		err = d.Decode(second)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return first, second, err
}

var aliasError = lazyre.New(`unknown anchor|expected alphabetic or numeric character`)

// describe returns what the parser complains about, and where the surrounding construct begins.
func describe(err error) (problem string, context yaml.Mark) {
	if loadErr, ok := errors.AsType[*yaml.LoadError](err); ok {
		return loadErr.Message, loadErr.ContextMark
	}
	return fmt.Sprint(err), yaml.Mark{}
}

// syntaxError explains an error of the parser. That may notice a mistake much later, such as an open quote at the end of the file. The
// mistake is in the last line that is needed to cause the error.
func syntaxError(lines [][]byte, err error) error {
	problem, context := describe(err)
	at := sort.Search(len(lines)-1, func(i int) bool {
		_, _, partErr := parseTwo(bytes.Join(lines[:i+1], nil))
		partProblem, partContext := describe(partErr)
		return partProblem == problem && partContext == context
	})
	line := string(lines[at])
	advice := "check the indentation, and put values with special characters in quotes"
	switch {
	case strings.HasPrefix(strings.TrimLeft(line, " -"), "\t"):
		return errmsg.New(nil, remedy.Say("use spaces instead"), "invalid YAML: line %d is indented with a tab", at+1)
	case aliasError().MatchString(problem) && strings.Contains(line, "*"):
		return errmsg.New(nil, remedy.Say("put the value in quotes"), "invalid YAML: line %d has a value that begins with *", at+1)
	case strings.HasPrefix(line, "```"):
		advice = "remove the Markdown code fences"
	case strings.Contains(line, `\`) && strings.Contains(line, `"`):
		advice = BackslashAdvice
	case at > 0 && strings.HasSuffix(strings.TrimSpace(string(lines[at-1])), "[]"):
		advice = "to add entries to the list, remove the [] in the previous line"
	case bytes.ContainsRune(bytes.Join(lines[:at+1], nil), '\u00a0'):
		advice = "replace the no-break spaces (U+00A0) in or before this line with ordinary spaces"
	}
	return errmsg.New(nil, remedy.Say("%s", advice), "invalid YAML: line %d: %s", at+1, problem)
}
