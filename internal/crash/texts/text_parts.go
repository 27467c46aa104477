package texts

import (
	"cmp"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file divides the stacks of a log into its crashes. A crash begins with a heading that a form knows, or with a stack that a process
// has printed itself.

// A textPart is one crash of a log.
type textPart struct {
	first int // index of its first thread
	info  api.CrashInfo
	left  int // bytes of the text after the last frame of the crash before it
}

type partState struct {
	parts      []textPart
	heading    *api.CrashInfo // of the crash that the next stack begins
	afterFrame int            // bytes of the text after the last frame
}

// announce says that the next stack begins a crash. Its reason and address may be empty.
func (t *crashText) announce(reason, address string) {
	t.heading = cmp.Or(t.heading, &api.CrashInfo{})
	t.heading.Type = cmp.Or(t.heading.Type, api.Shorten(reason))
	if address != "" && t.heading.Address == nil {
		t.heading.Address = new(parseHex(address))
	}
}

// continueCrash undoes announce, for a reason that belongs to the last crash.
func (t *crashText) continueCrash() {
	if n := len(t.parts); n > 0 && t.heading != nil {
		if info := &t.parts[n-1].info; info.Type == "" {
			info.Type, info.Address = t.heading.Type, t.heading.Address
		}
		t.heading = nil
	}
}

// assignStack adds the stack that begins now to the last crash, or to a new one.
func (t *crashText) assignStack() {
	switch {
	case len(t.parts) == 0:
		t.parts = []textPart{{}}
	case t.heading != nil && !t.repeatsCrash() || t.heading == nil && t.printsAgain():
		t.parts = append(t.parts, textPart{first: len(t.crash.Threads), left: t.afterFrame})
	}
	p := &t.parts[len(t.parts)-1]
	if t.crashes && (p.info.Thread == nil || t.heading != nil) {
		p.info.Thread = new(len(t.crash.Threads) - p.first)
	}
	t.continueCrash()
}

// repeatsCrash reports whether a heading belongs to the last crash. It may follow the stack of the exception, or the line with which the
// kernel reports the same thread.
func (t *crashText) repeatsCrash() bool {
	first := t.crash.Threads[t.parts[len(t.parts)-1].first]
	return first.Name == api.LastException && t.next.Name != api.LastException ||
		t.next.ID != 0 && t.next.ID == t.lastThread().ID && t.form != t.last().form
}

// otherStack matches the line above a further stack of one crash.
var otherStack = lazyre.New(`(?i)^\W*(?:(?:(?:back|stack) ?trace|(?:call ?)?stack) (?:of|for) )?(?:thread|tid)\b|(?:allocated|freed|created) (?:by|at)`)

// printsAgain reports whether the stack that begins now is a crash without a heading.
func (t *crashText) printsAgain() bool {
	last := t.last()
	switch {
	case !t.form.printsItself || t.next.Name != "" || t.next.ID != 0 || last.isList || last.above == "EIP:":
		return false
	case t.form.rank == rankUnknown && last.form != t.form: // reports mention offsets outside their stacks
		return false
	case t.signaled:
		return true
	}
	return !otherStack().MatchString(t.above) && (!t.mayContinue() || t.isWhole(t.lastThread().Frames))
}

// repeatsTop reports whether a frame directly follows a whole stack that begins with the same frame, as the next run of a program does.
func (t *crashText) repeatsTop(f api.CrashFrame) bool {
	frames := t.stack(noNumber)
	return len(frames) > 2 && frames[0].Module == f.Module && frames[0].Offset == f.Offset && frames[0].Symbol == f.Symbol &&
		(reachesStart(frames) || t.inLibc(frames[len(frames)-2]) && t.endsInLibc(frames))
}

// addParts records the crashes of a text that has several. lines is the text that the forms have read, or empty for a document.
func (t *crashText) addParts(lines string) {
	if len(t.parts) < 2 || t.tooLarge() != nil {
		return
	}
	t.note(api.NoteSeveralCrashes)
	t.parts[0].left = len(lines)
	for i, next := range slices.Concat(t.parts[1:], []textPart{{first: len(t.crash.Threads)}}) {
		p := t.parts[i]
		if next.first == p.first+1 || p.info.Thread == nil && p.info.Type != "" {
			p.info.Thread = new(0)
		}
		if lines != "" {
			text := lines[len(lines)-p.left : len(lines)-next.left]
			p.info.Time = timeOf([]byte(text))
		}
		t.crash.Parts = append(t.crash.Parts, api.CrashPart{Threads: next.first - p.first, Info: p.info})
	}
}
