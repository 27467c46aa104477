package texts

import (
	"cmp"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file splits the stack traces in a log into separate crashes. A new crash starts at a recognized heading, or at another stack trace
// that a process printed itself.

// A textPart is one crash of a log.
type textPart struct {
	first int // index of its first thread
	info  api.CrashInfo
	left  int // bytes of input that remained after the previous crash's last frame

	awaitsAbort bool // it has only the thread dump that Android's runtime logs before it aborts
}

type partState struct {
	parts      []textPart
	heading    *api.CrashInfo // of the crash that the next stack begins
	afterFrame int            // bytes of input that remained after the most recent frame
}

// announce records a crash heading, so that the next stack starts a new crash. reason and address may be empty.
func (t *crashText) announce(reason, address string) {
	t.heading = cmp.Or(t.heading, &api.CrashInfo{})
	t.heading.Type = cmp.Or(t.heading.Type, api.Shorten(reason))
	if address != "" && t.heading.Address == nil {
		t.heading.Address = new(parseHex(address))
	}
}

// continueCrash applies a pending heading to the current crash instead of starting a new one.
func (t *crashText) continueCrash() {
	if n := len(t.parts); n > 0 && t.heading != nil {
		if info := &t.parts[n-1].info; info.Type == "" {
			info.Type, info.Address = t.heading.Type, t.heading.Address
		}
		t.heading = nil
	}
}

// assignStack is called at the start of a stack, and assigns it to the current crash or to a new one.
func (t *crashText) assignStack() {
	switch {
	case len(t.parts) == 0:
		t.parts = []textPart{{}}
	case t.startsNewCrash():
		t.parts = append(t.parts, textPart{first: len(t.crash.Threads), left: t.afterFrame})
	}
	p := &t.parts[len(t.parts)-1]
	if t.crashes && (p.info.Thread == nil || t.heading != nil) {
		p.info.Thread = new(len(t.crash.Threads) - p.first)
	}
	t.continueCrash()
}

// startsNewCrash reports whether the next stack belongs to a different crash than the previous one.
func (t *crashText) startsNewCrash() bool {
	if t.heading != nil {
		return !t.repeatsCrash()
	}
	return t.printsAgain()
}

// repeatsCrash reports whether the pending heading describes the current crash again. That happens after an exception backtrace, and after
// the kernel's log line about the same thread.
func (t *crashText) repeatsCrash() bool {
	p := t.parts[len(t.parts)-1]
	followsException := t.crash.Threads[p.first].Name == api.LastException && p.info.Thread == nil && t.next.Name != api.LastException
	if followsException {
		return true
	}
	isSameThread := t.next.ID != 0 && t.next.ID == t.lastThread().ID
	return isSameThread && t.form != t.last().form
}

// otherStack matches a line that introduces another stack of the same crash.
var otherStack = lazyre.New(`(?i)^\W*(?:(?:(?:back|stack) ?trace|(?:call ?)?stack) (?:of|for) )?(?:thread|tid)\b|(?:allocated|freed|created) (?:by|at)`)

// printsAgain reports whether the next stack is a new crash that the process printed without a heading.
func (t *crashText) printsAgain() bool {
	last := t.last()
	switch {
	case !t.form.printsItself:
		return false
	case t.next.Name != "" || t.next.ID != 0: // another thread
		return false
	case last.isList || last.above == "EIP:":
		return false
	case t.form.rank == rankUnknown && last.form != t.form: // reports mention offsets outside their stacks
		return false
	case t.signaled:
		return true
	}
	return !otherStack().MatchString(t.above) && (!t.mayContinue() || t.isWhole(t.lastThread().Frames))
}

// repeatsTop reports whether the current stack is complete and f equals its top frame. That happens when a program is restarted and
// crashes in the same place.
func (t *crashText) repeatsTop(f api.CrashFrame) bool {
	frames := t.stack(noNumber)
	if len(frames) <= 2 {
		return false
	}
	top := frames[0]
	if top.Module != f.Module || top.Offset != f.Offset || top.Symbol != f.Symbol {
		return false
	}
	return reachesStart(frames) || (t.inLibc(frames[len(frames)-2]) && t.endsInLibc(frames))
}

// addParts fills in t.crash.Parts if the input contains several crashes. lines is the text that was parsed line by line, which is searched
// for each crash's time. It is empty for a structured document.
func (t *crashText) addParts(lines string) {
	if len(t.parts) < 2 || t.tooLarge() != nil {
		return
	}
	t.note(api.NoteSeveralCrashes)
	t.parts[0].left = len(lines)
	for i, next := range slices.Concat(t.parts[1:], []textPart{{first: len(t.crash.Threads)}}) {
		p := t.parts[i]
		hasOneThread := next.first == p.first+1
		top := t.crash.Threads[p.first]
		listsThreads := top.ID != 0 || top.Name != "" && top.Name != api.LastException // the first of them need not have crashed
		if hasOneThread || p.info.Thread == nil && p.info.Type != "" && !listsThreads {
			p.info.Thread = new(0)
		}
		if lines != "" {
			text := lines[len(lines)-p.left : len(lines)-next.left]
			p.info.Time = timeOf([]byte(text))
		}
		t.crash.Parts = append(t.crash.Parts, api.CrashPart{Threads: next.first - p.first, Info: p.info})
	}
}
