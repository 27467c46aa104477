package texts

import (
	"cmp"

	"symkeep/internal/api"
)

// assignCause gives the message in front of the stack that begins now to its crash. A message in front of the first or the crashing
// stack counts, because other stacks may come from later events.
func (t *crashText) assignCause() {
	p := &t.parts[len(t.parts)-1]
	if c := t.messages.Next(p.info.Type); p.first == len(t.crash.Threads) || t.crashes {
		t.setCause(c)
	}
}

// setCause records the cause of the crash that has the last stack. The first cause counts.
func (t *crashText) setCause(c api.Cause) {
	if n := len(t.parts); n > 0 {
		t.parts[n-1].info.Cause = cmp.Or(t.parts[n-1].info.Cause, c)
		t.crash.Info.Cause = cmp.Or(t.crash.Info.Cause, t.parts[0].info.Cause)
	}
}
