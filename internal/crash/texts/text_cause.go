package texts

import (
	"cmp"

	"symkeep/internal/api"
)

// assignCause is called at the start of a stack, and makes the preceding error message the cause of the current crash. It does so only for
// the first stack and the crashing stack, because the others may come from later events.
func (t *crashText) assignCause() {
	p := &t.parts[len(t.parts)-1]
	c := t.messages.Next(p.info.Type)
	isFirstStack := p.first == len(t.crash.Threads)
	if isFirstStack || t.crashes {
		t.setCause(c)
	}
}

// setCause sets the cause of the current crash, unless it already has one.
func (t *crashText) setCause(c api.Cause) {
	if n := len(t.parts); n > 0 {
		t.parts[n-1].info.Cause = cmp.Or(t.parts[n-1].info.Cause, c)
		t.crash.Info.Cause = cmp.Or(t.crash.Info.Cause, t.parts[0].info.Cause)
	}
}
