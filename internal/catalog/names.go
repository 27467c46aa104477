package catalog

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// This file owns the way in which people write products and branches in tokens, and in notification, retention and trust rules: names
// or patterns with commas between them, or the word all. Quotes make a comma, or that word, part of a name.

const wordAll = "all"

var errNoNames = errmsg.New(nil, remedy.Say("enter a name, or all"), "the list has no value")

// ParseNames reads the values of a form field or a repeated flag. It returns nil if they are blank or say all. Errors wrap ErrInvalid.
func ParseNames(texts ...string) ([]string, error) {
	var list nameList
	for _, text := range texts {
		if err := list.parse(text); err != nil {
			return nil, errmsg.Errorf(ErrInvalid, "%.80q: %w", text, err)
		}
	}
	return list.names, nil
}

// ParseGrantedProducts is ParseNames for Grant.Products, which can't be patterns. A blank value is an error, so that an unset variable
// in a script doesn't grant access to everything.
func ParseGrantedProducts(texts ...string) ([]string, error) {
	if at := slices.IndexFunc(texts, isBlank); at >= 0 {
		return nil, errmsg.Errorf(ErrInvalid, "%.80q: %w", texts[at], errNoNames)
	}
	names, err := ParseNames(texts...)
	if err != nil || slices.Equal(names, []string{"*"}) {
		return nil, err
	}
	if at := slices.IndexFunc(names, func(name string) bool { return !NewPattern(name).IsExact() }); at >= 0 {
		return nil, errmsg.New(ErrInvalid, remedy.Say("list each product, or write all"), "%.80q: access cannot be granted by a pattern", names[at])
	}
	return names, nil
}

func isBlank(text string) bool { return strings.TrimSpace(invisible.Replace(text)) == "" }

// FormatNames returns the text that ParseNames reads as names.
func FormatNames(names []string) string {
	if len(names) == 0 {
		return wordAll
	}
	var texts []string
	for _, name := range names {
		if strings.Contains(name, ",") || isMisread(name) {
			name = inQuotes(name)
		}
		texts = append(texts, name)
	}
	return strings.Join(texts, ", ")
}

// isMisread reports whether a name needs quotes even if it contains no separator.
func isMisread(name string) bool {
	first, _ := utf8.DecodeRuneInString(name)
	return strings.EqualFold(name, wordAll) || strings.ContainsRune(doubleQuotes+singleQuotes, first)
}

func inQuotes(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// A nameList collects the items of a list.
type nameList struct {
	names []string
	all   bool
}

func (l *nameList) isEmpty() bool { return !l.all && len(l.names) == 0 }

func (l *nameList) add(name string, isQuoted bool) error {
	switch name = strings.TrimSpace(name); {
	case !isQuoted && strings.EqualFold(name, wordAll):
		l.all = true
	case name != "" && !slices.Contains(l.names, name):
		l.names = append(l.names, name)
	}
	if l.all && len(l.names) > 0 {
		return errmsg.New(nil, remedy.Say(`if it is a name, write "all" in quotes`), "all cannot be part of a list")
	}
	return nil
}

// parse adds the items of a text that contains nothing else, so names may contain spaces.
func (l *nameList) parse(text string) error {
	if isBlank(text) {
		return nil
	}
	for text = invisible.Replace(text); text != ""; {
		name, rest, isQuoted, err := cutQuoted(strings.TrimSpace(text))
		if err != nil {
			return err
		}
		var unquoted string
		unquoted, text, _ = strings.Cut(rest, ",")
		if !isQuoted {
			name = unquoted
		} else if strings.TrimSpace(unquoted) != "" {
			return errors.New("expected a comma after the closing quotation mark")
		}
		if err := l.add(name, isQuoted); err != nil {
			return err
		}
	}
	if l.isEmpty() {
		return errNoNames
	}
	return nil
}

// Quotation marks, including those of word processors. The marks of one kind close each other.
const (
	doubleQuotes = `"“”„`
	singleQuotes = `'‘’‚`
)

// cutQuoted reads the text in quotes at the start of s, if there is any. Inside the quotes, two quotation marks stand for one.
func cutQuoted(s string) (value, rest string, found bool, err error) {
	first, size := utf8.DecodeRuneInString(s)
	closing := string(first)
	switch {
	case first == '"' || first == '\'':
	case strings.ContainsRune(doubleQuotes, first):
		closing = doubleQuotes
	case strings.ContainsRune(singleQuotes, first):
		closing = singleQuotes
	default:
		return "", s, false, nil
	}
	var text strings.Builder
	for rest = s[size:]; ; {
		end := strings.IndexAny(rest, closing)
		if end < 0 {
			return "", s, true, errors.New("the closing quotation mark is missing")
		}
		_, size := utf8.DecodeRuneInString(rest[end:])
		mark := rest[end : end+size]
		text.WriteString(rest[:end])
		var doubled bool
		if rest, doubled = strings.CutPrefix(rest[end+size:], mark); !doubled {
			return text.String(), rest, true, nil
		}
		text.WriteString(mark)
	}
}
