package catalog

import "strings"

// oldKinds are the texts with which the previous release ends its errors.
var oldKinds = []string{"invalid", "conflicting state", "unavailable for now", "refused: authentication or permission"}

// OldErrorText returns the text of an error that a node of the previous release has sent, without its kind.
func OldErrorText(message string) string {
	for _, kind := range oldKinds {
		if text, found := strings.CutSuffix(message, ": "+kind); found {
			return text
		}
	}
	return message
}
