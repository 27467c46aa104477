package webui

import (
	"html/template"

	"symkeep/internal/render"
	"symkeep/internal/sys/lazyre"
)

// codeSpan matches text between backticks, or else a flag such as --sources or -Wl,--build-id with the character before it.
var codeSpan = lazyre.New("`([^`]+)`|(^|[ (])((?:-Wl,)?--[a-z][a-z0-9-]*[a-z0-9])")

// prose returns the HTML for a message. Its advice names fields and buttons where a page has them, and commands and flags are
// formatted as code.
func prose(message string) template.HTML {
	escaped := template.HTMLEscapeString(render.ForPage(message))
	return template.HTML(codeSpan().ReplaceAllString(escaped, "$2<code>$1$3</code>")) //nolint:gosec // the text is escaped
}

// proseCell returns a cell with a message. Exports contain its original text.
func proseCell(message string) Cell { return Cell{Text: message, Prose: true} }
