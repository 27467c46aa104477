package cause

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/minidump"
)

// AddAnnotations completes the cause of a crash with the Crashpad annotations that describe a fatal error. It ignores all other
// annotations. Their text goes only into the message, which the CLI never sends.
func AddAnnotations(info *api.CrashInfo, annotations []minidump.Annotation) {
	if info.Cause.Message != "" || info.Cause.Exception != "" {
		return
	}
	c := fromAnnotations(annotations, info.Type)
	if c.Message == "" {
		return
	}
	// Annotations belong to the whole process, so they may describe an error that it survived.
	isFault := anyFault().MatchString(info.Type) || fromReason(*info).Kind != ""
	isSnapshot := info.Thread == nil || info.Type == "DUMP_REQUESTED" || info.Type == "Simulated Exception"
	if isFault || isSnapshot {
		c.Kind, c.Guess = "", guessEarlierAnnotation
	}
	c.Kind, c.Source = cmp.Or(info.Cause.Kind, c.Kind), api.SourceAnnotation
	c.Guess = cmp.Or(c.Guess, info.Cause.Guess)
	info.Cause = c
}

// fromAnnotations returns the fatal error that the annotations describe. It prefers a fatal log or abort message, then an Objective-C
// exception, and then the messages from macOS system libraries.
func fromAnnotations(annotations []minidump.Annotation, reason string) api.Cause {
	values := map[string]string{}
	var libraries Lines
	for _, a := range annotations {
		text := oneLine(strings.TrimRight(a.Value, "\x00"))
		values[a.Name] = text
		if a.Name == "" {
			libraries.AddLibraryMessage(text)
		}
	}
	// Chromium, Android and Electron set these names.
	if text := cmp.Or(values["LOG_FATAL"], values["abort_message"], values["electron.v8-fatal.message"]); text != "" {
		return api.Cause{Kind: fromMessage(text).Kind, Message: text}
	}
	c := uncaught(values["exceptionName"], values["exceptionReason"])
	if c.Exception == "" && c.Message == "" {
		c = libraries.Next(reason)
	}
	return api.Cause{Kind: c.Kind, Message: oneLine(strings.Trim(c.Exception+": "+c.Message, ": ")), Guess: c.Guess}
}
