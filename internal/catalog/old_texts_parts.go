package catalog

import "strings"

// OldRefusal returns an error that an earlier release has written to the audit log, without its kind and its advice for commands.
func OldRefusal(message string) string {
	reason, _, _ := strings.Cut(OldErrorText(message), ": set SYMKEEP_TOKEN")
	return reason
}

// NoBuildID begins the problem of a module whose file has no ID, as opposed to a crash that omits it. Links to crashes contain these
// words, and the previous release sends and looks for them.
const NoBuildID = "the module has no build ID"

// SaysNoBuildID reports whether the problem of a module is that its file has no ID.
func SaysNoBuildID(problem string) bool { return strings.HasPrefix(problem, NoBuildID) }

// SaysOnlyNoBuildID is SaysNoBuildID for a problem without details or advice.
func SaysOnlyNoBuildID(problem string) bool { return problem == NoBuildID }

// decodeOldParts splits the message of a finding at its punctuation. Below feature level 21, the catalog does not store where the advice is.
func decodeOldParts(message string) MessageParts {
	message = strings.TrimSpace(message)
	i := strings.LastIndex(message, ". ")
	endsWithSentence := strings.HasSuffix(message, ".") && !strings.HasSuffix(message, "...")
	if i < 0 || !endsWithSentence {
		return MessageParts{Text: message}
	}
	parts := MessageParts{Text: message[:i], Advice: message[i+2 : len(message)-1]}
	advice, command, _ := strings.Cut(parts.Advice, beforeAccept)
	if arguments, found := strings.CutSuffix(command, afterAccept); found && advice+AcceptPlaceholder != parts.Advice {
		parts.Advice, parts.Accept = advice, arguments
	}
	return parts
}
