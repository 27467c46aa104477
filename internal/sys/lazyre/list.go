package lazyre

import (
	"strings"
	"sync"
)

// A List matches the texts that start with one of many patterns. It compiles a pattern only for a text that contains the pattern's
// literal parts, so a command that checks a few function names compiles almost nothing. It is safe for concurrent use.
type List struct {
	patterns func() []pattern
}

type pattern struct {
	literals []string // every match starts with the first, and contains the others
	compiled Regexp
}

// NewList returns the list of the whitespace-separated patterns, for a package variable. end is an expression that must match after
// the pattern, such as $.
func NewList(patterns, end string) List {
	list := List{sync.OnceValue(func() (all []pattern) {
		for text := range strings.FieldsSeq(patterns) {
			all = append(all, pattern{literalsOf(text), lazy(`^(?:` + text + `)(?:` + end + `)`)})
		}
		return all
	})}
	compilers = append(compilers, func() {
		for _, p := range list.patterns() {
			p.compiled()
		}
	})
	return list
}

// Matches reports whether a pattern matches the start of text.
func (l List) Matches(text string) bool {
	for _, p := range l.patterns() {
		if p.mayMatch(text) && p.compiled().MatchString(text) {
			return true
		}
	}
	return false
}

func (p pattern) mayMatch(text string) bool {
	if !strings.HasPrefix(text, p.literals[0]) {
		return false
	}
	for _, literal := range p.literals[1:] {
		if !strings.Contains(text, literal) {
			return false
		}
	}
	return true
}

// literalsOf returns the runs of identifier characters that an expression requires outside its groups. The first result is the
// expression's prefix, and may be empty. If it meets syntax that it doesn't handle, it requires nothing.
func literalsOf(expression string) []string {
	var literals []string
	start, depth := 0, 0
	for i := 0; i < len(expression); {
		if isLiteral(expression[i]) {
			i++
			continue
		}
		operator := nextOperator(expression[i:])
		if operator == "" || (operator == "|" && depth == 0) {
			return []string{""}
		}
		run := expression[start:i]
		if run != "" && strings.Contains("?*{", operator[:1]) { // its last character is optional
			run = run[:len(run)-1]
		}
		if start == 0 || (depth == 0 && run != "") {
			literals = append(literals, run)
		}
		switch operator {
		case "(":
			depth++
		case ")":
			depth--
		}
		i += len(operator)
		start = i
	}
	return append(literals, expression[start:])
}

func isLiteral(c byte) bool {
	return c == '_' || c == ':' || (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z')
}

// nextOperator returns the escape, character class, repetition or single character at the start of text. It returns "" for flags, for
// long escapes such as \pL, and for classes that may contain a bracket.
func nextOperator(text string) string {
	switch text[0] {
	case '\\':
		if len(text) < 2 || (isLiteral(text[1]) && !strings.Contains("bdsSw", text[1:2])) {
			return ""
		}
		return text[:2]
	case '[':
		content, _, closed := strings.Cut(text[1:], "]")
		if !closed || content == "" || content == "^" || strings.Contains(content, "[") || strings.HasSuffix(content, `\`) {
			return ""
		}
		return text[:len(content)+2]
	case '{':
		counts, _, closed := strings.Cut(text[1:], "}")
		if !closed || strings.Trim(counts, "0123456789,") != "" {
			return ""
		}
		return text[:len(counts)+2]
	case '(':
		if strings.HasPrefix(text, "(?") && !strings.HasPrefix(text, "(?:") {
			return ""
		}
	}
	return text[:1]
}
