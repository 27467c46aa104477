package webui

import (
	"html/template"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// codeSpan matches text between backticks, or else a flag such as --sources or -Wl,--build-id with the character before it.
var codeSpan = lazyre.New("`([^`]+)`|(^|[ (])((?:-Wl,)?--[a-z][a-z0-9-]*[a-z0-9])")

// prose returns the HTML for a message. It formats commands and flags as code, and keeps line breaks.
func prose(message string) template.HTML {
	escaped := strings.ReplaceAll(template.HTMLEscapeString(message), "\n", "\n<br>")
	return template.HTML(codeSpan().ReplaceAllString(escaped, "$2<code>$1$3</code>")) //nolint:gosec // the text is escaped
}

// twoLines returns what happened and, on its own line, the page form of what to do.
func twoLines(a api.Advisory) string {
	if a.Remedy.IsZero() {
		return a.Text
	}
	return strings.TrimRight(a.Text, ".") + ".\n" + sentence(a.Remedy.Page())
}

// pageTexts returns the warnings or notes of a response as twoLines.
func pageTexts(lines []string, parts api.Advisories) (texts []string) {
	for _, line := range lines {
		texts = append(texts, twoLines(parts.Of(line)))
	}
	return texts
}

// adviceTexts returns the page forms of remedies as sentences.
func adviceTexts(all []remedy.Remedy) (texts []string) {
	for _, r := range all {
		texts = append(texts, sentence(r.Page()))
	}
	return texts
}

// proseCell returns a cell with a message. Exports contain its original text.
func proseCell(message string) Cell { return Cell{Text: message, Prose: true} }
