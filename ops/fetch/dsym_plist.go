package fetch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"symkeep/internal/errmsg"
)

// A plistValue is a value in an XML property list. Only strings and dictionaries are needed.
type plistValue interface {
	write(to *strings.Builder, indent string)
}

type (
	plistString string
	plistDict   map[string]plistValue
)

// errorDict returns the result for a UUID whose dSYM is not available.
func errorDict(err error) plistDict {
	return plistDict{"DBGError": plistString(errmsg.Line(err))}
}

// document returns a property list with d as its root.
func (d plistDict) document() string {
	var b strings.Builder
	b.WriteString(`<?xml version="1.0" encoding="UTF-8"?>` + "\n")
	b.WriteString(`<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">` + "\n")
	b.WriteString(`<plist version="1.0">` + "\n")
	d.write(&b, "")
	b.WriteString("</plist>\n")
	return b.String()
}

func (d plistDict) write(to *strings.Builder, indent string) {
	fmt.Fprintf(to, "%s<dict>\n", indent)
	for _, key := range slices.Sorted(maps.Keys(d)) {
		fmt.Fprintf(to, "%s\t<key>%s</key>\n", indent, escapeXML(key))
		d[key].write(to, indent+"\t")
	}
	fmt.Fprintf(to, "%s</dict>\n", indent)
}

func (s plistString) write(to *strings.Builder, indent string) {
	fmt.Fprintf(to, "%s<string>%s</string>\n", indent, escapeXML(string(s)))
}

// escapeXML uses character references for more than XML requires. The result contains nothing that ops.Env would change to protect a
// terminal or a CI log, so paths arrive intact.
func escapeXML(text string) string {
	var b strings.Builder
	for _, r := range text {
		forbidden := r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xfffe || r == 0xffff // XML 1.0, section 2.2
		switch {
		case forbidden:
			fmt.Fprintf(&b, "&#%d;", utf8.RuneError)
		case r < ' ' || r > '~' || strings.ContainsRune("<>&#", r):
			fmt.Fprintf(&b, "&#%d;", r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
