package webui

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
)

const noteNoMessage = "the crash message is left out of this link, because it may contain private data"

// withoutMessages returns a copy of a crash without its exception or assertion messages. The copy becomes part of a URL, which
// browsers and proxies record, and messages may contain private data. If original is nil, so is the result.
func withoutMessages(original *api.Crash) *api.Crash {
	if original == nil {
		return nil
	}
	c := *original
	message := c.Info.Cause.Message
	isDotNet := slices.ContainsFunc(c.Modules, func(m api.CrashModule) bool { return m.Managed })
	removed := message != ""
	// Some reports repeat the message in the reason, in the name of a stack, or between frames.
	redact := func(text string) string {
		kept := text
		if isDotNet {
			kept, _, _ = strings.Cut(text, ": ")
		} else if cause.HasMessage(text) || repeatsMessage(text, message) {
			kept = "…"
		}
		removed = removed || kept != text
		return kept
	}
	c.Info.Cause.Message = ""
	c.Info.Type = redact(c.Info.Type)
	c.Threads = slices.Clone(c.Threads)
	for i := range c.Threads {
		t := &c.Threads[i]
		t.Name = redact(t.Name)
		t.Frames = slices.Clone(t.Frames)
		for n, f := range t.Frames {
			if f.Text != "" {
				text := redact(f.Text)
				t.Frames[n].Text = cmp.Or(text, "…")
			}
		}
	}
	if c.Info.Cause.Kind == "" {
		c.Info.Cause = api.Cause{}
	}
	if removed {
		c.Notes = append([]string{noteNoMessage}, c.Notes[:min(len(c.Notes), api.MaxCrashNotes-1)]...)
	}
	return &c
}

// repeatsMessage reports whether text contains the crash message, ignoring extra whitespace in text.
func repeatsMessage(text, message string) bool {
	const minLength = 8 // a shorter message could be part of a name by chance
	if len(message) < minLength {
		return false
	}
	normalized := strings.Join(strings.Fields(text), " ")
	return strings.Contains(normalized, message)
}
