package texts

import (
	"slices"
	"strings"

	"symkeep/internal/api"
)

// Chats, forms and Markdown between single backticks replace line breaks by blanks. A reader would then combine the parts of several
// frames to a frame that does not exist. This file restores the line breaks, and notices those that a terminal has added.

// splitJoined splits each line in which a form finds several frames.
func splitJoined(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for line := range strings.SplitSeq(text, "\n") {
		from := 0
		for _, to := range append(lineBreaks(line), len(line)) {
			if part := strings.TrimSpace(line[from:to]); part != "" || line == "" {
				b.WriteString(part)
				b.WriteByte('\n')
			}
			from = to
		}
	}
	return b.String()
}

// lineBreaks returns the places at which a line was joined, in ascending order.
func lineBreaks(line string) (places []int) {
	const longest = 1 << 20 // bytes
	if len(line) > longest {
		return nil
	}
	for _, f := range forms {
		if f.lineBreak.form == nil || strings.Count(line, f.lineBreak.mark) < 2 || !f.lineBreak.mayMatch(line) {
			continue
		}
		matches := f.lineBreak.form().FindAllStringSubmatchIndex(line, api.MaxCrashFrames)
		if len(matches) > 1 {
			for _, m := range matches {
				places = append(places, m[2])
			}
		}
	}
	slices.Sort(places)
	return places
}

var lastOffset = newForm("+", `\+ ?(?:0[xX])?HEX$`)

// doubtWrapped marks the frame of a line if the next line may have the last digits of its offset.
func (t *crashText) doubtWrapped(line string) {
	next, _, _ := strings.Cut(t.rest, "\n")
	if t.open && hexDigits.match(next) != nil && lastOffset.match(line) != nil {
		frames := t.lastThread().Frames
		frames[len(frames)-1].Guess = "the last digits of the offset may have wrapped onto the next line"
	}
}
