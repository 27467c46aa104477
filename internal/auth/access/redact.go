package access

import "regexp"

var (
	secrets     = regexp.MustCompile(`(?i)(sk[td]_)[0-9A-Za-z]+`)
	credentials = regexp.MustCompile(`(?i)\b(basic|bearer) +[^\s"\\]+`)
)

// Redact replaces secrets, and what follows Basic or Bearer in a header, by dots. Texts that came from a client
// go through it before they are logged or repeated.
func Redact(text string) string {
	return secrets.ReplaceAllString(credentials.ReplaceAllString(text, "$1 ..."), "$1...")
}
