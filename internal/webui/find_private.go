package webui

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
)

const noteNoMessage = "the crash message is left out of this link because it may contain private data: upload the file again to see it"

// withoutMessages returns a copy of a crash for an address, which browsers and proxies record. all may be nil.
func withoutMessages(all *api.Crash) *api.Crash {
	if all == nil {
		return nil
	}
	c, message := *all, all.Info.Cause.Message
	isDotNet, removed := slices.ContainsFunc(c.Modules, func(m api.CrashModule) bool { return m.Managed }), message != ""
	// Some reports repeat the message in the reason, in the name of a stack, or between frames.
	clean := func(text string) string {
		const minRepeated = 8 // bytes. A shorter message may be in a name by chance
		kept := text
		if isDotNet {
			kept, _, _ = strings.Cut(text, ": ")
		} else if cause.HasMessage(text) || len(message) >= minRepeated && strings.Contains(strings.Join(strings.Fields(text), " "), message) {
			kept = "…"
		}
		removed = removed || kept != text
		return kept
	}
	c.Info.Cause.Message, c.Info.Type, c.Threads = "", clean(c.Info.Type), slices.Clone(c.Threads)
	for i := range c.Threads {
		t := &c.Threads[i]
		t.Name, t.Frames = clean(t.Name), slices.Clone(t.Frames)
		for n, f := range t.Frames {
			if f.Text != "" {
				t.Frames[n].Text = cmp.Or(clean(f.Text), "…")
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
