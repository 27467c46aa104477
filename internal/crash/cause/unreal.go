package cause

import (
	"html"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

var unrealNull = lazyre.New(`^Unhandled Exception: EXCEPTION_ACCESS_VIOLATION \w+ address 0x(?:0{5}|0{13})[0-9a-f]{3}\b`)

// FromUnrealContext returns the cause in the text of CrashContext.runtime-xml.
func FromUnrealContext(xml string) api.Cause {
	field := func(name string) string {
		_, rest, _ := strings.Cut(xml, "<"+name+">")
		value, _, _ := strings.Cut(rest, "</")
		return strings.Join(strings.Fields(html.UnescapeString(value)), " ")
	}
	return FromUnreal(field("CrashType"), field("ErrorMessage"))
}

// FromUnreal returns the cause for an Unreal Engine crash type, which may be empty, and error message. The type Assert is ignored, because
// Unreal also uses it for fatal log entries.
func FromUnreal(crashType, message string) api.Cause {
	c := api.Cause{Message: api.Shorten(strings.TrimPrefix(message, "Assertion failed: "))}
	switch {
	case unrealNull().MatchString(message):
		return api.Cause{Kind: api.CauseNullPointer}
	case strings.HasPrefix(message, "Unhandled Exception"): // it only repeats the exception
		return api.Cause{}
	case crashType == "OutOfMemory" || strings.Contains(message, "Ran out of memory allocating"):
		c.Kind = api.CauseOutOfMemory
	case crashType == "Hang" || crashType == "Stall":
		c.Kind = api.CauseHang
	case strings.HasPrefix(message, "Assertion failed") || strings.HasPrefix(message, "Ensure condition failed"):
		c.Kind = api.CauseAssertion
	}
	return c
}
